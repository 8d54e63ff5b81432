// Founding a cluster: by a node without seeds at its first start, or on an operator's TORC.RING CREATE.
#include <fmt/format.h>

#include "base/io/log.h"
#include "control/control_plane.h"

namespace torc {

Result<void> ControlPlane::found_cluster() {
    const auto founded = agreement_.found(settings_.self, settings_.replication_factor,
                                          settings_.coordinators, settings_.is_linearizable);
    if (!founded) {
        log_warning("The ring can't be created: {}", founded.error().message);
        return fail(founded.error());
    }
    log_notice("Founded cluster {:016x} with replication factor {}{}", agreement_.ring().cluster_id,
               settings_.replication_factor, settings_.is_linearizable ? "; all keys are linearizable" : "");
    return {};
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

uint64_t ControlPlane::create(bool force) {
    const uint64_t number = ++founding_attempts_;
    submit([this, number, force] { election_.begin(number, force, now().monotonic_ms); });
    return number;
}

FounderElection::Peers ControlPlane::election_peers() const {
    FounderElection::Peers peers;
    size_t linked = 0;
    for (const auto& [id, links] : links_) {
        const Member* const member = membership_->find(id);
        if (member != nullptr && member->liveness >= Liveness::down) continue;
        ++linked;
        if (link_version(id) >= FounderElection::kSinceBusVersion) peers.up.insert(id);
    }
    // The majority matters for two nodes that list only each other.
    const size_t seeds = settings_.seeds.size(), nodes = seeds + (dialer_->has_dialled_itself() ? 0 : 1);
    peers.are_enough = linked + 1 >= seeds && 2 * (linked + 1) > nodes;
    return peers;
}

void ControlPlane::tick_election() {
    if (!election_.is_running()) return;
    if (std::string obstacle = obstacle_to_founding(true); !obstacle.empty())
        return election_.end(fail(ErrorKind::refused, std::move(obstacle)));
    if (!election_.on_tick(election_peers(), now().monotonic_ms)) return;
    Result<void> founded = found_cluster();
    on_ring_adopted();
    refresh_facts();
    for (const auto& [peer, links] : links_) membership_->on_contact(peer, now());
    pump();  // publishes the ring before the client gets its reply
    election_.end(std::move(founded));
}

}  // namespace torc
