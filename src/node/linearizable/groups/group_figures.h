// Gathers the state of a node's consensus groups for INFO and metrics.
//
// Thread rule: any thread. It takes each group's mutex in turn.
#pragma once

#include "commands/cluster_view.h"

namespace torc {

class ClusterCore;

/// The result has no groups if no key is linearizable.
ConsensusFigures consensus_figures(const ClusterCore& cluster);

}  // namespace torc
