// Rows of commands that only make sense in a cluster.
#pragma once

#include "commands/call.h"
#include "commands/cluster/port_view.h"
#include "commands/cluster_view.h"
#include "commands/node_view.h"

namespace torc {

/// Runs `command` where there is a cluster.
template <void (*command)(Call&, ClusterView&)>
void clustered(Call& call) {
    if (ClusterView* const view = call.node.cluster())
        command(call, *view);
    else
        call.reply.error(kClusterSupportDisabled);
}

/// For the commands of Redis Cluster, which a port that poses as a standalone Redis refuses too.
template <void (*command)(Call&, ClusterView&)>
void cluster_mode(Call& call) {
    if (view_of_client(call.client) == PortView::standalone) return call.reply.error(kClusterSupportDisabled);
    clustered<command>(call);
}

/// True if INFO and HELLO report the mode `cluster`.
inline bool reports_cluster_mode(const Call& call) {
    return call.node.cluster() != nullptr && !reports_standalone(call.client, call.node.config().live);
}

}  // namespace torc
