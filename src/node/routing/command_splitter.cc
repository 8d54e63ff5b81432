#include "node/routing/command_splitter.h"

#include <algorithm>
#include <map>

#include "cluster/wire/slots.h"
#include "commands/script/script_words.h"
#include "keyspace/cells/flush_mark.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/command_databases.h"
#include "node/routing/flush_part.h"
#include "resp/number.h"

namespace torc {
namespace {

/// How many shards a flush clears at a time. A node runs all the parts that have reached it before it turns
/// to its clients again. The sizes of this node's shards stand for those of all.
size_t flush_window(const PeerLayer& peers) {
    constexpr size_t kKeysInFlight = 4096, kWindowOfSpare = 16;
    const size_t owned = peers.plans.ring().owned(peers.cluster.self).count();
    if (owned == 0) return kWindowOfSpare;
    return std::max<size_t>(kKeysInFlight * owned / (peers.local.store().db_size(0) + 1), 1);
}

CommandPart flush_part(const CommandSpec& flush, ShardId shard, bool is_linearizable, NodeId self) {
    CommandPart part{is_linearizable};
    part.request.write = true;
    part.request.shard = shard;
    if (is_linearizable) {
        // An executor routes the part when its turn comes: the leader may have changed, or the client left.
        part.request.commands.add({kForShards, shard_set_bytes(ShardSet().set(shard)), flush.name});
        part.request.node = self;
    } else {
        part.request.commands.add({kFlushShardCommand.name, flushed_shard_word(flush, shard)});
    }
    return part;
}

bool flushes_all_databases(const CommandSpec& flush) {
    return (flush.flags & kOtherDb) != 0;
}

FlushMark mark_of_flush(const RouteInput& in) {
    return flushes_all_databases(in.spec()) ? FlushMark{} : FlushMark{selected_db(*in.client.state)};
}

bool goes_by_stream(const CommandPart& part) {
    return part.is_linearizable && part.request.node == 0;
}

}  // namespace

struct CommandSplitter::Flush {
    LinearizableKeys linearizable;  // when it began
    std::vector<CommandPart> parts;
    size_t sent = 0;
};

std::string flushed_shard_word(const CommandSpec& flush, ShardId shard) {
    std::string word = std::to_string(shard);
    if (flushes_all_databases(flush)) word += kAllDatabases;
    return word;
}

/// The keys with equal names make one part.
struct CommandSplitter::PartName {
    NodeId node = 0;
    SlotId slot = 0;  // 0 if there is a node
    bool is_linearizable = false;
    friend auto operator<=>(const PartName&, const PartName&) = default;
};

/// For the words of a read. This node may serve it without being the coordinator.
bool CommandSplitter::coordinates_all(Args words) const {
    return std::ranges::all_of(words.subspan(1), [this](std::string_view key) {
        return remote_coordinator_of(peers_.plans.plan(shard_of(peers_.plans.ring().slot_of(key)))) == 0;
    });
}

template <class NameOf>
Routed CommandSplitter::split(const RouteInput& in, PartSender* leaders, NameOf name_of) {
    const CommandSpec& spec = in.spec();
    const auto words_per_key = static_cast<size_t>(spec.keys.front().step);
    if ((in.args.size() - 1) % words_per_key != 0) return Routed::here;  // the command reports the error
    const bool writes = may_change_data(spec);
    if (writes && !in.client.cluster.reads.empty()) return in.wait_for_replies();
    std::map<PartName, std::vector<size_t>> keys_by_part;  // the keys' indices, from 0
    for (size_t i = 1; i < in.args.size(); i += words_per_key)
        keys_by_part[name_of(in.args[i])].push_back((i - 1) / words_per_key);
    std::vector<CommandPart> parts;
    parts.reserve(keys_by_part.size());
    for (auto& [name, keys] : keys_by_part) {
        std::vector<std::string_view> words = {in.args[0]};
        for (const size_t key : keys)
            std::ranges::copy(in.args.subspan(1 + key * words_per_key, words_per_key),
                              std::back_inserter(words));
        CommandPart& part = parts.emplace_back(name.is_linearizable);
        part.request.commands.add(words);
        for (size_t i = 1; i < words.size(); i += words_per_key) part.request.keys.add(words[i]);
        part.request.write = writes;
        part.request.resendable = !writes;
        part.request.shard = shard_of(peers_.plans.ring().slot_of(words[1]));
        // A part for a peer follows its first key's coordinator, so that it survives a failover.
        if (name.node == peers_.cluster.self) part.request.node = name.node;
        part.request.is_on_path = in.is_from_client() && leaders == nullptr &&
                                  (name.node != peers_.cluster.self || coordinates_all(words));
        part.places = std::move(keys);
    }
    return send(in, spec.gather, parts, leaders);
}

Routed CommandSplitter::route_by_keys(const RouteInput& in, PartSender* leaders) {
    return split(in, leaders, [&](std::string_view key) {
        const bool is_linearizable =
            leaders != nullptr && peers_.plans.ring().level_of(key) == KeyLevel::linearizable;
        return PartName{0, peers_.plans.ring().slot_of(key), is_linearizable};
    });
}

Routed CommandSplitter::route_by_nodes(const RouteInput& in, const NodeOfSlot& node_of) {
    return split(in, nullptr, [&](std::string_view key) {
        const SlotId slot = peers_.plans.ring().slot_of(key);
        const NodeId node = node_of(slot);
        return node != 0 ? PartName{node} : PartName{0, slot};
    });
}

Routed CommandSplitter::route_flush(const RouteInput& in, PartSender* leaders) {
    constexpr size_t kMaxExecutors = 64;
    const RingState& ring = peers_.plans.ring().state();
    if (ring.members.empty()) return in.refuse(kNotInACluster);
    const Args args = in.args;
    if (args.size() > 2 || (args.size() == 2 && !is_flush_mode(args[1])))
        return Routed::here;  // the command reports the error, and changes nothing
    if (!in.client.replies->empty()) return in.wait_for_replies();
    const auto flush = std::make_shared<Flush>();
    flush->linearizable = ring.linearizable;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        if (peers_.plans.plan(shard).usable_owners() == 0) return refuse_without_replica(in, shard);
        if (leaders != nullptr)
            flush->parts.push_back(flush_part(in.spec(), shard, true, peers_.cluster.self));
        if (!ring.linearizable.covers_all())
            flush->parts.push_back(flush_part(in.spec(), shard, false, peers_.cluster.self));
    }
    const Routed routed = bind(in, in.spec().gather, flush->parts, leaders);
    if (routed != Routed::elsewhere) return routed;
    // Frames carry their sender's LSN, so every replica logs the deletions with higher LSNs than the mark.
    log_flush_mark(peers_.local.store(), mark_of_flush(in), peers_.local.wall_ms());
    const size_t window =
        std::min(flush_window(peers_), leaders != nullptr ? kMaxExecutors : size_t{kShards});
    while (flush->sent < window) send_next(flush);
    return routed;
}

/// A part's timeout begins when it is sent.
void CommandSplitter::send_next(const std::shared_ptr<Flush>& flush) {
    const bool is_linearizable = flush->parts[flush->sent].is_linearizable;
    ForwardedRequest request = std::move(flush->parts[flush->sent++].request);
    request.done = [this, flush, done = std::move(request.done)](std::string_view reply) {
        if (peers_.plans.ring().state().linearizable != flush->linearizable || reply.starts_with("-TRYAGAIN"))
            reply = "-INDOUBT the flush may have missed keys whose level or leader changed meanwhile\r\n";
        done(reply);
        while (reply.starts_with('-') && flush->sent < flush->parts.size())
            flush->parts[flush->sent++].request.done(reply);
        if (flush->sent < flush->parts.size()) send_next(flush);
    };
    is_linearizable ? forwarder_.send(std::move(request))
                    : send_flush_part(peers_, forwarder_, std::move(request));
}

Routed CommandSplitter::route_wait(const RouteInput& in) {
    if (in.is_from_client() && !in.client.cluster.wrote_at.empty()) return route_wait(in, {}, true, nullptr);
    return in.client.replies->empty() ? Routed::here : in.wait_for_replies();
}

Routed CommandSplitter::route_wait(const RouteInput& in, std::span<const ShardId> shards, bool has_leaderless,
                                   PartSender* leaders) {
    const std::optional<int64_t> timeout_ms = parse_integer(in.args.back());
    if (!timeout_ms || *timeout_ms < 0 || *timeout_ms > kForeverMs)
        return Routed::here;  // the command reports the error
    // CLIENT UNBLOCK ends one command, so only one WAIT is in flight.
    if (in.client.state->block_status.is_blocked() && !in.client.replies->empty())
        return in.wait_for_replies();
    const ClusterClient& state = in.client.cluster;
    std::vector<CommandPart> parts;
    parts.reserve(shards.size() + state.wrote_at.size() + 1);
    for (const ShardId shard : shards) parts.emplace_back(true).request.shard = shard;
    if (has_leaderless) {
        for (const NodeId node : state.wrote_at) parts.emplace_back().request.node = node;
        if (state.writes != nullptr) parts.emplace_back().request.node = peers_.cluster.self;
    }
    const int64_t wait_ms = *timeout_ms == 0 ? kForeverMs : *timeout_ms + peers_.clock.request_timeout_ms();
    for (CommandPart& part : parts) {
        part.request.commands.add(in.args);
        part.request.deadline_ms = peers_.clock.now_ms() + wait_ms;
        part.request.writes = state.writes;
    }
    if (leaders == nullptr && parts.size() == 1)
        return forwarder_.forward(in.client, std::move(parts.front().request));
    return send(in, GatherKind::least, parts, leaders);  // a write is only as safe as its least safe part
}

/// Makes the parts' replies the client's. Returns Routed::elsewhere if the parts must be sent now.
Routed CommandSplitter::bind(const RouteInput& in, GatherKind kind, std::span<CommandPart> parts,
                             PartSender* leaders) {
    if (leaders != nullptr)
        if (const Routed admitted = leaders->admit_parts(in, parts); admitted != Routed::here)
            return admitted;
    const auto gather = forwarder_.begin_gather(in.client, kind);
    if (may_change_data(in.spec())) gather->note_writes();
    const bool notes_writes =
        may_change_data(in.spec()) && (leaders != nullptr || in.spec().spread != Spread::flush);
    if (notes_writes) in.client.cluster.forget_writes();
    for (CommandPart& part : parts) {
        if (notes_writes && !part.is_linearizable) forwarder_.note_write(in.client.cluster, part.request);
        const size_t number = gather->expect(std::move(part.places));
        if (goes_by_stream(part))
            part.request.done = [gather, number](std::string_view reply) { gather->part(number, reply); };
        else
            forwarder_.bind_part(in.client, gather, number, part.request);
    }
    return Routed::elsewhere;
}

Routed CommandSplitter::send(const RouteInput& in, GatherKind kind, std::span<CommandPart> parts,
                             PartSender* leaders) {
    const Routed routed = bind(in, kind, parts, leaders);
    if (routed != Routed::elsewhere) return routed;
    for (CommandPart& part : parts) {
        if (leaders != nullptr && goes_by_stream(part))
            leaders->send_part(in, std::move(part.request));
        else
            forwarder_.send(std::move(part.request));
    }
    return routed;
}

}  // namespace torc
