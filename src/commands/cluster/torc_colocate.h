// TORC.RING COLOCATE: shows and changes the co-location rules (docs/cluster/colocation.md). Its row is in
// torc_ring.cc.
#pragma once

#include "commands/call.h"
#include "commands/cluster_view.h"

namespace torc {

void ring_colocate(Call& call, ClusterView& view);

}  // namespace torc
