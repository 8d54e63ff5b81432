#include "sim/group_health.h"

#include <fmt/format.h>

#include "consensus/group_table.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/linearizable/groups/group_members.h"
#include "sim/cluster_probes.h"

namespace torc {
namespace {

std::string_view group_problem(const GroupStatus& status) {
    if (status.role == GroupStatus::Role::none) return "";
    if (status.is_transferring) return "needs a state transfer";
    if (status.is_amnesiac) return "is amnesiac";
    if (status.term.node == 0) return "knows no leader";
    for (const GroupStatus::Follower& follower : status.followers)
        if (!follower.is_in_sync) return "has a follower that is not in sync";
    return "";
}

}  // namespace

std::string unhealthy_group(SimCluster& cluster, const RingState& ring) {
    const std::vector<unsigned> machines = running_machines(cluster);
    for (GroupId id = 0; id < kGroups; ++id) {
        if (!is_in_use(ring, id)) continue;
        unsigned leaders = 0;
        for (const unsigned i : machines) {
            SharedGroup* const group = cluster.machine(i).process->cluster().groups->find(id);
            const std::string_view problem =
                group == nullptr ? "has no state" : group_problem(group->lock()->status());
            if (!problem.empty()) return fmt::format("in group {}, machine {} {}", id, i, problem);
            leaders += group->is_serving() ? 1 : 0;
        }
        if (leaders != 1) return fmt::format("group {} has {} serving leaders", id, leaders);
    }
    return {};
}

}  // namespace torc
