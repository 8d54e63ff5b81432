// Whether a node sees enough of its cluster to be of use to clients.
#pragma once

#include "base/config/config.h"
#include "commands/cluster_view.h"

namespace torc {

/// True if at least half of the slots have a majority of their replicas up. With fewer, a partition's other
/// side serves more. Suspected nodes count as up until they are unresponsive. A node whose log fails counts
/// as down.
///
/// The default consistency levels lower the bar: to the local datacenter's replicas if neither is above
/// `local_quorum`, and to one replica if both are `one`. `all` doesn't raise it, or one failure would make
/// every node unready.
bool reaches_quorum(const ClusterPicture& picture, const LiveSettings& settings);

}  // namespace torc
