#include "node/linearizable/origin/split_router.h"

#include <algorithm>
#include <map>
#include <utility>

#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "resp/number.h"

namespace torc {

Routed SplitRouter::route_by_keys(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    const auto words_per_key = static_cast<size_t>(spec.keys.front().step);
    if ((in.args.size() - 1) % words_per_key != 0) return Routed::here;  // the command reports the error
    const bool writes = may_change_data(spec);
    if (writes && !in.client.cluster.reads.empty()) return in.wait_for_replies();
    std::map<std::pair<SlotId, KeyLevel>, std::vector<size_t>> keys_by_part;  // the keys' indices, from 0
    for (size_t i = 1; i < in.args.size(); i += words_per_key)
        keys_by_part[{key_slot(in.args[i]), peers_.plans.ring().level_of(in.args[i])}].push_back(
            (i - 1) / words_per_key);
    std::vector<Part> parts;
    for (auto& [place, keys] : keys_by_part) {
        std::vector<std::string_view> words = {in.args[0]};
        for (const size_t key : keys)
            std::ranges::copy(in.args.subspan(1 + key * words_per_key, words_per_key),
                              std::back_inserter(words));
        Part& part = parts.emplace_back();
        part.request.shard = shard_of(place.first);
        if (place.second == KeyLevel::linearizable)
            part.group = leaders_.views().group_of(part.request.shard);
        part.request.commands.add(words);
        part.request.write = writes;
        part.request.resendable = !writes;
        part.places = std::move(keys);
    }
    return send(in, spec.gather, parts);
}

Routed SplitRouter::route_flush(const RouteInput& in) {
    const Args args = in.args;
    if (args.size() > 2 || (args.size() == 2 && !word_is(args[1], "sync") && !word_is(args[1], "async")))
        return Routed::here;  // the command reports the error, and changes nothing
    if (!in.client.replies->empty()) return in.wait_for_replies();
    std::vector<Part> parts;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        std::string which = std::to_string(shard);
        if ((in.spec().flags & kOtherDb) != 0) which += kAllDatabases;
        const auto add_part = [&](std::optional<GroupId> group) {
            ForwardedRequest& request = parts.emplace_back(group).request;
            request.commands.add({kFlushShardCommand.name, which});
            request.write = request.resendable = true;
            request.shard = shard;
        };
        add_part(leaders_.views().group_of(shard));
        if (!peers_.plans.ring().state().linearizable.covers_all()) add_part(std::nullopt);
    }
    return send(in, in.spec().gather, parts);
}

Routed SplitRouter::route_wait(const RouteInput& in) {
    if (!in.client.replies->empty()) return in.wait_for_replies();
    const std::optional<int64_t> timeout_ms = parse_integer(in.args.back());
    if (!timeout_ms || *timeout_ms < 0 || *timeout_ms > kForeverMs) return Routed::here;
    const ClusterClient& state = in.client.cluster;
    std::vector<Part> parts;
    for (const GroupId group : state.linearizable->wrote_in) {
        // The groups may have changed since the write.
        const GroupId present = leaders_.views().group_of(group == kGroupOfAllShards ? 0 : group);
        parts.emplace_back(present).request.commands.add(in.args);
    }
    if (state.linearizable->wrote_leaderless_keys) {
        std::vector<NodeId> nodes = state.wrote_at;
        if (state.writes != nullptr) nodes.push_back(peers_.cluster.self);
        for (const NodeId node : nodes) {
            ForwardedRequest& request = parts.emplace_back().request;
            request.commands.add(in.args);
            request.deadline_ms =
                peers_.clock.now_ms() +
                (*timeout_ms == 0 ? kForeverMs : *timeout_ms + peers_.clock.request_timeout_ms());
            request.node = node;
            request.writes = state.writes;
        }
    }
    return send(in, GatherKind::least, parts);
}

/// Sends nothing until all groups can take their parts.
Routed SplitRouter::send(const RouteInput& in, GatherKind kind, std::vector<Part>& parts) {
    std::vector<CommandStream*> streams;
    for (const Part& part : parts) {
        const auto stream = part.group ? to_leader_.stream_for_part(in, *part.group) : nullptr;
        if (!stream) return stream.error();
        if (part.request.commands.bytes().size() > kMaxLeaderMessageBytes)
            return in.refuse(kTooLargeForLeader);
        streams.push_back(*stream);
    }
    const bool writes = parts.front().request.write;
    const bool is_wait = in.spec().spread == Spread::wait;
    const auto gather = forwarder_.begin_gather(in.client, kind);
    if (writes) {
        gather->note_writes();
        note_writes(in.client, parts);
    }
    for (Part& part : parts) (void)gather->expect(std::move(part.places));
    for (size_t i = 0; i < parts.size(); ++i) {
        if (streams[i] == nullptr) {
            forwarder_.send_part(in.client, gather, i, std::move(parts[i].request));
            continue;
        }
        using Kind = CommandStream::Kind;
        CommandOptions options = LeaderRouter::options_of(in.client, writes);
        if (is_wait) options.awaited_entry = leaders_.committed(streams[i]->group());
        (void)streams[i]->stage(is_wait  ? Kind::replica_wait
                                : writes ? Kind::write
                                         : Kind::read,
                                options, parts[i].request.commands);
        streams[i]->send([gather, i](std::string_view reply) { gather->part(i, reply); });
    }
    return Routed::elsewhere;
}

void SplitRouter::note_writes(ClientCore& client, std::vector<Part>& parts) {
    LinearizableClient& state = *client.cluster.linearizable;
    state.wrote_in.clear();
    state.wrote_leaderless_keys = false;
    client.cluster.writes = nullptr;
    client.cluster.wrote_at.clear();
    for (Part& part : parts) {
        state.wrote_leaderless_keys |= !part.group;
        if (!part.group)
            slots_.note_where_written(client.cluster, part.request);
        else if (std::ranges::count(state.wrote_in, *part.group) == 0)
            state.wrote_in.push_back(*part.group);
    }
}

}  // namespace torc
