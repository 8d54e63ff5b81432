// Brings two replicas' copies of a cell in pages (repl/paged/paged_cell.h) together, when a delta didn't fit
// or their heads differ. Both heads are read; who lacks something gets the deltas since its own copy, or,
// where the backlog hasn't got them, the whole cell. A heavy collection it fetches (fetch_op.h).
//
// That may be expensive, and all who use a busy key want it at once. So there's one round at a time for a key
// and a peer, and the next serves all who came meanwhile.
//
// Thread rule: its worker's.
#pragma once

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

    /// True: each side has all that the other had at the call.
    using Done = std::function<void(bool good)>;
    /// `done` is called once, and later. False, and it never is, when there's no link to the peer or one of
    /// the keys has failed within the last second.
    bool reconcile(NodeId peer, std::span<const std::string_view> keys, Done done);
    /// For who looks again by itself: nothing happens while a round is under way.
    void want(NodeId peer, std::string_view key);

  private:
    class Op;
    /// Null when it can't be begun.
    Op* op_for(NodeId peer, std::string_view key);

    PeerLayer& peers_;
    std::map<std::pair<NodeId, std::string>, Op*> running_;
};

}  // namespace torc
