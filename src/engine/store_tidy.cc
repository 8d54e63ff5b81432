// Gives back memory that no key needs: the gaps between records, and the room of deleted keys in the index.
#include <cstdlib>

#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr unsigned kDefragBucketsPerHold = 32;  // of a shard's lock
constexpr unsigned kDefragBucketsPerStep = 1024;

}  // namespace

/// Advances the cursor within its slot, and returns the number of buckets that it has passed.
unsigned Store::Impl::defragment_buckets(HashIndex::CopyIfSparse copy_if_sparse) {
    const auto db = static_cast<SpaceId>(defrag.space);
    const auto slot = static_cast<SlotId>(defrag.slot);
    Shard& shard = shards[shard_of(slot)];
    // The caller must get back to returning free pages, however long a command holds the lock.
    const std::unique_lock guard(shard.lock, std::try_to_lock);
    if (!guard.owns_lock()) return kDefragBucketsPerStep;
    if (!exists(db, slot)) {
        defrag.position = HashIndex::kEndPosition;
        return 1;
    }
    HashIndex& table = space(db)->tables[slot];
    const auto move = [&](IndexEntry entry, HashIndex::Place place) {
        if (entry.is_cold() || entry.record()->pinned()) return;
        auto* const copy = static_cast<Record*>(copy_if_sparse(entry.record()));
        if (copy == nullptr) return;
        if (copy->dirty()) shard.dirty.of(copy).record = copy;
        HashIndex::replace(place, IndexEntry::resident(copy));
        Record::destroy(entry.record());
    };
    HashIndex::Context context{reclaimer, hash_seed};
    unsigned buckets = 0;
    for (; buckets < kDefragBucketsPerHold && defrag.position != HashIndex::kEndPosition; ++buckets) {
        table.defragment(defrag.position, copy_if_sparse, context);
        defrag.position = table.walk(defrag.position, move);
    }
    return buckets;
}

bool Store::defragment_step(void* (*copy_if_sparse)(const void*)) {
    Impl& im = *impl_;
    Impl::DefragCursor& at = im.defrag;
    for (unsigned buckets = 0; buckets < kDefragBucketsPerStep && at.space < im.spaces.size();) {
        if (at.slot == kSlots || im.space(static_cast<SpaceId>(at.space)) == nullptr)
            at = {at.space + 1, 0, 0};
        else if (at.position == HashIndex::kEndPosition)
            at = {at.space, at.slot + 1, 0};
        else
            buckets += im.defragment_buckets(copy_if_sparse);
    }
    im.reclaimer.drain();
    if (at.space < im.spaces.size()) return true;
    at = {};
    return false;
}

void Store::Impl::shrink_wheel(Shard& shard, uint64_t expiring_keys) {
    if (shard.wheel == nullptr) return;
    const size_t before = shard.wheel->size();
    // References of hashes with expiring fields are live without being counted, so a look may find nothing.
    if (before <= expiring_keys + expiring_keys / 32 || before == shard.refs_after_shrink) return;
    shard.wheel->shrink(
        [&](const ExpiryWheel::Ref& ref) { return judge(ref, INT64_MIN).what == Due::stale; });
    shard.refs_after_shrink = shard.wheel->size();
    report(shard, -static_cast<int64_t>(sizeof(ExpiryWheel::Ref) * (before - shard.wheel->size())));
    shard.next_due.store(shard.wheel->next_due_ms(), std::memory_order_relaxed);
}

void Store::shrink_index() {
    Impl& im = *impl_;
    const uint64_t bound = im.maxmemory.load(std::memory_order_relaxed);
    if (bound == 0 || used_bytes() < bound - bound / 16 || stats().record_bytes > bound / 4) return;
    for (unsigned number = 0; number < kShards; ++number) {
        const std::lock_guard guard(im.shards[number].lock);
        uint64_t expiring_keys = 0;
        for (unsigned db = 0; db < im.spaces.size(); ++db) {
            const Impl::DbSpace* const space = im.space(static_cast<SpaceId>(db));
            if (space == nullptr) continue;
            expiring_keys += space->parts[number].expires.count();
            for (unsigned i = 0; i < kSlotsPerShard; ++i) {
                const auto slot = static_cast<SlotId>(number * kSlotsPerShard + i);
                const Impl::Where w = im.where(static_cast<SpaceId>(db), slot);
                im.change_index(w, [&](HashIndex::Context& context) { w.table.shrink(context); });
            }
        }
        im.shrink_wheel(im.shards[number], expiring_keys);
    }
    im.reclaimer.drain();
}

}  // namespace torc
