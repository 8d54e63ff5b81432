// Lists the linearizable keys of one slot with the digests of their cells, as they were at one moment. Cells
// that are only on disk are read without the shard's lock, and stay on disk.
//
// Thread rule: on a thread that may block, with no lock held.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/ring/ring.h"
#include "engine/store.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// This node's copy of the linearizable keys. A task on another thread takes this by value.
struct GroupCopy {
    Store& store;
    ClusterCore& cluster;
    std::shared_ptr<const RingTable> ring;  // says which keys are linearizable
    /// Called under a shard's lock if a key is missing that the shard's Merkle tree had counted, and a record
    /// there is so damaged that it shows no name.
    std::function<void()> on_lost_key;
};

/// A bit for each Merkle leaf of a slot.
using LeafMask = uint16_t;
inline constexpr LeafMask kAllLeaves = UINT16_MAX;

struct SlotKey {
    /// The digest of a cell that can't be read. It differs from every digest, and from itself.
    static constexpr uint64_t kDamaged = 0;

    std::string name;
    uint64_t digest = kDamaged;
};

/// The keys in these leaves, sorted by name. Leaves that disagree with their keys are corrected. An error is
/// the disk's, and may pass.
Result<std::vector<SlotKey>> list_slot_keys(const GroupCopy& copy, SlotId slot, LeafMask leaves);

}  // namespace torc
