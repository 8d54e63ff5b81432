// Routes the commands that become several parts on a ring with linearizable keys: MSET and its kin where each
// shard is a group, flushes, and WAIT. Each part has one level and one group, and is atomic by itself.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/linearizable/origin/leader_router.h"

namespace torc {

class SplitRouter {
  public:
    SplitRouter(PeerLayer& peers, Forwarder& forwarder, MultiSlotRouter& slots, LeaderDirectory& leaders,
                LeaderRouter& to_leader)
        : peers_(peers), forwarder_(forwarder), slots_(slots), leaders_(leaders), to_leader_(to_leader) {}

    /// For Spread::by_keys. No key may be KeyLevel::switching.
    Routed route_by_keys(const RouteInput& in);
    Routed route_flush(const RouteInput& in);
    /// For WAIT and WAITAOF after a write to linearizable keys.
    Routed route_wait(const RouteInput& in);

  private:
    struct Part {
        std::optional<GroupId> group;  // nothing: the request is leaderless
        ForwardedRequest request = {};
        std::vector<size_t> places = {};  // see Gather::expect()
    };

    Routed send(const RouteInput& in, GatherKind kind, std::vector<Part>& parts);
    void note_writes(ClientCore& client, std::vector<Part>& parts);

    PeerLayer& peers_;
    Forwarder& forwarder_;
    MultiSlotRouter& slots_;
    LeaderDirectory& leaders_;
    LeaderRouter& to_leader_;
};

}  // namespace torc
