#include "types/hash/hash_value.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <numeric>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/element_journal.h"

namespace torc {

std::optional<HashEnd> hash_end(std::string_view record_bytes) {
    // A peer's record comes here before it is checked.
    if (record_bytes.size() < HashValue::kExpiringHeader || !has_expiring_fields(record_bytes))
        return std::nullopt;
    const auto last = load_le<int64_t>(record_bytes.data() + HashValue::kLastExpiryAt);
    if (last == kNoExpiry) return std::nullopt;
    return HashEnd{last, load_le<int64_t>(record_bytes.data() + HashValue::kKeyExpiryAt)};
}

bool has_expiring_fields(std::string_view record_bytes) {
    return !record_bytes.empty() && (record_bytes[0] & HashValue::kExpiring) != 0;
}

std::string with_key_expiry(std::string_view record_bytes, int64_t at_ms) {
    std::string bytes(record_bytes);
    store_le(bytes.data() + HashValue::kKeyExpiryAt, at_ms);
    return bytes;
}

size_t HashValue::live_fields() const {
    if (paged_ != nullptr) return paged_->size() - expiries_->expired_by(now_ms_);
    size_t count = 0;
    walk([&](const HashField&) { ++count; });
    return count;
}

void HashValue::index_all() {
    index_.reserve(stored_fields());
    for (size_t at = begin(); at < bytes_.size();) {
        const Entry entry = entry_at(at);
        index_.insert(lookup_hash(entry.field.name), at);
        at += entry.size;
    }
}

/// 0 when there's no such field. Expired ones are found as well.
size_t HashValue::offset_of(std::string_view name) {
    if (index_.ready() || index_.worth_it(bytes_.size())) {
        if (!index_.ready()) index_all();
        return index_.find(lookup_hash(name), [&](size_t at) { return entry_at(at).field.name == name; });
    }
    const char* const start = Entry::find(bytes_.view().substr(begin()), expiring(), name);
    return start == nullptr ? 0 : static_cast<size_t>(start - bytes_.data());
}

std::optional<HashField> HashValue::find(std::string_view name) {
    if (paged_ != nullptr) {
        const auto field = paged_->find(name).find(name);
        return field && expiries_ != nullptr ? with_expiry(*field) : field;
    }
    const size_t at = offset_of(name);
    if (at == 0) return std::nullopt;
    const Entry entry = entry_at(at);
    if (gone(entry)) return std::nullopt;
    return entry.field;
}

void HashValue::add_to_count(int by) {
    const int64_t count = static_cast<int64_t>(stored_fields()) + by;
    store_le(bytes_.writable(kCountAt, sizeof(uint32_t)), static_cast<uint32_t>(count));
}

void HashValue::begin_change() {
    changed_ = true;
    if (stale_) drop_expired();
}

bool HashValue::remove_expired(DropLimit limit) {
    if (paged_ != nullptr) return expiries_ != nullptr && drop_in_pages(limit);
    if (stale_) begin_change();
    return false;
}

void HashValue::drop_expired() {
    size_t kept = begin();
    int64_t dropped = 0;
    char* const all = bytes_.writable();
    for (size_t at = begin(); at < bytes_.size();) {
        const Entry entry = entry_at(at);
        if (gone(entry)) {
            ++dropped;
            dropped_.emplace_back(entry.field.name);
        } else {
            std::memmove(all + kept, all + at, entry.size);
            kept += entry.size;
        }
        at += entry.size;
    }
    bytes_.splice(kept, bytes_.size() - kept, 0);
    add_to_count(static_cast<int>(-dropped));
    index_.clear();
    stale_ = false;
}

/// Gives each field room for an expiry.
void HashValue::make_expiring() {
    const ValueBytes old = std::move(bytes_);
    const size_t fields = load_le<uint32_t>(old.data() + kCountAt);
    bytes_.splice(0, 0, old.size() + (kExpiringHeader - kPlainHeader) + fields * sizeof(int64_t));
    char* to = bytes_.writable();
    std::memcpy(to, old.data(), kPlainHeader);
    to[0] = static_cast<char>(to[0] | kExpiring);
    std::memset(to + kPlainHeader, 0xff, kExpiringHeader - kPlainHeader);
    to += kExpiringHeader;
    const char* const end = old.data() + old.size();
    for (const char* at = old.data() + kPlainHeader; at < end;) {
        const char* const start = at;
        const size_t name_size = read_varint(at);
        const size_t strings = name_size + read_varint(at);
        std::memcpy(to, start, static_cast<size_t>(at - start));
        to += at - start;
        store_le(to, kNoExpiry);
        to += sizeof(int64_t);
        std::memcpy(to, at, strings);
        to += strings;
        at += strings;
    }
    index_.clear();
}

/// The field must be new.
void HashValue::append(const HashField& field) {
    const size_t end = bytes_.size();
    char* const to = bytes_.splice(end, 0, Entry::size_of(field, expiring()));
    Entry::write(to, field, expiring());
    add_to_count(+1);
    if (index_.ready()) index_.insert(lookup_hash(field.name), end);
}

bool HashValue::put(std::string_view name, std::string_view value, int64_t expire_at_ms) {
    const HashField field{name, value, expire_at_ms};
    if (paged_ != nullptr) return put_in_pages(field);
    begin_change();
    if (expire_at_ms != kNoExpiry && !expiring()) make_expiring();
    const size_t at = offset_of(name);
    if (at == 0) {
        append(field);
        return true;
    }
    const size_t added = Entry::size_of(field, expiring());
    const size_t removed = entry_at(at).size;
    char* const to = bytes_.splice(at, removed, added);
    Entry::write(to, field, expiring());
    if (added != removed) index_.clear();
    return false;
}

void HashValue::set_expiry(std::string_view name, int64_t at_ms) {
    if (paged_ != nullptr) {
        if (journal_ != nullptr)
            journal_->set_expiry({name, paged_->find(name).find(name)->value, static_cast<uint64_t>(at_ms)});
        set_expiry_in_pages(name, at_ms);
        return;
    }
    begin_change();
    if (!expiring()) {
        if (at_ms == kNoExpiry) return;
        make_expiring();
    }
    const size_t at = offset_of(name);
    TORC_CHECK(at != 0);
    const HashField field = entry_at(at).field;
    const size_t place = static_cast<size_t>(field.name.data() - bytes_.data()) - sizeof at_ms;
    store_le(bytes_.writable(place, sizeof at_ms), at_ms);
}

bool HashValue::erase(std::string_view name) {
    if (paged_ != nullptr) return erase_in_pages(name);
    const size_t found = offset_of(name);
    if (found == 0 || gone(entry_at(found))) return false;
    const bool moves = stale_;  // dropping expired fields moves this one
    begin_change();
    const size_t at = moves ? offset_of(name) : found;
    bytes_.splice(at, entry_at(at).size, 0);
    add_to_count(-1);
    index_.clear();
    return true;
}

size_t HashValue::erase_all(std::span<const std::string_view> names, const Erased& erased) {
    size_t count = 0;
    if (paged_ != nullptr && expiries_ == nullptr && paged_->is_worth_a_sweep(names.size())) {
        paged_->erase_all(names, [&](size_t index, const HashField& field) {
            if (journal_ != nullptr) journal_->erase(field.name);
            if (erased) erased(index, field.value);
            ++count;
        });
        return count;
    }
    for (size_t index = 0; index < names.size(); ++index) {
        if (const auto field = erased ? find(names[index]) : std::nullopt) erased(index, field->value);
        count += erase(names[index]) ? 1 : 0;
    }
    return count;
}

std::vector<HashField> HashValue::fields_at(std::span<const uint64_t> places) const {
    if (paged_ != nullptr) return choose_in_pages(places);
    std::vector<uint32_t> order(places.size());
    std::iota(order.begin(), order.end(), 0);
    std::sort(order.begin(), order.end(), [&](uint32_t a, uint32_t b) { return places[a] < places[b]; });
    std::vector<HashField> fields(places.size());
    size_t next = 0;
    uint64_t place = 0;
    for (size_t at = begin(); at < bytes_.size() && next < order.size();) {
        const Entry entry = entry_at(at);
        at += entry.size;
        if (gone(entry)) continue;
        while (next < order.size() && places[order[next]] == place) fields[order[next++]] = entry.field;
        ++place;
    }
    return fields;
}

void HashValue::outgrow() {
    if (paged_ != nullptr || outgrown()) return;
    begin_change();
    char* const flags = bytes_.writable(0, 1);
    *flags = static_cast<char>(*flags | kOutgrown);
}

std::string_view HashValue::encoding() const {
    if (outgrown()) return "hashtable";
    return expiring() ? "listpackex" : "listpack";
}

void HashValue::note_expiries() {
    int64_t first = std::numeric_limits<int64_t>::max();
    int64_t last = 0;
    walk([&](const HashField& field) {
        if (field.expire_at_ms == kNoExpiry) {
            last = kNoExpiry;
            return;
        }
        first = std::min(first, field.expire_at_ms);
        if (last != kNoExpiry) last = std::max(last, field.expire_at_ms);
    });
    char* const all = bytes_.writable();
    store_le(all + kFirstExpiryAt, first);
    store_le(all + kLastExpiryAt, last);
}

std::string_view HashValue::bytes() {
    if (paged_ != nullptr) return record_of_pages();
    if (changed_ && expiring()) note_expiries();
    return bytes_.view();
}

// ---- in pages

namespace {

/// Each change drops more expired fields than it can add, but few enough to stay fast.
constexpr HashValue::DropLimit kDroppedByChange{.fields = 4, .bytes = SIZE_MAX};

}  // namespace

void HashValue::prefetch(std::string_view record_bytes, PageSet& pages, std::string_view name) {
    if (!has_expiring_fields(record_bytes)) return Pages(pages, record_bytes).prefetch(name);
    HashValue(record_bytes, 0, &pages).paged_->prefetch(name);
}

void HashValue::open_pages(PageSet* pages, std::string_view record) {
    TORC_CHECK(pages != nullptr);
    journal_ = pages->journal;
    if (!has_expiring_fields(record)) {
        paged_ = std::make_unique<Pages>(*pages, record);
        return;
    }
    expiries_ = std::make_unique<FieldExpiries>(*pages, record);
    paged_ = std::make_unique<Pages>(expiries_->field_pages(), FieldExpiries::fields_record(record));
}

void HashValue::move_to_pages(PageSet& pages) {
    paged_ = std::make_unique<Pages>(pages);
    if (expiring()) return walk_record([&](const HashField& field) { put_in_pages(field); });
    std::vector<HashField> fields;
    fields.reserve(stored_fields());
    walk_record([&](const HashField& field) { fields.push_back(field); });
    fill_pages(fields);
}

void HashValue::fill_pages(std::span<const HashField> fields) {
    paged_->fill(fields, [](const HashField& field) { return Entry::size_of(field, false); });
}

std::string_view HashValue::record_of_pages() {
    if (expiries_ == nullptr) return paged_->record(kOutgrown);
    return expiries_->record({paged_->record(kOutgrown | kExpiring), paged_->state().pages, paged_->size()});
}

std::optional<HashField> HashValue::with_expiry(HashField field) const {
    field.expire_at_ms = expiries_->of(field.name);
    if (has_come(field.expire_at_ms)) return std::nullopt;
    return field;
}

/// Call this before the field is stored.
void HashValue::journal_put(const HashField& field) const {
    std::optional<Element> before;
    if (const auto old = paged_->find(field.name).find(field.name)) {
        const int64_t at_ms = expiries_ == nullptr ? kNoExpiry : expiries_->of(field.name);
        before = Element{field.name, old->value, static_cast<uint64_t>(at_ms)};
    }
    journal_->put({field.name, field.value, static_cast<uint64_t>(field.expire_at_ms)}, before);
}

bool HashValue::put_in_pages(const HashField& field) {
    if (has_come(field.expire_at_ms)) return !erase_in_pages(field.name);
    if (journal_ != nullptr) journal_put(field);
    const bool is_new =
        paged_->change(field.name, [&](FieldPage& page) { return page.put(field.name, field.value); });
    if (expiries_ == nullptr && field.expire_at_ms == kNoExpiry) return is_new;
    return has_come(set_expiry_in_pages(field.name, field.expire_at_ms)) || is_new;
}

/// Returns the previous time.
int64_t HashValue::set_expiry_in_pages(std::string_view name, int64_t at_ms) {
    if (expiries_ == nullptr) {
        if (at_ms == kNoExpiry) return kNoExpiry;
        expiries_ = std::make_unique<FieldExpiries>(paged_->pages(), paged_->state().pages);
        paged_ = std::make_unique<Pages>(expiries_->field_pages(), paged_->state());
    }
    const int64_t before_ms = expiries_->set(name, at_ms);
    drop_in_pages(kDroppedByChange);
    return before_ms;
}

/// If it returns false it has changed no page, since the command then doesn't store the record.
bool HashValue::erase_in_pages(std::string_view name) {
    if (expiries_ != nullptr && has_come(expiries_->of(name))) return false;
    if (!paged_->change(name, [&](FieldPage& page) { return page.erase(name); })) return false;
    if (journal_ != nullptr) journal_->erase(name);
    set_expiry_in_pages(name, kNoExpiry);
    return true;
}

bool HashValue::drop_in_pages(DropLimit limit) {
    size_t left = expiries_->expired_by(now_ms_);
    for (size_t fields = 0, bytes = 0; left != 0 && fields < limit.fields && bytes < limit.bytes;
         ++fields, --left) {
        const std::string& name = dropped_.emplace_back(expiries_->first_name());
        bytes += paged_->change(name, [&](FieldPage& page) {
            const size_t before = page.bytes().size();
            page.erase(name);
            return before - page.bytes().size();
        });
        expiries_->set(name, kNoExpiry);
        if (journal_ != nullptr) journal_->erase(name);
    }
    return left != 0;
}

std::vector<HashField> HashValue::choose_in_pages(std::span<const uint64_t> places) const {
    std::vector<HashField> chosen;
    const auto shown = [&](const FieldPage& page, uint64_t index) {
        const HashField field = page.at(index);
        return expiries_ == nullptr ? std::optional(field) : with_expiry(field);
    };
    const auto take = [&](const FieldPage& page, uint64_t index) { chosen.push_back(*shown(page, index)); };
    const size_t live = size();
    constexpr size_t kFewOfMany = 8;  // up to that share, drawing until one is alive costs less than a walk
    if (live == paged_->size()) {
        paged_->choose(places, take);
    } else if (places.size() * kFewOfMany <= live) {
        paged_->choose_among(places, shown, take);
    } else {
        std::vector<HashField> all;
        walk([&](const HashField& field) { all.push_back(field); });
        for (const uint64_t place : places) chosen.push_back(all[place]);
    }
    return chosen;
}

}  // namespace torc
