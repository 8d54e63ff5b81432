// Founding a cluster: by a node without seeds at its first start, or on an operator's TORC.RING CREATE.
#include <fmt/format.h>

#include "base/log.h"
#include "control/control_plane.h"

namespace torc {

void ControlPlane::found_cluster() {
    const auto founded = agreement_.found(settings_.self, settings_.replication_factor,
                                          settings_.coordinators, settings_.is_linearizable);
    if (!founded) return log_warning("The ring can't be created: {}", founded.error().message);
    log_notice("Founded cluster {:016x} with replication factor {}{}", agreement_.ring().cluster_id,
               settings_.replication_factor, settings_.is_linearizable ? "; all keys are linearizable" : "");
}

/// Why founding now might make a second cluster; empty if nothing suggests that.
std::string ControlPlane::obstacle_to_founding(bool force) const {
    if (agreement_.ring().cluster_id != 0) return "This node belongs to a cluster already";
    if (settings_.replaces != 0)
        return "This node was started to replace a member of a cluster (cluster-replace)";
    size_t answering = 0;
    for (const Member* member : membership_->members()) {
        if (member->facts.cluster_id != 0)
            return fmt::format("Node {} belongs to a cluster already, and this node will join that one",
                               node_name(member->facts.id));
        if (member->liveness == Liveness::alive) ++answering;
    }
    // A seed may be a name, which can't be matched with a node, so they are counted. One may be this node.
    if (force || answering + 1 >= settings_.seeds.size()) return {};
    return fmt::format(
        "Only {} of the {} nodes in cluster-seeds are up, and the others may have a cluster already. Start "
        "them, or add FORCE",
        answering + 1, settings_.seeds.size());
}

void ControlPlane::create(bool force) {
    submit([this, force] {
        if (std::string obstacle = obstacle_to_founding(force); !obstacle.empty())
            return note(std::move(obstacle));
        found_cluster();
        on_ring_adopted();
        refresh_facts();
        // Peers are told at once, so that they refuse the same command.
        for (const auto& [peer, links] : links_) membership_->on_contact(peer, now());
    });
}

}  // namespace torc
