// For commands that reply when a change of the ring has its outcome.
#pragma once

#include "cluster/ring/level_steps.h"
#include "commands/call.h"
#include "commands/cluster_view.h"

namespace torc {

/// Starts the change, and blocks the client until it has its outcome. The command must not be inside a
/// transaction or a script.
void await_ring_change(Call& call, ClusterView& view, const LevelChange& change);

}  // namespace torc
