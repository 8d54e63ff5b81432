#include "node/linearizable/state_transfer/slot_keys.h"

#include <algorithm>
#include <array>
#include <mutex>

#include "cluster/wire/cell_name.h"
#include "node/leaderless/transfer/slot_listing.h"

namespace torc {
namespace {

using Leaves = std::array<uint64_t, kLeavesPerSlot>;

bool is_wanted(const GroupCopy& copy, LeafMask leaves, std::string_view name) {
    return (leaves >> leaf_of_key(name) & 1) != 0 && copy.cluster.placement.copies(name) == kAllOwners &&
           copy.ring->state().linearizable.covers(split_cell_name(name).key);
}

/// Lists the wanted keys, and adds up the slot's leaves from all keys. The shard is locked.
SlotListing begin_listing(const GroupCopy& copy, SlotId slot, LeafMask leaves, Leaves& sums) {
    return {copy.store, slot, [&copy, leaves, &sums](std::string_view name, uint64_t digest) {
                if (digest != SlotKey::kDamaged && copy.cluster.placement.copies(name) == kAllOwners)
                    sums[leaf_of_key(name)] ^= entry_hash(name, digest);
                return is_wanted(copy, leaves, name);
            }};
}

std::vector<SlotKey> sorted_by_name(const GroupCopy& copy, LeafMask leaves, const SlotListing& listing) {
    std::vector<SlotKey> keys;
    for (const SlotListing::Entry& entry : listing.keys()) keys.push_back({entry.key.key, entry.key.digest});
    for (const std::string& name : listing.damage().keys)
        if (is_wanted(copy, leaves, name)) keys.push_back({name, SlotKey::kDamaged});
    std::ranges::sort(keys, {}, &SlotKey::name);
    return keys;
}

/// Holds the lock while it reads the disk, because it corrects the leaves.
Result<std::vector<SlotKey>> list_damaged_slot(const GroupCopy& copy, SlotId slot, LeafMask leaves) {
    const std::lock_guard lock(copy.store.shard_lock(shard_of(slot)));
    Leaves sums{};
    SlotListing listing = begin_listing(copy, slot, leaves, sums);
    if (const auto read = listing.read(); !read) return fail(read.error());
    // The keys of a damaged block are neither listed nor absent until node/leaderless/repair/table_repair.h
    // is done.
    if (listing.damage().has_lost_block) return fail(ErrorKind::busy, "a damaged table is being repaired");
    if (listing.damage().has_lost_record && sums != copy.cluster.forest.leaves(slot)) copy.on_lost_key();
    for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
        copy.cluster.forest.correct(slot, leaf, sums[leaf]);
    return sorted_by_name(copy, leaves, listing);
}

}  // namespace

Result<std::vector<SlotKey>> list_slot_keys(const GroupCopy& copy, SlotId slot, LeafMask leaves) {
    {
        std::unique_lock lock(copy.store.shard_lock(shard_of(slot)));
        const Leaves in_tree = copy.cluster.forest.leaves(slot);
        Leaves sums{};
        SlotListing listing = begin_listing(copy, slot, leaves, sums);
        lock.unlock();
        if (listing.read() && !listing.damage().has_lost_block && sums == in_tree)
            return sorted_by_name(copy, leaves, listing);
    }
    return list_damaged_slot(copy, slot, leaves);
}

}  // namespace torc
