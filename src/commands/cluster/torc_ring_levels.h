// The subcommands of TORC.RING that concern linearizable keys. Their rows are in torc_ring.cc.
#pragma once

namespace torc {

class ClusterView;
struct Call;
struct LevelChange;

/// TORC.RING LINEARIZABLE ADD prefix | REMOVE prefix | LIST
void ring_linearizable(Call& call, ClusterView& view);

/// Starts the change, and blocks the client until it has its outcome.
void change_levels(Call& call, ClusterView& view, const LevelChange& change);

}  // namespace torc
