// Lets WAIT and WAITAOF, which count the acknowledgements of a leaderless write, count those of an entry.
//
// Thread rule: the worker's thread, on the group's leader.
#pragma once

#include <algorithm>

#include "node/linearizable/groups/group_views.h"
#include "node/local/clients/cluster_client.h"
#include "node/peers/peer_links.h"

namespace torc {

/// Adds the followers that have acknowledged the awaited entry to `acks`. Returns true if it added any.
inline bool count_replicas(GroupViews& views, const PeerLinks& links, const Awaited& entry,
                           ReplicaAcks& acks) {
    const GroupStatus status = views.table()[entry.group].lock()->status();
    const uint32_t before = acks.count();
    for (const GroupStatus::Follower& follower : status.followers) {
        const PeerLink* const link = links.dialled(follower.node);
        const bool has_entry = follower.is_in_sync && status.last.number >= entry.number + follower.lag;
        if (has_entry && link != nullptr && status.term == entry.term &&
            std::ranges::count(acks.replicas, follower.node, &ReplicaAcks::Replica::node) == 0)
            acks.replicas.push_back({follower.node, link->number});
    }
    return acks.count() != before;
}

}  // namespace torc
