// Pages that stay in their slot, their *home*, when their key is renamed to another slot (format/pages.h).
//
// The home record is pinned in RAM from its creation or from startup on, so finding the pages never reads the
// disk. A flag per shard and one per store keep that look-up away from all other values.
#include "base/log.h"
#include "engine/store_impl.h"

namespace torc {

Record* Store::home_record(SpaceId pages, SlotId slot, uint64_t collection) {
    if (!has_home_records_[shard_of(slot)]) return nullptr;
    const PageName name(collection, PageName::kHome);
    return lookup(pages, name.ref(slot, impl_->hash_seed)).record;
}

void Store::note_home_record(SlotId slot) {
    has_home_records_[shard_of(slot)] = true;
    has_moved_pages_.store(true, std::memory_order_relaxed);
}

SlotId Store::find_home(SpaceId pages, SlotId slot, uint64_t collection) {
    const Record* const home = home_record(pages, slot, collection);
    return home == nullptr ? slot : load_le<SlotId>(home->value().data());
}

SlotId Store::home_of_key(SpaceId db, const KeyRef& key) {
    if (!has_home_records_[key.shard()]) return key.slot;
    const Record* const record = lookup(db, key).record;
    const auto owner = record == nullptr ? std::nullopt : page_owner(record->type(), record->value());
    return owner ? find_home(pages_of(db), key.slot, owner->collection) : key.slot;
}

void Store::pass_pages_on(WriteBatch& batch, SpaceId db, SlotId from, SlotId to, uint64_t collection) {
    if (from == to) return;
    const PageName name(collection, PageName::kHome);
    const SlotId home = home_of_pages(db, from, collection);
    if (Record* const old = home_record(pages_of(db), from, collection))
        erase(batch, pages_of(db), name.ref(from, impl_->hash_seed), old, Removal::deleted);
    if (home == to) return;
    char value[sizeof(SlotId)];
    store_le(value, home);
    Record* const record = put(batch, pages_of(db), name.ref(to, impl_->hash_seed), nullptr, kHomeType,
                               {value, sizeof value}, kNoExpiry);
    record->set_pinned(true);
    note_home_record(to);
}

Result<void> Store::load_home_record(const RecoveredKey& key) {
    const auto stored = impl_->segments->read(key.address, 0);
    if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
    const bool is_valid = stored && !stored->value_damaged && stored->value.size() == sizeof(SlotId) &&
                          load_le<SlotId>(stored->value.data()) < kSlots;
    if (is_valid && install(key.db, {stored->key, key.hash, key.slot}, key.address, *stored))
        note_home_record(key.slot);
    else
        log_warning(
            "The record that locates the pages of a renamed key in slot {} is damaged. See `torc check`",
            key.slot);
    return {};
}

}  // namespace torc
