// The fenced nodes: those that were declared down and may not know it. A process whose whole machine was
// paused goes on as if no time had passed, and would coordinate from a stale copy (invariant 2).
//
// Before a fallback coordinator sends any request, it tells all peers which node and incarnation it replaces.
// They then acknowledge no write of that node until it announces a later incarnation. So only one of two
// concurrent coordinators finds a majority: the replica that both need either shows the first write to the
// second coordinator, or refuses it.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>

#include "cluster/wire/node_id.h"

namespace torc {

class DoubtedNodes {
  public:
    /// Rises with every change.
    uint64_t version() const { return version_.load(std::memory_order_acquire); }
    void doubt(NodeId node, uint64_t incarnation) {
        std::lock_guard guard(mutex_);
        uint64_t& known = incarnations_[node];
        if (incarnation <= known) return;
        known = incarnation;
        version_.fetch_add(1, std::memory_order_acq_rel);
    }
    /// The latest incarnation in which the node was declared down, or 0.
    uint64_t doubted_in(NodeId node) const {
        std::lock_guard guard(mutex_);
        const auto at = incarnations_.find(node);
        return at == incarnations_.end() ? 0 : at->second;
    }

  private:
    mutable std::mutex mutex_;
    std::map<NodeId, uint64_t> incarnations_;
    std::atomic<uint64_t> version_{0};
};

}  // namespace torc
