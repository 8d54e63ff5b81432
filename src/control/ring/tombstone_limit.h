// Decides when to remove a dead member that keeps tombstones from being purged (`tombstone-limit`).
//
// An ordinary leave step removes it, so a majority agrees and its shards get new replicas. All other members
// must be up: then one of them has each write that two nodes acknowledged
// (tests/repl/cell/reaping_model_test.cc).
//
// Thread rule: the control thread, but for set().
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class TombstoneLimit {
  public:
    struct Excess {
        NodeId absent = 0;
        int64_t bytes = 0;          // of tombstones that have come since it went down
        std::string_view obstacle;  // to its removal; empty: none
    };

    explicit TombstoneLimit(const ClusterCore& cluster) : cluster_(cluster) {}

    /// 0: no limit.
    void set(int64_t bytes) { limit_bytes_ = bytes; }
    /// Call it a few times a second. It returns nothing unless a member's absence has exceeded the limit.
    std::optional<Excess> look();

  private:
    std::string_view obstacle(const Topology& topology, const RingMember& absent) const;

    const ClusterCore& cluster_;
    std::atomic<int64_t> limit_bytes_{0};
    /// The minimum since each member went down. Only growth counts, so an earlier FLUSHALL removes no member.
    std::map<NodeId, int64_t> min_bytes_;
};

}  // namespace torc
