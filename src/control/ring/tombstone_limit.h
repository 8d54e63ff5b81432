// When to stop waiting for a member that is down, and that keeps all tombstones alive (`tombstone-limit`).
//
// It is written off by the ring's ordinary step for leaving, so a majority agrees, its shards are filled
// elsewhere, and it is a stranger when it returns. That is done only while all other members are there: then
// a write that two nodes have acknowledged is on one that stays (tests/repl/cell/reaping_model_test.cc).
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
        std::string_view obstacle;  // to writing it off; empty: none
    };

    explicit TombstoneLimit(const ClusterCore& cluster) : cluster_(cluster) {}

    /// 0: no limit.
    void set(int64_t bytes) { limit_bytes_ = bytes; }
    /// A few times a second. Nothing while no member's absence has cost more than the limit.
    std::optional<Excess> look();

  private:
    int64_t tombstone_bytes() const;
    std::string_view obstacle(const Topology& topology, const RingMember& absent) const;

    const ClusterCore& cluster_;
    std::atomic<int64_t> limit_bytes_{0};
    /// The fewest since each member went down. Only growth counts, or a restart behind a FLUSHALL would do.
    std::map<NodeId, int64_t> least_bytes_;
};

}  // namespace torc
