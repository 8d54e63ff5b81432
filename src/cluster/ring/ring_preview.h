// Computes which shards a ring change would move. The result is exact unless another change comes first.
#pragma once

#include <vector>

#include "cluster/ring/ring.h"

namespace torc {

struct ShareChange {  // counts the shards of which a member holds a copy
    NodeId id = 0;
    unsigned now = 0;
    unsigned then = 0;
    unsigned gained = 0;  // to be copied to it
};

/// `begun` is a ring with a move. The result is sorted by id, and includes the nodes that join or leave.
std::vector<ShareChange> preview_move(const RingState& begun);

}  // namespace torc
