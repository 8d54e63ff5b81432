// CLUSTER SLOT-STATS: the keys and the load of each slot that this node coordinates. Its row is in
// cluster.cc.
#pragma once

namespace torc {

class ClusterView;
struct Call;

void cluster_slot_stats(Call& call, ClusterView& view);

}  // namespace torc
