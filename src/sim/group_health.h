// Tells whether the consensus groups of a simulated cluster have recovered from all faults.
#pragma once

#include <string>

#include "cluster/ring/ring.h"
#include "sim/sim_cluster.h"

namespace torc {

/// Returns "" if each group of the ring has a serving leader, and all its replicas are in sync and may vote.
/// Otherwise describes the first problem. All running machines must have loaded their data.
std::string unhealthy_group(SimCluster& cluster, const RingState& ring);

}  // namespace torc
