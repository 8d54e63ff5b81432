// Decides where a command runs, before it runs (docs/internals/routing.md). The router admits the command,
// collects the facts about it, has choose_route() choose, and passes it to the router that takes this route.
// On a ring without levels or co-location work, a command on one key skips the choice: its route is
// Route::coordinator.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/admission.h"
#include "node/routing/leaderless_routers.h"

namespace torc {

class CrossShardRouter;
class LevelRouter;
class SearchRouter;

class Router {
  public:
    Router(PeerLayer& peers, const CommandRules& rules, LeaderlessRouters& leaderless, LevelRouter& levels,
           CrossShardRouter& cross_shard, SearchRouter& search);

    Routed route(const RouteInput& in) {
        const Routed routed = find_route(in);
        return __builtin_expect(peers_.windows.may_be_full(), 0) && routed == Routed::here
                   ? admission_.admit_to_replicas(in)
                   : routed;
    }

  private:
    Routed find_route(const RouteInput& in);
    Routed route_internal(const RouteInput& in);
    Routed choose_and_take(const RouteInput& in, bool has_levels);
    RingFacts ring_facts() const;
    Routed take(Route route, const RouteInput& in, const CommandFacts& command);

    PeerLayer& peers_;
    const CommandRules& rules_;
    LeaderlessRouters& leaderless_;
    LevelRouter& levels_;
    CrossShardRouter& cross_shard_;
    SearchRouter& search_;
    Admission admission_;
};

}  // namespace torc
