#include "sentinel/node_sentinel.h"

#include <algorithm>

#include "base/config/config.h"
#include "base/time.h"
#include "commands/acl/user_table.h"
#include "commands/clients.h"
#include "commands/cluster/cluster_map.h"
#include "commands/cluster/named_primary.h"
#include "commands/cluster/quorum_reach.h"
#include "commands/command.h"
#include "commands/following.h"

namespace torc {
namespace {

SentinelNode sentinel_node_of(const ClusterNode& node, NodeId self, bool by_hostname, int64_t now_ms) {
    return {.id = node_name(node.id),
            .host = named_host(node, by_hostname),
            .port = node.client.port,
            .sentinel_port = node.sentinel_port,
            .is_self = node.id == self,
            .is_down = is_gone(node),
            .is_linked = node.link_up && node.liveness != Liveness::suspect,
            .silent_ms = node.last_heard_ms == 0 ? 0 : std::max<int64_t>(now_ms - node.last_heard_ms, 0)};
}

/// Returns the value of the first of these directives that differs from `unset`.
std::string first_set_directive(const Config& config, std::initializer_list<std::string_view> names,
                                std::string_view unset) {
    for (const std::string_view name : names)
        if (std::string value = config.text(name); value != unset) return value;
    return std::string(unset);
}

SentinelView single_server_view(NodeView& node, const std::string& run_id) {
    SentinelView view;
    view.own_id = view.primary.id = run_id;
    view.knows_primary = view.names_primary = !node.following().facts().follows();
    const Config& config = node.config();
    if (names_nodes_by_hostname(config)) view.primary.host = config.text("cluster-announce-hostname");
    if (view.primary.host.empty())
        view.primary.host = first_set_directive(config, {"cluster-announce-ip", "replica-announce-ip"}, "");
    view.primary.port = static_cast<uint16_t>(std::stoi(first_set_directive(
        config, {"cluster-announce-port", "replica-announce-port", "port", "tls-port"}, "0")));
    view.primary.is_self = true;
    view.primary.is_down = !view.knows_primary;
    return view;
}

/// Operators and monitoring keep their connections, and so does the node's own replication from a Redis.
bool is_application_client(const ClientState& client) {
    if (client.fd < 0 || client.source_epoch != 0) return false;
    const CommandSpec* const last = client.last_command.load();
    constexpr uint64_t kUsesData = kCatRead | kCatWrite | kCatPubsub | kCatTransaction | kCatScripting;
    return is_listening(client) || (last != nullptr && (last->categories & kUsesData) != 0);
}

}  // namespace

SentinelView sentinel_view_of(const ClusterPicture& picture, bool has_quorum, bool by_hostname,
                              int64_t now_ms) {
    SentinelView view;
    view.own_id = node_name(picture.self);
    view.epoch = picture.epoch;
    const ClusterNode* const primary = named_primary(picture, has_quorum);
    view.names_primary = primary != nullptr;
    view.knows_primary = has_quorum && view.names_primary;
    for (const ClusterNode& node : picture.nodes) {
        SentinelNode shown = sentinel_node_of(node, picture.self, by_hostname, now_ms);
        // A node that is cut off misses its quorum seconds before gossip declares the others down.
        shown.is_down |= !has_quorum && node.is_unresponsive;
        if (!shown.is_self && node.in_ring && node.sentinel_port != 0) view.other_sentinels.push_back(shown);
        shown.is_down |= !view.knows_primary;
        if (node.id == (primary != nullptr ? primary->id : picture.self))
            view.primary = shown;
        else if (view.names_primary && node.in_ring && !node.joining)
            view.replicas.push_back(shown);
    }
    // node-redis forgets the Sentinels that are flagged as disconnected. If this node is the one that is cut
    // off, the client would be left with no other to ask.
    for (SentinelNode& other : view.other_sentinels) other.is_linked = true;
    view.primary.is_down = !view.knows_primary;
    return view;
}

NodeSentinel::NodeSentinel(NodeView& node) : node_(node), run_id_(node.facts().server.run_id) {}

SentinelView NodeSentinel::view() const {
    SentinelView view;
    if (const ClusterView* const cluster = node_.cluster()) {
        const ClusterPicture picture = cluster->picture();
        view = sentinel_view_of(picture, reaches_quorum(picture, node_.config().live),
                                names_nodes_by_hostname(node_.config()), node_.clock().wall_ms());
    } else {
        view = single_server_view(node_, run_id_);
    }
    view.master_name = node_.config().text("sentinel-master-name");
    return view;
}

std::string NodeSentinel::password() const {
    return node_.config().text("sentinel-password");
}

bool NodeSentinel::data_needs_password() const {
    return !node_.users().find(kDefaultUser)->needs_no_password();
}

Result<void> NodeSentinel::fail_over() {
    if (node_.cluster() == nullptr)
        return fail(ErrorKind::refused, "NOGOODSLAVE No failover: this server is not part of a cluster");
    return node_.cluster()->move_primary();
}

size_t NodeSentinel::disconnect_stranded_clients() {
    if (node_.cluster() == nullptr) return 0;
    const ClusterPicture picture = node_.cluster()->picture();
    if (picture.ranges.empty() || reaches_quorum(picture, node_.config().live)) return 0;
    std::vector<uint64_t> stranded;
    node_.clients().for_each([&](ClientState& client) {
        if (is_application_client(client)) stranded.push_back(client.id);
    });
    size_t closed = 0;
    for (const uint64_t id : stranded) closed += node_.clients().kill(id) ? 1 : 0;
    return closed;
}

}  // namespace torc
