// Holds back the commands that need one coordinator for all slots until there is one. Under
// `cluster-coordinators auto` the first of them asks the control plane to switch the ring. After that, and
// after any other change of the coordinator, they wait for the handover to end.
//
// A command waits for five request timeouts at most, and a forwarded one until shortly before its deadline.
// It then gets TRYAGAIN, and has changed nothing.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/peers/peer_layer.h"
#include "node/routing/route_input.h"

namespace torc {

/// The traits of the ring's mode. A node that is configured with `cluster-coordinators all`, or has a peer of
/// an older release, starts neither a switch nor a transaction. A provisional ring of one node
/// doesn't switch either.
ModeTraits usable_mode(const PeerLayer& peers);

class CoordinatorSwitch {
  public:
    explicit CoordinatorSwitch(PeerLayer& peers) : peers_(peers) {}

    bool may_switch() const { return usable_mode(peers_).may_switch; }
    /// A sentence that tells a client how its command can get several slots.
    std::string_view remedy() const;

    /// For a command that needs several slots while they have different coordinators. Returns Routed::wait,
    /// or refuses it with CROSSSLOT or TRYAGAIN.
    Routed wait_for_one_coordinator(const RouteInput& in);
    /// Takes Route::need_one_coordinator. A provisional ring has one coordinator already, so there the
    /// command waits for the mode `one`. On any other ring this calls wait_for_one_coordinator().
    Routed wait_for_switch(const RouteInput& in);
    /// For a command that may touch any key, on a ring with one coordinator. Returns Routed::wait during a
    /// handover, and else Routed::here. A handover that is stuck holds such commands back only once.
    Routed wait_for_handover(const RouteInput& in);

  private:
    /// The coordinators of the shards can only come apart when this changes.
    struct View {
        uint64_t topology = 0, unsettles = 0;
        bool operator==(const View&) const = default;
    };

    bool is_coming() const;
    bool has_one_coordinator();
    bool pause(ClientCore& client, PausedClients::Condition is_over);
    bool pause(ClientCore& client);

    PeerLayer& peers_;
    View united_in_;     // the last view in which all shards had one coordinator
    ShardId apart_ = 0;  // had another coordinator than shard 0 at the last look, so it is checked first
    bool is_stuck_ = false;
};

}  // namespace torc
