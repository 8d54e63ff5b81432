// Pages that stay where they are, at their *home*, when their key is renamed to another slot or moved to
// another database (format/pages.h).
//
// The home record is pinned in RAM from its creation or from startup on, so finding the pages never reads the
// disk. A flag per shard and one per store keep that look-up away from all other values.
#include "base/io/log.h"
#include "engine/format/home_record.h"
#include "engine/store_impl.h"

namespace torc {

Record* Store::home_record(PagePlace of_key, uint64_t collection) {
    if (!has_home_records_[shard_of(of_key.slot)]) return nullptr;
    const PageName name(collection, PageName::kHome);
    return lookup(pages_of(of_key.db), name.ref(of_key.slot, impl_->hash_seed)).record;
}

void Store::note_home_record(PagePlace of_key, uint64_t collection, std::string_view value) {
    has_home_records_[shard_of(of_key.slot)] = true;
    has_moved_pages_.store(true, std::memory_order_relaxed);
    if (const PagePlace home = decode_home(value, of_key.db); home.db != of_key.db)
        moved_keys_.add({collection, of_key, home, std::string(value.substr(kOtherHomeBytes))});
}

PagePlace Store::find_home(PagePlace of_key, uint64_t collection) {
    const Record* const home = home_record(of_key, collection);
    return home == nullptr ? of_key : decode_home(home->value(), of_key.db);
}

PagePlace Store::home_of_key(DbId db, const KeyRef& key) {
    const PagePlace own{db, key.slot};
    if (!has_home_records_[key.shard()]) return own;
    const Record* const record = lookup(db, key).record;
    const auto owner = record == nullptr ? std::nullopt : page_owner(record->type(), record->value());
    return owner ? find_home(own, owner->collection) : own;
}

void Store::pass_pages_on(WriteBatch& batch, uint64_t collection, PagePlace from, PagePlace to,
                          std::string_view key) {
    const PagePlace home = home_of_pages(from, collection);
    if (from == to && home.db == to.db) return;
    const PageName name(collection, PageName::kHome);
    if (Record* const old = home_record(from, collection))
        erase(batch, pages_of(from.db), name.ref(from.slot, impl_->hash_seed), old, Removal::deleted);
    if (home.db != from.db) moved_keys_.remove(collection);
    if (home == to) return;
    const std::string value = encode_home(home, to.db, key);
    put(batch, pages_of(to.db), name.ref(to.slot, impl_->hash_seed), nullptr, kHomeType, value, kNoExpiry)
        ->set_pinned(true);
    note_home_record(to, collection, value);
}

Result<void> Store::load_home_record(const RecoveredKey& key) {
    const auto stored = impl_->segments->read(key.address, 0);
    if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
    const bool is_valid = stored && !stored->value_damaged && stored->key.size() == PageName::kBytes &&
                          is_valid_home(stored->value);
    if (is_valid && install(key.db, {stored->key, key.hash, key.slot}, key.address, *stored))
        note_home_record({static_cast<DbId>(key.db), key.slot}, load_le<uint64_t>(stored->key.data()),
                         stored->value);
    else
        log_warning(
            "The record that locates the pages of a renamed or moved key in slot {} is damaged. See `torc "
            "check`",
            key.slot);
    return {};
}

}  // namespace torc
