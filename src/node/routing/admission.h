// Checks that a command may be routed now: that it isn't too late or too large, that this node takes
// commands, and that it overtakes no earlier command of its connection which it must follow
// (pipeline_step.h). It also limits the commands that this thread has in flight, and their bytes.
//
// The functions return Routed::here if the command may go on, which ClusterClient::must_hold may limit to
// joining the HoldQueue. Otherwise they have paused or refused it.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/peers/peer_layer.h"
#include "node/routing/pipeline_step.h"

namespace torc {

class Admission {
  public:
    Admission(PeerLayer& peers, const CommandRules& rules, PathToLeader path_to_leader)
        : peers_(peers), rules_(rules), path_to_leader_(std::move(path_to_leader)) {}

    /// For any command, even one of the node itself, between the two steps of a SWAPDB.
    Routed admit_during_swap(const RouteInput& in);
    /// For the commands of clients and peers, and the steps of transactions.
    Routed admit(const RouteInput& in);
    /// For a command that is about to run on this node. A write waits for room in the WriteWindows.
    Routed admit_to_replicas(const RouteInput& in);

  private:
    Routed admit_from_client(const RouteInput& in);
    bool fits_window(const RouteInput& in, size_t bytes) const;
    Routed admit_large_command(const RouteInput& in);
    Routed pause_until(const RouteInput& in, PausedClients::Condition has_room);
    bool awaits_held_messages(const RouteInput& in);
    Routed admit_to_pipeline(const RouteInput& in);
    enum class Turn : uint8_t { now, held, after_replies };
    Turn turn_of(const RouteInput& in, const PipelineStep& step) const;
    bool may_be_held(const RouteInput& in, const PipelineStep& step) const;

    PeerLayer& peers_;
    const CommandRules& rules_;
    const PathToLeader path_to_leader_;
};

}  // namespace torc
