// What the control thread alone knows (who pings whom, links, how far a move is), as it last wrote it down
// for other threads. Immutable once published; replaced every 250 ms and whenever the ring or a member
// changes.
#pragma once

#include <string>
#include <vector>

#include "commands/cluster_view.h"
#include "control/readiness.h"

namespace torc {

struct ClusterSnapshot {
    int64_t made_ms = 0;  // monotonic
    ClusterPicture picture;
    std::vector<ClusterLink> links;  // control links; a worker's are its own
    CatchUpState catch_up;
    /// Why TORC.RING CREATE would be refused, without and with FORCE; empty: it wouldn't.
    std::string obstacle_to_founding, obstacle_to_forced_founding;

    /// Why clients shouldn't be sent to this node; empty: they may. `has_gathered`: ClusterCore::gathered().
    std::string why_not_ready(bool has_gathered, bool can_store) const;
};

/// Runs of shards with equal preference lists, in slot order. Empty without a ring.
std::vector<ClusterRange> ranges_of(const RingTable& ring);

}  // namespace torc
