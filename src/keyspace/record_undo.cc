#include "keyspace/record_undo.h"

#include <algorithm>
#include <string_view>

namespace torc {
namespace {

/// A read removes an expired key, and the expired parts of a collection.
bool read_may_change(const Record* record, int64_t now_ms) {
    if (record == nullptr) return false;
    return record->type() != ValueType::string || (record->has_expiry() && record->expire_at_ms() <= now_ms);
}

}  // namespace

KeyRef RecordUndo::key_of(const Earlier& earlier) const {
    return {std::string_view(bytes_).substr(earlier.offset, earlier.key_bytes), earlier.hash, earlier.slot};
}

bool RecordUndo::note(DbId physical, const KeyRef& key, bool is_written, int64_t now_ms) {
    const auto is_same = [&](const Earlier& one) {
        return one.hash == key.hash && one.db == physical && key_of(one).bytes == key.bytes;
    };
    if (std::ranges::any_of(earlier_, is_same)) return true;
    const Lookup found = store_.lookup(physical, key);
    if (found.state == Lookup::State::cold ||
        store_.home_of_key(physical, key) != PagePlace{physical, key.slot})
        return false;
    const Record* const record = found.record;
    if (!is_written && !read_may_change(record, now_ms)) return true;
    const std::string_view value = record == nullptr ? std::string_view() : record->value();
    if (earlier_.size() == kMaxKeys || bytes_.size() + key.bytes.size() + value.size() > kMaxBytes)
        return false;
    earlier_.push_back({physical, key.slot, key.hash, bytes_.size(), key.bytes.size()});
    bytes_.append(key.bytes).append(value);
    if (record == nullptr) return true;
    const std::optional<PageOwner> pages = page_owner(record->type(), value);
    if (pages) store_.hold_pages(pages->collection);
    const bool is_edited = record->type() == ValueType::string && record->edited();
    earlier_.back().copy =
        Copy{record->type(), value.size(), record->expire_at_ms(), record->access(), is_edited, pages};
    return true;
}

void RecordUndo::clear() {
    for (const Earlier& earlier : earlier_)
        if (earlier.copy && earlier.copy->pages) store_.release_pages(earlier.copy->pages->collection);
    earlier_.clear();
    bytes_.clear();
}

void RecordUndo::restore(WriteBatch& batch, const Earlier& earlier) {
    const KeyRef key = key_of(earlier);
    Record* record = store_.lookup(earlier.db, key).record;
    if (!earlier.copy) {
        if (record != nullptr) store_.erase(batch, earlier.db, key, record, Store::Removal::deleted);
        return;
    }
    const Copy& copy = *earlier.copy;
    const std::string_view value =
        std::string_view(bytes_).substr(earlier.offset + earlier.key_bytes, copy.value_bytes);
    if (copy.pages) store_.revive_pages(batch, copy.pages->collection);
    if (record == nullptr || record->type() != copy.type || record->expire_at_ms() != copy.expire_at_ms ||
        record->value() != value)
        record = store_.put(batch, earlier.db, key, record, copy.type, value, copy.expire_at_ms);
    if (copy.is_edited) record = store_.mark_edited(batch, earlier.db, key, record);
    record->set_access(copy.access);
}

void RecordUndo::roll_back(WriteBatch& batch) {
    for (const Earlier& earlier : earlier_) restore(batch, earlier);
    clear();
}

}  // namespace torc
