// The state that a node's loops share to route around a cut link (bus/link_router.h): the relay to each peer,
// and a way to pass a relayed message to the loop that serves its lane.
//
// Thread rule: any thread. All loops are added before the first one runs, and stop before any is destroyed.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string_view>
#include <utility>

#include "cluster/wire/bus_hello.h"
#include "cluster/wire/node_id.h"

namespace torc {

class RelayTable {
  public:
    /// Maps each peer that this node can't reach directly to the member that relays for it.
    using Routes = std::map<NodeId, NodeId>;
    /// Copies a frame that came through `relay`, and has its loop handle it. Frames stay in order.
    using Mailbox = std::function<void(NodeId relay, std::string_view frame)>;

    Routes routes() const {
        const std::lock_guard guard(mutex_);
        return routes_;
    }
    /// True if the peer has answered neither directly nor through a relay for 2 s.
    bool is_silent(NodeId peer) const {
        const std::lock_guard guard(mutex_);
        return silent_.contains(peer);
    }
    void publish(Routes routes, std::set<NodeId> silent) {
        const std::lock_guard guard(mutex_);
        routes_ = std::move(routes);
        silent_ = std::move(silent);
    }

    /// A loop is named by the lane that it dials.
    void add_loop(BusLane loop, Mailbox mailbox) { mailboxes_[loop] = std::move(mailbox); }
    /// The loop that would also serve a direct link of this lane. Only a data loop may ask for a data lane.
    BusLane loop_of(BusLane lane) const {
        return lane == kControlLane ? lane
                                    : static_cast<BusLane>(1 + (lane - 1) % mailboxes_.rbegin()->first);
    }
    const Mailbox& mailbox(BusLane loop) const { return mailboxes_.at(loop); }

  private:
    mutable std::mutex mutex_;  // guards routes_ and silent_
    Routes routes_;
    std::set<NodeId> silent_;
    std::map<BusLane, Mailbox> mailboxes_;
};

}  // namespace torc
