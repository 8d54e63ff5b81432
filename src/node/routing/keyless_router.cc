#include "node/routing/keyless_router.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "commands/cluster/cluster_scan.h"
#include "commands/cluster/port_view.h"
#include "commands/cluster/torc_on.h"
#include "commands/command_table.h"
#include "commands/keys/scan_options.h"
#include "commands/renamed_commands.h"
#include "commands/server/info_keyspace.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/command_databases.h"
#include "node/local/dispatch/refusals.h"
#include "node/routing/walk_admission.h"
#include "resp/number.h"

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

/// The command itself reports a COUNT that is no positive number.
int64_t count_of_scan(Args args) {
    int64_t count = ScanOptions().count;
    for (size_t i = 2; i + 1 < args.size(); i += 2)
        if (word_is(args[i], "count")) count = parse_integer(args[i + 1]).value_or(0);
    return count;
}

std::optional<ScanCursor> cursor_of_scan(const RouteInput& in) {
    return has_tagged_cursor(in.spec())
               ? parse_tagged_cursor(in.args[1])
               : ScanCursor::decode(std::strtoull(std::string(in.args[1]).c_str(), nullptr, 10));
}

/// The shards of a walk for which its sender, or this node's own router, has chosen this node.
ShardSet assigned_shards(const RouteInput& in) {
    if (const auto& shards = in.client.cluster.request.walked_shards) return *shards;
    const auto cursor = in.spec().spread == Spread::by_cursor ? cursor_of_scan(in) : std::nullopt;
    return cursor ? ShardSet().set(shard_of(cursor->slot)) : ShardSet();
}

}  // namespace

/// One node's part of KEYS, DBSIZE or RANDOMKEY.
struct KeylessRouter::Share {
    std::shared_ptr<Gather> whole;
    ForwardedRequest request;
    ShardSet shards;
    int retries_left = 0;
};

Routed KeylessRouter::route_whole_keyspace(const RouteInput& in) {
    const Spread spread = in.spec().spread;
    if (spread == Spread::ring_step) {
        if (!in.is_from_client())
            return in.refuse(fmt::format("ERR {} can't be forwarded", upper_case(in.spec().name)));
        return in.client.replies->empty() ? Routed::here : in.wait_for_replies();
    }
    if (spread == Spread::this_node) return Routed::here;
    const Routed routed = route_walk(in);
    if (routed != Routed::here || !needs_whole_copies(peers_, in.client, in.spec())) return routed;
    const bool is_own_share = in.is_from_client() && walks_own_share(peers_, in);
    return keys_.catch_up_for_walk(in, is_own_share ? ShardSet() : assigned_shards(in));
}

Routed KeylessRouter::route_walk(const RouteInput& in) {
    const Spread spread = in.spec().spread;
    if (!in.is_from_client()) return admit_forwarded_walk(peers_, in, assigned_shards(in));
    if (peers_.plans.ring().state().members.empty()) return in.refuse(kNotInACluster);
    if (walks_own_share(peers_, in)) return Routed::here;
    if (spread == Spread::by_cursor) return route_by_cursor(in);
    return spread == Spread::to_nodes && !peers_.plans.is_alone() ? ask_all_owners(in) : Routed::here;
}

Routed KeylessRouter::route_by_cursor(const RouteInput& in) {
    const std::optional<ScanCursor> cursor = cursor_of_scan(in);
    if (!cursor) return Routed::here;  // the command only returns the first cursor, or an error
    const ShardId shard = shard_of(cursor->slot);
    NodeId node = shown_owner(peers_.plans.topology(), peers_.cluster, shard);
    if (node == 0) return refuse_without_replica(in, shard);
    // The coordinator serves the step unless its copy may lack keys that the shown owner has.
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (!has_linearizable_cells(peers_.plans.ring()) && peers_.cluster.placement.is_plain() &&
        plan.best >= 0 && plan.replicas[static_cast<size_t>(plan.best)].settled)
        node = remote_coordinator_of(plan) == 0 ? peers_.cluster.self : 0;
    // A cursor within a slot shows that the keys lie close together.
    const bool looks_ahead = in.spec().gather == GatherKind::pages && cursor->position == 0;
    return scan_from(in, shard, node, looks_ahead ? end_of_scan(in, shard) : shard + 1U);
}

/// Sends the call to `node`, or to the shard's coordinator if that is 0. It stops at the first shard of
/// another node, so the owners of the shards from there to `end_shard` are asked at the same time.
Routed KeylessRouter::scan_from(const RouteInput& in, ShardId shard, NodeId node, unsigned end_shard) {
    const auto owner_of = [this](size_t each) {
        return shown_owner(peers_.plans.topology(), peers_.cluster, static_cast<ShardId>(each));
    };
    const NodeId first_owner = owner_of(shard);
    size_t first = shard + 1U;
    while (first < end_shard && owner_of(first) == first_owner) ++first;
    Shares shares;
    size_t end = first;
    for (; end < end_shard; ++end) {
        const NodeId owner = owner_of(end);
        if (!shares.contains(owner) && !takes_shards(owner)) break;
        shares[owner].set(end);
    }
    if (shares.empty() && node == peers_.cluster.self) return Routed::here;
    if (shares.empty()) return forwarder_.forward(in.client, read_request(in.args, shard, node));
    std::vector<ForwardedRequest> parts = requests_for(shares, in.args);
    parts.insert(parts.begin(), read_request(in.args, shard, node));
    return gather(in, std::move(parts), {first * kSlotsPerShard, end * kSlotsPerShard});
}

/// Returns the end of the shards from `first` on that hold about COUNT keys. The mean of this node's shards
/// stands for each shard that it lacks.
unsigned KeylessRouter::end_of_scan(const RouteInput& in, ShardId first) const {
    const ShardSet& owned = peers_.plans.ring().owned(peers_.cluster.self);
    const DbId db = peers_.local.run().databases.stored(selected_db(*in.client.state));
    const auto keys_in = [&](unsigned shard) {
        return static_cast<double>(peers_.cluster.cells[shard].by_db.keys(db));
    };
    double mean = 0;
    if (const size_t shards = owned.count(); shards != kShards)
        for_each_shard(owned, [&](ShardId shard) { mean += keys_in(shard) / static_cast<double>(shards); });
    auto left = static_cast<double>(count_of_scan(in.args));
    unsigned end = first;
    for (; end < kShards && left > 0; ++end) left -= owned[end] ? keys_in(end) : mean;
    return end;
}

/// Groups the shards by the node that answers for them. Node 0 gets those that have no usable replica.
KeylessRouter::Shares KeylessRouter::shares_of(const ShardSet& shards) const {
    Shares shares;
    for_each_shard(shards, [&](ShardId shard) {
        shares[shown_owner(peers_.plans.topology(), peers_.cluster, shard)].set(shard);
    });
    return shares;
}

/// True if the owner is alive, and understands the prefix kForShards.
bool KeylessRouter::takes_shards(NodeId owner) const {
    if (owner == peers_.cluster.self) return true;
    const Peer* const peer = peers_.plans.topology().peer(owner);
    return peer != nullptr && peer->liveness == Liveness::alive &&
           peers_.links.version_of(owner) >= bus_since::kForShards;
}

/// This node assigns the shards. If each owner chose by its own view, a shard that is being handed over would
/// be covered twice or not at all. Forwarder removes the prefix for an older release.
std::vector<ForwardedRequest> KeylessRouter::requests_for(const Shares& shares, Args words) {
    std::vector<ForwardedRequest> requests;
    for (const auto& [owner, shards] : shares) {
        const std::string shard_bytes = shard_set_bytes(shards);
        std::vector<std::string_view> prefixed(words.begin(), words.end());
        prefixed.insert(prefixed.begin(), {kForShards, shard_bytes});
        requests.push_back(read_request(prefixed, 0, owner));
    }
    return requests;
}

/// `places` are those of the first part.
Routed KeylessRouter::gather(const RouteInput& in, std::vector<ForwardedRequest> parts,
                             std::vector<size_t> places) {
    const auto whole = forwarder_.begin_gather(in.client, in.spec().gather);
    whole->use_slots_of(peers_.plans.ring().state().colocation);
    for (ForwardedRequest& part : parts)
        forwarder_.bind_part(in.client, whole, whole->expect(std::exchange(places, {})), part);
    for (ForwardedRequest& part : parts) forwarder_.send(std::move(part));
    return Routed::elsewhere;
}

Routed KeylessRouter::ask_all_owners(const RouteInput& in) {
    Shares shares;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const NodeId owner = shown_owner(peers_.plans.topology(), peers_.cluster, shard);
        if (owner == 0) return refuse_without_replica(in, shard);
        shares[owner].set(shard);
    }
    constexpr int kRetries = 2;  // a suspect keeps its shards until it is declared down
    const auto whole = forwarder_.begin_gather(in.client, in.spec().gather);
    std::vector<ForwardedRequest> parts = requests_for(shares, in.args);
    for (ForwardedRequest& part : parts) forwarder_.bind_part(in.client, whole, whole->expect(), part);
    for (ForwardedRequest& part : parts) {
        const ShardSet& shards = shares[part.node];
        send_share({whole, std::move(part), shards, kRetries});
    }
    return Routed::elsewhere;
}

Routed KeylessRouter::hold(const RouteInput& in) {
    return forwarder_.hold(in.client, read_request(in.args, 0, peers_.cluster.self));
}

void KeylessRouter::send_share(Share sent) {
    ForwardedRequest attempt = read_request(sent.request.commands.views().front(), 0, sent.request.node);
    attempt.copy_client_fields(sent.request);
    attempt.done = [this, share = std::make_shared<Share>(std::move(sent))](std::string_view reply) {
        if (!reply.starts_with("-NOREPLICAS") || !reassign(*share)) share->request.done(reply);
    };
    forwarder_.send(std::move(attempt));
}

/// Asks again for the shards of a node that hasn't answered, from the nodes that have them now. Returns false
/// if those can't take its place, as when they may lack keys with a reduced replication factor.
bool KeylessRouter::reassign(Share& failed) {
    ClientCore* const client = failed.request.client();
    if (client == nullptr || failed.retries_left == 0 || !peers_.cluster.placement.is_plain()) return false;
    Shares shares = shares_of(failed.shards);
    for (const auto& [owner, shards] : shares)
        if (!takes_shards(owner) && (owner != failed.request.node || shares.size() > 1)) return false;
    const std::vector<std::string_view> words = failed.request.commands.views().front();
    std::vector<Share> next;
    for (ForwardedRequest& part : requests_for(shares, Args(words).subspan(2))) {
        if (next.empty())  // the first takes the place of the failed part
            part.done = std::move(failed.request.done);
        else
            forwarder_.bind_part(*client, failed.whole, failed.whole->expect(), part);
        part.copy_client_fields(failed.request);  // the client may have changed its database since
        const ShardSet& shards = shares[part.node];
        next.push_back({failed.whole, std::move(part), shards, failed.retries_left - 1});
    }
    for (Share& share : next) send_share(std::move(share));
    return true;
}

Routed KeylessRouter::route_key_counts(const RouteInput& in) {
    constexpr int64_t kTimeoutMs = 500;  // health checks send INFO, and must not wait long for another node
    if (!in.client.replies->empty()) return in.wait_for_replies();
    const NodeId self = peers_.cluster.self;
    if (!in.is_from_client() || view_of_client(*in.client.state) != PortView::standalone ||
        !peers_.cluster.gathered() || peers_.plans.ring().owned(self).all() ||
        !info_shows_keyspace(in.args.subspan(1)))
        return Routed::here;
    const Shares shares = shares_of(~ShardSet());
    if (!std::ranges::all_of(shares, [this](const auto& share) { return takes_shards(share.first); }))
        return Routed::here;
    const std::string_view words[] = {in.spec().name, "keyspace", kInfoOfShare};
    std::vector<ForwardedRequest> parts = requests_for(shares, words);
    for (ForwardedRequest& part : parts) {
        part.deadline_ms = peers_.clock.now_ms() + kTimeoutMs;
        part.has_firm_deadline = true;
    }
    parts.insert(parts.begin(), read_request(in.args, 0, self));
    return gather(in, std::move(parts));
}

Routed KeylessRouter::route_script(const RouteInput& in) {
    const ShardPlan& plan = peers_.plans.plan(0);
    const bool write = rules_.is_write(in);
    if (write && keys_.holds_during_handover(in, 0, true)) return Routed::wait;
    const bool stays = !in.is_from_client() && !(write && keys_.must_relay(in.client, plan, 0));
    if (stays || remote_coordinator_of(plan) == 0) {
        if (!in.client.replies->empty()) return in.wait_for_replies();
        return keys_.route_unnamed_keys(in);
    }
    ForwardedRequest request;
    packer_.pack(request.commands, in.client, in.spec(), in.args);
    request.write = write;
    request.keys.add_any();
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
