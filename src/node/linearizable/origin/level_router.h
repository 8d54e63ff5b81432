// Takes the routes of linearizable keys (node/routing/route_choice.h), and keeps a connection's commands on
// the two levels in order (docs/internals/linearizable.md).
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>

#include "node/linearizable/origin/leader_router.h"

namespace torc {

class LevelRouter {
  public:
    explicit LevelRouter(const LeaderRouter::Parts& parts) : parts_(parts), to_leader_(parts) {}

    // ---- These two return nothing if the Router is to go on with the command.
    /// For the commands that skip admission: the node's own, and those that a leader runs for an origin.
    std::optional<Routed> route_unadmitted(const RouteInput& in);
    /// For a step of a cross-shard transaction.
    std::optional<Routed> route_step(const RouteInput& in);

    /// Adds what the connection has watched and written. It must come after all other facts, and before a
    /// route.
    void add_facts(const RouteInput& in, CommandFacts& command) const;

    Routed route_to_leader(const RouteInput& in, SlotId slot);
    Routed route_wait(const RouteInput& in);
    Routed route_flush_part(const RouteInput& in);
    Routed wait_for_one_group(const RouteInput& in);
    /// Pauses the command until the ring's next step.
    Routed wait_for_ring(const RouteInput& in);
    /// Returns Routed::here if a connection that has used linearizable keys may take a leaderless route now.
    static Routed admit_leaderless(const RouteInput& in, const CommandFacts& command);

    /// The path of a command on linearizable keys of this shard.
    CommandPath path_of(ShardId shard);
    LeaderRouter& to_leader() { return to_leader_; }

  private:
    const RingTable& ring() const { return parts_.peers.plans.ring(); }
    std::optional<Routed> route_own_command(const RouteInput& in);

    const LeaderRouter::Parts parts_;
    LeaderRouter to_leader_;
};

}  // namespace torc
