#include "commands/cluster/cluster_replies.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "base/config/config.h"
#include "base/hashing/hash.h"
#include "commands/acl/user_table.h"
#include "commands/call.h"
#include "commands/cluster/cluster_info.h"
#include "commands/cluster/cluster_map.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/port_view.h"
#include "commands/cluster/quorum_reach.h"
#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "commands/server/reply_field.h"

namespace torc {
namespace {

uint16_t mapped_port(const ClusterNode& node) {
    return port_in_view(node, PortView::cluster_node);
}

/// [host, port, id, its other names]: one node of a range in CLUSTER SLOTS.
void reply_slot_node(ReplyWriter& reply, const ClusterNode& node, EndpointType type) {
    reply.array(4);
    if (type == EndpointType::unknown)
        reply.null();
    else
        reply.bulk(preferred_host(type, node.client.host, node.hostname));
    reply.integer(mapped_port(node));
    reply.bulk(node_name(node.id));
    const bool adds_ip = type != EndpointType::ip;
    const bool adds_hostname = type != EndpointType::hostname && !node.hostname.empty();
    reply.map((adds_ip ? 1 : 0) + (adds_hostname ? 1 : 0));
    if (adds_ip) reply_field(reply, "ip", node.client.host);
    if (adds_hostname) reply_field(reply, "hostname", node.hostname);
}

void reply_shard_node(ReplyWriter& reply, const ClusterNode& node, EndpointType type, bool is_master) {
    reply.map(node.hostname.empty() ? 7 : 8);
    reply_field(reply, "id", node_name(node.id));
    reply_field(reply, "port", mapped_port(node));
    reply_field(reply, "ip", node.client.host);
    reply_field(reply, "endpoint", preferred_host(type, node.client.host, node.hostname));
    if (!node.hostname.empty()) reply_field(reply, "hostname", node.hostname);
    reply_field(reply, "role", is_master ? "master" : "replica");
    reply_field(reply, "replication-offset", 0);
    reply_field(reply, "health", is_gone(node) ? "fail" : "online");
}

/// A line of CLUSTER NODES, without its end. As a rule every member is a master there: roles are per range, not
/// per node. With `master` the node is shown as that one's replica.
std::string node_line(const ClusterMap& map, const ClusterNode& node, const ClusterNode* master = nullptr) {
    const bool is_self = node.id == map.picture().self;
    std::string line =
        fmt::format("{} {}:{}@{}", node_name(node.id), node.client.host, mapped_port(node), node.bus.port);
    if (!node.hostname.empty()) line += "," + node.hostname;
    line += is_self ? " myself," : " ";
    line += master == nullptr ? "master" : "slave";
    if (node.liveness == Liveness::suspect) line += ",fail?";
    if (is_gone(node)) line += ",fail";
    line += fmt::format(" {} {} {} {} {}", master == nullptr ? "-" : node_name(master->id), node.ping_sent_ms,
                        is_self ? 0 : node.last_heard_ms, node.ring_epoch,
                        is_self || node.link_up ? "connected" : "disconnected");
    if (master != nullptr) return line;
    for (const SlotRange& slots : map.slots_of(node.id)) {
        line += fmt::format(" {}", slots.first);
        if (slots.last != slots.first) line += fmt::format("-{}", slots.last);
    }
    return line;
}

/// node-redis keeps a node either as a master or as a replica. With `useReplicas` it can't connect to a cluster whose
/// nodes are both, however the ranges are ordered; shown masters alone it reads from all nodes, each for its slots.
bool takes_one_role_per_node(const ClientState& client) {
    return client.library_name.starts_with("node-redis");
}

/// Lettuce finds replicas in CLUSTER NODES alone, where a line has one role and one master. The connections by which it
/// learns the topology are told of a node once more for each master that it has copies of; everybody else would take
/// these lines for nodes.
bool takes_replicas_from_lines(const ClientState& client) {
    return client.name == "lettuce#ClusterTopologyRefresh";
}

bool is_admin_tool(const ClientState& client) {
    return client.is_http || client.name == kToolClientName;
}

/// A name that no node has, the same whoever is asked.
std::string name_as_replica(const ClusterNode& node, const ClusterNode& master) {
    return node_name(hash64(node_name(node.id), master.id));
}

std::string lines_of_replicas(const ClusterMap& map) {
    std::string text;
    for (const ClusterNode* master : map.nodes())
        for (const ClusterNode* node : map.replicas_of(master->id)) {
            if (is_gone(*node)) continue;  // it would send reads there
            text += fmt::format("{} {}:{}@{} slave {} 0 {} {} connected\n", name_as_replica(*node, *master),
                                node->client.host, mapped_port(*node), node->bus.port, node_name(master->id),
                                node->last_heard_ms, node->ring_epoch);
        }
    return text;
}

ShardSet own_mapped_shards(const ClusterMap& map) {
    ShardSet shards;
    for (const SlotRange& slots : map.slots_of(map.picture().self))
        for (unsigned shard = shard_of(slots.first); shard <= shard_of(slots.last); ++shard) shards.set(shard);
    return shards;
}

void reply_slots(Call& call, ClusterView& view) {
    if (!is_admin_tool(call.client)) view.note_cluster_client();
    const ClusterPicture picture = view.picture();
    const ClusterMap map(picture);
    const LiveSettings& live = call.node.config().live;
    const EndpointType type = live.preferred_endpoint();
    const std::vector<ShownRange> ranges = expects_own_share(call.client, live) ? map.masters_first() : map.ranges();
    const bool masters_alone = takes_one_role_per_node(call.client);
    call.reply.array(ranges.size());
    for (const ShownRange& range : ranges) {
        const size_t mark = call.reply.begin_deferred();
        size_t count = 3;
        call.reply.integer(range.slots.first);
        call.reply.integer(range.slots.last);
        reply_slot_node(call.reply, *range.master, type);
        for (const ClusterNode* replica : range.replicas) {
            if (masters_alone || is_gone(*replica)) continue;  // clients would send reads to it
            reply_slot_node(call.reply, *replica, type);
            ++count;
        }
        call.reply.end_deferred_array(mark, count);
    }
}

void reply_shards(Call& call, ClusterView& view) {
    if (!is_admin_tool(call.client)) view.note_cluster_client();
    const ClusterPicture picture = view.picture();
    const std::vector<ShownShard> shards = ClusterMap(picture).shards();
    const EndpointType type = call.node.config().live.preferred_endpoint();
    call.reply.array(shards.size());
    for (const ShownShard& shard : shards) {
        call.reply.map(2);
        call.reply.bulk("slots");
        call.reply.array(shard.slots.size() * 2);
        for (const SlotRange& slots : shard.slots) {
            call.reply.integer(slots.first);
            call.reply.integer(slots.last);
        }
        call.reply.bulk("nodes");
        call.reply.array(1 + shard.replicas.size());
        reply_shard_node(call.reply, *shard.master, type, true);
        for (const ClusterNode* replica : shard.replicas) reply_shard_node(call.reply, *replica, type, false);
    }
}

void reply_nodes(Call& call, ClusterView& view) {
    if (takes_replicas_from_lines(call.client)) view.note_cluster_client();
    const ClusterPicture picture = view.picture();
    const ClusterMap map(picture);
    std::string text;
    const ClusterNode* const master = map.only_master();
    const auto replicas = master != nullptr ? map.replicas_of(master->id) : std::vector<const ClusterNode*>();
    for (const ClusterNode* node : map.nodes()) {
        const bool is_replica = std::ranges::find(replicas, node) != replicas.end();
        text += node_line(map, *node, is_replica ? master : nullptr) + "\n";
    }
    if (master == nullptr && takes_replicas_from_lines(call.client)) text += lines_of_replicas(map);
    // The only primary and its replicas serve SYNC as they do for any Redis replica.
    const ClusterNode* const self = picture.node(picture.self);
    const bool has_all_keys = picture.has_one_coordinator && self != nullptr && self->in_ring && !self->spare;
    call.client.listed_shards = has_all_keys ? nullptr : std::make_unique<ShardSet>(own_mapped_shards(map));
    call.reply.verbatim("txt", text);
}

/// A cluster client gets the map of a ring on which all nodes coordinate, so it ends a provisional one. If
/// that takes too long, or the command can't wait, it gets the present map.
template <void (*reply_map)(Call&, ClusterView&)>
void show_slot_map(Call& call, ClusterView& view) {
    constexpr int64_t kLongestWaitMs = 800;  // ioredis gives up after a second
    const bool is_operator = is_admin_tool(call.client) || call.client.user == kPeerUser;  // by TORC.ON
    if (is_operator || view.picture().coordinators != Coordinators::provisional) return reply_map(call, view);
    view.end_provisional(
        fmt::format("A client has read the slot map with CLUSTER {}", upper_case(call.args[1])));
    if (call.client.in_multi) return reply_map(call, view);
    call.client.block = {.kind = Block::Kind::slot_map,
                         .deadline_ms = call.now_ms + kLongestWaitMs,
                         .finish = [](Call& later, bool) { clustered<reply_map>(later); }};
}

}  // namespace

void cluster_info(Call& call, ClusterView& view) {
    const ClusterPicture picture = view.picture();
    const ClusterFigures figures = view.figures();
    InfoText out;
    write_cluster_state(ClusterMap(picture), reaches_quorum(picture, call.node.config().live), figures, out);
    write_cluster_figures(picture, figures, call.now_ms, out);
    call.reply.verbatim("txt", out.text());
}

void cluster_slots(Call& call, ClusterView& view) {
    show_slot_map<reply_slots>(call, view);
}

void cluster_shards(Call& call, ClusterView& view) {
    show_slot_map<reply_shards>(call, view);
}

void cluster_nodes(Call& call, ClusterView& view) {
    show_slot_map<reply_nodes>(call, view);
}

void cluster_replicas(Call& call, ClusterView& view) {
    const ClusterPicture picture = view.picture();
    const ClusterMap map(picture);
    const ClusterNode* const node = map.find(call.args[2]);
    if (node == nullptr) return call.reply.error(fmt::format("ERR Unknown node {}", call.args[2]));
    const auto replicas = map.replicas_of(node->id);
    call.reply.array(replicas.size());
    for (const ClusterNode* replica : replicas) call.reply.bulk(node_line(map, *replica, node));
}

void cluster_links(Call& call, ClusterView& view) {
    const std::vector<ClusterLink> links = view.links();
    call.reply.array(links.size());
    for (const ClusterLink& link : links) {
        std::string events;
        if (link.readable) events += 'r';
        if (link.writable) events += 'w';
        call.reply.map(6);
        reply_field(call.reply, "direction", link.outgoing ? "to" : "from");
        reply_field(call.reply, "node", node_name(link.node));
        reply_field(call.reply, "create-time", link.created_ms);
        reply_field(call.reply, "events", events);
        reply_field(call.reply, "send-buffer-allocated", link.send_buffer_allocated);
        reply_field(call.reply, "send-buffer-used", link.send_buffer_used);
    }
}

}  // namespace torc
