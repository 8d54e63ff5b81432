// The parts of the node that the control plane needs for linearizable keys: groups, workers and the log.
//
// Thread rule: called on the control thread. Nothing waits for the disk or for other nodes.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>

#include "cluster/ring/ring.h"
#include "cluster/wire/shard_set.h"
#include "consensus/group.h"

namespace torc {

/// One consensus group at one moment.
struct GroupSight {
    Leadership leadership;
    GroupStatus status;
    /// Another thread holds the group. Only `leadership.term.node` and `is_serving` are known then.
    bool is_locked = false;

    /// True if this node leads, and has committed an entry of a term of that epoch.
    bool serves_in(uint64_t epoch) const {
        return !is_locked && leadership.is_serving && leadership.term.epoch == epoch;
    }
    /// Null unless this node leads and sends its entries to `node`.
    const GroupStatus::Follower* follower(NodeId node) const {
        for (const GroupStatus::Follower& each : status.followers)
            if (each.node == node) return &each;
        return nullptr;
    }
};

class LevelHost {
  public:
    /// The workers update it.
    struct Comparison {
        std::atomic<size_t> shards_left{0};
        std::atomic<bool> has_failed{false};  // set before `shards_left` falls
    };

    virtual ~LevelHost() = default;
    /// Nothing if this node hasn't started the group. It never waits.
    virtual std::optional<GroupSight> look_at(GroupId group) const = 0;
    /// Starts to compare the shards with all their other owners, and to merge the differences.
    virtual std::shared_ptr<const Comparison> compare(const ShardSet& shards) = 0;
    /// Asks for a sync of the log. Returns the LSN to wait for.
    virtual Lsn start_sync() = 0;
    /// False while the log is still being switched on.
    virtual bool is_synced(Lsn lsn) const = 0;
    /// This node's copies are ready for the switch that began with the ring of that epoch.
    virtual void note_prepared(uint64_t epoch) = 0;
};

/// Returns the ring's groups among `candidates` for which `test(one of its shards, GroupSight)` holds. A set
/// of groups is given as the set of their shards, so the group of all shards is the full set.
ShardSet groups_where(const LevelHost& host, const RingTable& ring, const ShardSet& candidates,
                      const auto& test) {
    ShardSet passed;
    if (ring.state().linearizable.empty() || candidates.none()) return passed;
    const auto passes = [&](GroupId id, ShardId shard) {
        const std::optional<GroupSight> group = host.look_at(id);
        return group && test(shard, *group);
    };
    if (ring.state().has_one_group) return passes(kGroupOfAllShards, 0) ? passed.set() : passed;
    for_each_shard(candidates, [&](ShardId shard) { passed[shard] = passes(shard, shard); });
    return passed;
}

}  // namespace torc
