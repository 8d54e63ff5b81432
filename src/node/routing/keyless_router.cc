#include "node/routing/keyless_router.h"

#include <fmt/format.h>

#include <algorithm>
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

/// The local copy has at most some hints of such a shard, and can't stand in for it.
Routed refuse_without_replica(const RouteInput& in, ShardId shard) {
    return in.refuse(fmt::format("NOREPLICAS no replica of slots {}-{} is up", shard * kSlotsPerShard,
                                 (shard + 1) * kSlotsPerShard - 1));
}

/// How many shards a flush clears at a time. A node runs all the parts that have reached it before it turns
/// to its clients again. The sizes of this node's shards stand for those of all.
size_t flush_window(const PeerLayer& peers) {
    constexpr size_t kKeysInFlight = 4096, kWindowOfSpare = 16;
    const size_t owned = peers.plans.ring().owned(peers.cluster.self).count();
    if (owned == 0) return kWindowOfSpare;
    return std::max<size_t>(kKeysInFlight * owned / (peers.local.store().db_size(0) + 1), 1);
}

}  // namespace

Routed KeylessRouter::route_whole_keyspace(const RouteInput& in) {
    const Spread spread = in.spec().spread;
    if (spread == Spread::refused)
        return in.refuse(fmt::format("ERR {} is not allowed in cluster mode", upper_case(in.spec().name)));
    if (!in.is_from_client() || spread == Spread::this_node) return Routed::here;
    if (peers_.plans.ring().state().members.empty()) return in.refuse(kNotInACluster);
    if (spread == Spread::flush) return flush_all_shards(in);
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
    if (has_linearizable_cells(peers_.plans.ring())) {
        if (owner == peers_.cluster.self) return Routed::here;
        return forwarder_.forward(in.client, read_request(in.args, shard, owner));
    }
    if (remote_coordinator_of(peers_.plans.plan(shard)) == 0) return Routed::here;
    return forwarder_.forward(in.client, read_request(in.args, shard, 0));
}

Routed KeylessRouter::flush_all_shards(const RouteInput& in) {
    const Args args = in.args;
    if (args.size() > 2 || (args.size() == 2 && !word_is(args[1], "sync") && !word_is(args[1], "async")))
        return Routed::here;  // the command reports the error, and changes nothing
    if (!in.client.cluster.reads.empty()) return in.wait_for_replies();
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (peers_.plans.plan(shard).usable_owners() == 0) return refuse_without_replica(in, shard);
    std::deque<ForwardedRequest> parts;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ForwardedRequest& part = parts.emplace_back();
        std::string which = std::to_string(shard);
        if ((in.spec().flags & kOtherDb) != 0) which += kAllDatabases;
        part.commands.add({"flushshard", which});
        part.write = part.resendable = true;
        part.shard = static_cast<ShardId>(shard);
    }
    forwarder_.send_parts(in.client, forwarder_.begin_gather(in.client, in.spec().gather), std::move(parts),
                          flush_window(peers_));
    return Routed::elsewhere;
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
        forwarder_.send_part(in.client, gather, part++, read_request(words, 0, owner));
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
        return keys_.waits_for_catch_up(in, 0) ? Routed::wait : Routed::here;
    }
    ForwardedRequest request;
    packer_.pack(request.commands, *in.client.state, in.spec(), in.args);
    request.write = write;
    return forwarder_.forward(in.client, std::move(request));
}

Routed KeylessRouter::route_wait(const RouteInput& in) {
    const ClusterClient& state = in.client.cluster;
    if (!in.is_from_client() || state.wrote_at.empty())
        return in.client.replies->empty() ? Routed::here : in.wait_for_replies();
    const std::string_view text = in.args.back();
    int64_t timeout_ms = 0;
    const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), timeout_ms);
    if (failed != std::errc() || end != text.data() + text.size() || timeout_ms < 0 ||
        timeout_ms > kForeverMs)
        return Routed::here;  // the command reports the error
    const auto request_for = [&](NodeId node) {
        ForwardedRequest request;
        request.commands.add(in.args);
        request.deadline_ms = peers_.clock.now_ms() +
                              (timeout_ms == 0 ? kForeverMs : timeout_ms + peers_.clock.request_timeout_ms());
        request.node = node;
        request.writes = state.writes;
        return request;
    };
    std::vector<NodeId> nodes = state.wrote_at;
    if (state.writes != nullptr) nodes.push_back(peers_.cluster.self);
    if (nodes.size() == 1) return forwarder_.forward(in.client, request_for(nodes.front()));
    // The last write was split, and is only as safe as its least safe part.
    const auto gather = forwarder_.begin_gather(in.client, GatherKind::least);
    for (size_t i = 0; i < nodes.size(); ++i) (void)gather->expect();
    for (size_t i = 0; i < nodes.size(); ++i)
        forwarder_.send_part(in.client, gather, i, request_for(nodes[i]));
    return Routed::elsewhere;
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
