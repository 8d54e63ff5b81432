// Decides whether a client is shown one standalone Redis or a node of Redis Cluster, and at which addresses.
//
// Thread rule: the client's thread.
#pragma once

#include <string_view>

#include "base/config/config.h"
#include "base/tool_name.h"
#include "commands/client_state.h"

namespace torc {

inline constexpr std::string_view kClusterSupportDisabled = "ERR This instance has cluster support disabled";

/// The view of a new connection to `port`, `tls-port` or the unix socket. `cluster-keyspace-scope node` says
/// that cluster clients still use those.
inline PortView usual_port_view(const LiveSettings& live) {
    const bool has_cluster_port = live.cluster_enabled.load() && live.cluster_client_port.load() != 0;
    return has_cluster_port && !live.scope_is_node() ? PortView::standalone : PortView::mixed;
}

/// The view of the client's port, unless the client is the `torc` tool.
inline PortView view_of_client(const ClientState& client) {
    return client.name == kToolClientName ? PortView::mixed : client.port_view;
}

/// True if INFO and HELLO of a cluster node report a standalone server. A command that came by no port,
/// such as a part of an INFO that asks several nodes, is answered as on the usual one.
inline bool reports_standalone(const ClientState& client, const LiveSettings& live) {
    return (client.port_view == PortView::mixed ? usual_port_view(live) : view_of_client(client)) ==
           PortView::standalone;
}

/// True if the client expects KEYS, SCAN, DBSIZE and RANDOMKEY to cover only the slots of this node.
inline bool expects_own_share(const ClientState& client, const LiveSettings& live) {
    const PortView view = view_of_client(client);
    return view == PortView::mixed ? live.scope_is_node() : view == PortView::cluster_node;
}

/// The host by which the slot map and redirects name a node. It is empty for EndpointType::unknown, and the
/// client then reuses the host that it has asked.
inline std::string_view preferred_host(EndpointType type, std::string_view ip, std::string_view hostname) {
    if (type == EndpointType::unknown) return {};
    return type == EndpointType::hostname && !hostname.empty() ? hostname : ip;
}

}  // namespace torc
