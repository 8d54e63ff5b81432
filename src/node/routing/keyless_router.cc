#include "node/routing/keyless_router.h"

#include <fmt/format.h>

#include <charconv>
#include <map>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "commands/cluster/cluster_scan.h"
#include "commands/cluster/torc_on.h"
#include "commands/command_table.h"
#include "commands/renamed_commands.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/dispatch/refusals.h"

namespace torc {
namespace {

/// A request for a read, which may be sent more than once.
ForwardedRequest read_request(Args words, ShardId shard, NodeId node) {
    ForwardedRequest request;
    request.commands.add(words);
    request.resendable = true;
    request.shard = shard;
    request.node = node;
    return request;
}

}  // namespace

Routed KeylessRouter::route_whole_keyspace(const RouteInput& in) {
    const Spread spread = in.spec().spread;
    if (spread == Spread::refused)
        return in.refuse(fmt::format("ERR {} is not allowed in cluster mode", upper_case(in.spec().name)));
    if (!in.is_from_client() || spread == Spread::this_node) return Routed::here;
    if (peers_.plans.ring().state().members.empty()) return in.refuse(kNotInACluster);
    if (has_tagged_cursor(in.spec())) return route_by_cursor(in);
    if (peers_.local.settings().scope_is_node() && in.client.state->user != kPeerUser) return Routed::here;
    if (spread == Spread::by_cursor) return route_by_cursor(in);
    return spread == Spread::to_nodes && !peers_.plans.is_alone() ? ask_all_owners(in) : Routed::here;
}

Routed KeylessRouter::route_by_cursor(const RouteInput& in) {
    const std::string_view cursor = in.args[1];
    unsigned slot = 0;
    if (has_tagged_cursor(in.spec())) {
        const auto named = slot_of_tagged_cursor(cursor);
        if (!named) return Routed::here;  // the command only returns the first cursor, or an error
        slot = *named;
    } else {
        std::from_chars(cursor.data(), cursor.data() + cursor.size(), slot);
    }
    const ShardId shard = shard_of(static_cast<SlotId>(slot % kSlots));
    const NodeId owner = shown_owner(peers_.plans.topology(), peers_.cluster, shard);
    if (owner == 0) return refuse_without_replica(in, shard);
    // The coordinator serves the step unless its copy may lack keys that the shown owner has.
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (has_linearizable_cells(peers_.plans.ring()) || !peers_.cluster.placement.is_plain() ||
        plan.best < 0 || !plan.replicas[static_cast<size_t>(plan.best)].settled) {
        if (owner == peers_.cluster.self) return Routed::here;
        return forwarder_.forward(in.client, read_request(in.args, shard, owner));
    }
    if (remote_coordinator_of(plan) == 0) return Routed::here;
    return forwarder_.forward(in.client, read_request(in.args, shard, 0));
}

/// This node assigns the shards. If each owner chose by its own view, a shard that is being handed over would
/// be covered twice or not at all.
Routed KeylessRouter::ask_all_owners(const RouteInput& in) {
    std::map<NodeId, ShardSet> owners;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const NodeId owner = shown_owner(peers_.plans.topology(), peers_.cluster, shard);
        if (owner == 0) return refuse_without_replica(in, shard);
        owners[owner].set(shard);
    }
    const auto gather = forwarder_.begin_gather(in.client, in.spec().gather);
    for (size_t i = 0; i < owners.size(); ++i) (void)gather->expect();
    size_t part = 0;
    for (const auto& [owner, shards] : owners) {
        const std::string shard_bytes = shard_set_bytes(shards);
        std::vector<std::string_view> words(in.args.begin(), in.args.end());
        if (owner == peers_.cluster.self || peers_.links.version_of(owner) >= kBusVersionForShards)
            words.insert(words.begin(), {kForShards, shard_bytes});
        ForwardedRequest request = read_request(words, 0, owner);
        forwarder_.bind_part(in.client, gather, part++, request);
        forwarder_.send(std::move(request));
    }
    return Routed::elsewhere;
}

Routed KeylessRouter::route_script(const RouteInput& in) {
    const ShardPlan& plan = peers_.plans.plan(0);
    const bool write = rules_.is_write(in);
    if (write && in.client.cluster.request.relayed && peers_.handover.holds_until_taken(in.client, 0))
        return Routed::wait;
    const bool stays = !in.is_from_client() && !(write && KeyRouter::must_relay(in.client, plan));
    if (stays || remote_coordinator_of(plan) == 0) {
        if (!in.client.replies->empty()) return in.wait_for_replies();
        return keys_.wait_for_catch_up(in, 0);
    }
    ForwardedRequest request;
    packer_.pack(request.commands, *in.client.state, in.spec(), in.args);
    request.write = write;
    return forwarder_.forward(in.client, std::move(request));
}

Routed KeylessRouter::route_to_named_node(const RouteInput& in) {
    if (!in.is_from_client()) return Routed::here;  // the command reports the error
    std::vector<std::string_view> words(in.args.begin(), in.args.end());
    const CommandSpec* const usual = CommandTable::instance().find(words[2]);
    if (const CommandSpec* const meant = renamed_.meaning(words[2], usual); meant != usual) {
        if (meant == nullptr) return in.refuse(unknown_command(in.args.subspan(2)));
        words[2] = meant->name;
    }
    const auto inner = parse_on(words);
    if (!inner) return in.refuse(inner.error());
    const Topology& topology = peers_.plans.topology();
    if (!topology.ring->is_member(inner->node) && topology.peer(inner->node) == nullptr &&
        inner->node != peers_.cluster.self)
        return in.refuse(fmt::format("ERR Unknown node {}", in.args[1]));
    if (const auto denied = rules_.check_permission(*in.client.state, *inner->command, inner->words))
        return in.refuse(*denied);
    return forwarder_.forward(in.client, read_request(inner->words, 0, inner->node));
}

}  // namespace torc
