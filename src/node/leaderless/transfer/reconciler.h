// Reconciles two replicas' copies of a paged cell (repl/paged/paged_cell.h), when a delta didn't fit or their
// heads differ. A side that is behind gets the missing deltas, or the whole cell if the backlog lacks them. A
// heavy collection is fetched in steps (whole_cell_ops.h).
//
// That may be expensive, and all commands on a busy key need it at once. So a key and a peer have one round
// at a time, and the next round serves all callers that arrived meanwhile.
//
// Thread rule: its worker's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/wire/node_id.h"

namespace torc {

struct PeerLayer;

class Reconciler {
  public:
    explicit Reconciler(PeerLayer& peers) : peers_(peers) {}

    /// `good` means that each side has all that the other had at the call.
    using Done = std::function<void(bool good)>;
    /// Calls `done` once, later. Returns false instead if there is no link to the peer, or one of the keys
    /// has failed within the last second.
    bool reconcile(NodeId peer, std::span<const std::string_view> keys, Done done);
    /// After a failure: true if trying again soon is of no use, because a side has refused one of the keys
    /// within the last second, or the key can't be reconciled with this peer at all.
    bool is_refused(NodeId peer, std::span<const std::string_view> keys) const;
    /// Begins a round without a callback, unless one is running.
    void want(NodeId peer, std::string_view key);

  private:
    class Op;
    bool is_possible(NodeId peer, std::string_view key) const;
    /// Returns null if no round can begin.
    Op* op_for(NodeId peer, std::string_view key);

    PeerLayer& peers_;
    std::map<std::pair<NodeId, std::string>, Op*> running_;
    std::map<NodeId, uint64_t> moving_bytes_;  // of the whole cells on their way to or from each peer
};

}  // namespace torc
