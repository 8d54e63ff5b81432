#include "commands/cluster/quorum_reach.h"

#include "base/config/consistency.h"
#include "commands/cluster/cluster_map.h"

namespace torc {
namespace {

struct ReplicasUp {
    size_t all = 0, up = 0;

    void count(bool is_up) {
        ++all;
        up += is_up ? 1 : 0;
    }
};

bool range_is_served(const ClusterPicture& picture, const ClusterRange& range, Consistency level) {
    const ClusterNode* const self = picture.node(picture.self);
    ReplicasUp everywhere, local;
    for (const NodeId owner : range.owners) {
        const ClusterNode* const node = picture.node(owner);
        const bool is_up =
            node != nullptr && !is_gone(*node) && !node->is_unresponsive && !node->has_failing_log;
        everywhere.count(is_up);
        if (node != nullptr && self != nullptr && node->datacenter == self->datacenter) local.count(is_up);
    }
    if (level == Consistency::one) return everywhere.up != 0;
    const ReplicasUp& asked = level == Consistency::local_quorum && local.all != 0 ? local : everywhere;
    return 2 * asked.up > asked.all;
}

}  // namespace

bool reaches_quorum(const ClusterPicture& picture, const LiveSettings& settings) {
    const Consistency level = stronger(static_cast<Consistency>(settings.read_consistency.load()),
                                       static_cast<Consistency>(settings.write_consistency.load()));
    size_t served = 0;
    for (const ClusterRange& range : picture.ranges)
        if (range_is_served(picture, range, level)) served += range.slots.last - range.slots.first + 1u;
    return 2 * served >= kSlots;
}

}  // namespace torc
