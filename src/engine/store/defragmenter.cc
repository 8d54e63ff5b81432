#include "engine/store/defragmenter.h"

namespace torc {
namespace {

constexpr unsigned kDefragBucketsPerHold = 32;  // of a shard's lock
constexpr unsigned kDefragBucketsPerStep = 1024;

}  // namespace

/// Advances the cursor within its slot, and returns the number of buckets that it has passed.
unsigned Defragmenter::defragment_buckets(HashIndex::CopyIfSparse copy_if_sparse) {
    const auto db = static_cast<SpaceId>(cursor_.space);
    const auto slot = static_cast<SlotId>(cursor_.slot);
    StoreShard& shard = index_.shards[shard_of(slot)];
    // The caller must get back to returning free pages, however long a command holds the lock.
    const std::unique_lock guard(shard.lock, std::try_to_lock);
    if (!guard.owns_lock()) return kDefragBucketsPerStep;
    if (!index_.exists(db, slot)) {
        cursor_.position = HashIndex::kEndPosition;
        return 1;
    }
    HashIndex& table = index_.space(db)->tables[slot];
    const auto move = [&](IndexEntry entry, HashIndex::Place place) {
        if (entry.is_cold() || entry.record()->pinned()) return;
        auto* const copy = static_cast<Record*>(copy_if_sparse(entry.record()));
        if (copy == nullptr) return;
        if (copy->dirty()) shard.dirty.of(copy).record = copy;
        HashIndex::replace(place, IndexEntry::resident(copy));
        Record::destroy(entry.record());
    };
    HashIndex::Context context{index_.reclaimer, index_.hash_seed};
    unsigned buckets = 0;
    for (; buckets < kDefragBucketsPerHold && cursor_.position != HashIndex::kEndPosition; ++buckets) {
        table.defragment(cursor_.position, copy_if_sparse, context);
        cursor_.position = table.walk(cursor_.position, move);
    }
    return buckets;
}

void Defragmenter::shrink_wheel(StoreShard& shard, uint64_t expiring_keys) {
    if (shard.wheel == nullptr) return;
    const size_t before = shard.wheel->size();
    // References of hashes with expiring fields are live without being counted, so a look may find nothing.
    if (before <= expiring_keys + expiring_keys / 32 || before == shard.refs_after_shrink) return;
    shard.wheel->shrink([&](const ExpiryWheel::Ref& ref) {
        return index_.find_due(ref, INT64_MIN).what == DueKey::State::stale;
    });
    shard.refs_after_shrink = shard.wheel->size();
    index_.account_wheel(shard, before);
}

bool Defragmenter::defragment_step(void* (*copy_if_sparse)(const void*)) {
    DefragCursor& at = cursor_;
    for (unsigned buckets = 0; buckets < kDefragBucketsPerStep && at.space < index_.spaces.size();) {
        if (at.slot == kSlots || index_.space(static_cast<SpaceId>(at.space)) == nullptr)
            at = {at.space + 1, 0, 0};
        else if (at.position == HashIndex::kEndPosition)
            at = {at.space, at.slot + 1, 0};
        else
            buckets += defragment_buckets(copy_if_sparse);
    }
    index_.reclaimer.drain();
    if (at.space < index_.spaces.size()) return true;
    at = {};
    return false;
}

void Defragmenter::shrink_index() {
    const uint64_t bound = index_.maxmemory.load(std::memory_order_relaxed);
    if (bound == 0 || records_.used_bytes() < bound - bound / 16 || records_.stats().record_bytes > bound / 4)
        return;
    for (unsigned number = 0; number < kShards; ++number) {
        const std::lock_guard guard(index_.shards[number].lock);
        uint64_t expiring_keys = 0;
        for (unsigned db = 0; db < index_.spaces.size(); ++db) {
            const DbSpace* const space = index_.space(static_cast<SpaceId>(db));
            if (space == nullptr) continue;
            expiring_keys += space->parts[number].expires.count();
            for (unsigned i = 0; i < kSlotsPerShard; ++i) {
                const auto slot = slot_in_shard(number, i);
                const SlotIndex w = index_.where(static_cast<SpaceId>(db), slot);
                index_.change_index(w, [&](HashIndex::Context& context) { w.table.shrink(context); });
            }
        }
        shrink_wheel(index_.shards[number], expiring_keys);
    }
    index_.reclaimer.drain();
}

}  // namespace torc
