#include "node/linearizable/origin/leader_router.h"

#include <utility>

#include "commands/transactions.h"
#include "keyspace/cells/internal_commands.h"
#include "node/linearizable/leader/leader_session.h"
#include "node/local/clients/key_waits.h"
#include "node/local/dispatch/late_commands.h"

namespace torc {
namespace {

CommandStream::Kind read_or_write_kind(bool writes) {
    return writes ? CommandStream::Kind::write : CommandStream::Kind::read;
}

void note_write_in(ClientCore& client, GroupId group) {
    LinearizableClient& state = *client.cluster.linearizable;
    state.wrote_in.assign(1, group);
    state.wrote_leaderless_keys = false;
}

CommandOptions command_options_of(const ClientCore& client, bool writes) {
    return {.db = selected_db(*client.state), .is_resp3 = client.reply.protocol() == 3, .writes = writes};
}

}  // namespace

std::expected<LeaderRouter::Way, Routed> LeaderRouter::find_way(const RouteInput& in, GroupId group,
                                                                bool writes, bool may_run_directly) {
    LeaderDirectory& leaders = parts_.leaders;
    const std::optional<LeaderPath> path = leaders.path(group);
    const bool runs_directly = may_run_directly && path && path->link == kLoopbackLink;
    if (!path || !leaders.has_majority(group) || (runs_directly && writes && leaders.is_congested(group)))
        return std::unexpected(wait_for_leader(in, group));
    CommandStream& stream = parts_.streams.stream_of(in.client, group);
    if (!stream.admits(*path, runs_directly, writes)) return std::unexpected(in.wait_for_replies());
    return Way{stream, path->term, runs_directly};
}

bool LeaderRouter::is_unreachable(GroupId group) {
    return !parts_.leaders.has_majority(group) ||
           (!parts_.leaders.path(group) && leaderless_ms_[group] >= kLeaderTimeoutMs);
}

/// The command hasn't been sent anywhere, so its error can say that it was not applied.
Routed LeaderRouter::wait_for_leader(const RouteInput& in, GroupId group) {
    PeerLayer& peers = parts_.peers;
    const auto is_over = [this, group, epoch = peers.plans.ring().epoch()] {
        if (epoch != parts_.peers.plans.ring().epoch() || is_unreachable(group)) return true;
        const std::optional<LeaderPath> path = parts_.leaders.path(group);
        return path && (path->link != kLoopbackLink || !parts_.leaders.is_congested(group));
    };
    const int64_t timeout_ms = kLeaderTimeoutMs - peers.paused.waited_ms(in.client, PauseReason::ring);
    if (!is_unreachable(group) && peers.paused.pause(in.client, PauseReason::leader, is_over, timeout_ms))
        return Routed::wait;
    ClusterCounters::add(peers.cluster.counters.no_replicas);
    return in.refuse(kNoMajority);
}

void LeaderRouter::time_elections(int64_t elapsed_ms) {
    // A new ring, or a majority that comes back, begins with an election.
    const uint64_t epoch = parts_.peers.plans.ring().epoch();
    if (std::exchange(epoch_, epoch) != epoch) leaderless_ms_.clear();
    std::erase_if(leaderless_ms_, [this](const auto& entry) {
        return parts_.leaders.path(entry.first) || !parts_.leaders.has_majority(entry.first);
    });
    for (auto& [group, ms] : leaderless_ms_) ms += elapsed_ms;
}

Routed LeaderRouter::admit_parts(const RouteInput& in, std::span<const CommandPart> parts) {
    for (const CommandPart& part : parts) {
        if (!part.is_linearizable) continue;
        if (const auto way = find_way(in, group_of(part.request.shard), false, false); !way)
            return way.error();
        if (part.request.commands.bytes().size() > parts_.peers.links.size_limits().message_bytes())
            return in.refuse(kTooLargeForLeader);
    }
    if (!may_change_data(in.spec())) return Routed::here;
    LinearizableClient& state = *in.client.cluster.linearizable;
    state.wrote_in.clear();
    state.wrote_leaderless_keys = !std::ranges::all_of(parts, &CommandPart::is_linearizable);
    for (const CommandPart& part : parts) {
        const GroupId group = group_of(part.request.shard);
        if (part.is_linearizable && std::ranges::count(state.wrote_in, group) == 0)
            state.wrote_in.push_back(group);
    }
    return Routed::here;
}

void LeaderRouter::send_part(const RouteInput& in, ForwardedRequest request) {
    CommandStream& stream = parts_.streams.stream_of(in.client, group_of(request.shard));
    CommandOptions options = command_options_of(in.client, request.write);
    const bool is_wait = in.spec().spread == Spread::wait;
    if (is_wait) options.awaited_entry = parts_.leaders.committed(stream.group());
    (void)stream.stage(is_wait ? CommandStream::Kind::replica_wait : read_or_write_kind(request.write),
                       options, request.commands);
    stream.send(std::move(request.done));
}

Routed LeaderRouter::route_flush_part(const RouteInput& in, ShardId shard) {
    const auto way = find_way(in, group_of(shard), false, false);
    if (!way) return way.error();
    PackedCommands command;
    command.add({kFlushShardCommand.name, flushed_shard_word(in.spec(), shard)});
    (void)way->stream.stage(CommandStream::Kind::write, command_options_of(in.client, true), command);
    way->stream.send();
    return Routed::elsewhere;
}

/// READONLY allows stale reads. They must still not overtake the connection's earlier commands.
bool LeaderRouter::may_read_own_copy(const RouteInput& in, SlotId slot) const {
    const ClientCore& client = in.client;
    if (__builtin_expect(!client.state->readonly.load(std::memory_order_relaxed), 1)) return false;
    const CommandSpec& spec = in.spec();
    const LinearizableClient& state = *client.cluster.linearizable;
    const ShardPlan& plan = parts_.peers.plans.plan(shard_of(slot));
    return (spec.flags & kReadonly) != 0 && !spec.keys.empty() && !runs_script(spec) &&
           !may_wait_for_elements(spec) && state.unanswered == 0 && !state.watch &&
           parts_.peers.levels.level(client, false) == Consistency::one && plan.self_owns() &&
           !plan.self_yields();
}

/// Returns true, and sets the error, if the client is sent to the leader.
bool LeaderRouter::redirects(const RouteInput& in, SlotId slot, bool writes) {
    PeerLayer& peers = parts_.peers;
    if (__builtin_expect(!peers.local.settings().cluster_redirect.load(std::memory_order_relaxed), 1))
        return false;
    if (!in.is_from_client() || in.spec().keys.empty()) return false;
    const std::optional<LeaderPath> path = parts_.leaders.path(group_of(shard_of(slot)));
    return path && path->link != kLoopbackLink &&
           parts_.leaderless.keys().redirects(in, slot, path->term.node, writes);
}

Routed LeaderRouter::run_directly(const RouteInput& in, const Way& way) const {
    if (const Routed admitted = admit_on_leader(parts_.worker, in, way.stream.group());
        admitted != Routed::here)
        return admitted;
    in.client.cluster.entry = {way.stream.group(), way.term};
    in.client.cluster.linearizable->running = &way.stream;
    return Routed::here;
}

Routed LeaderRouter::route(const RouteInput& in, SlotId slot) {
    const CommandSpec& spec = in.spec();
    const bool writes = may_change_data(spec);
    if (may_read_own_copy(in, slot)) return Routed::here;
    if (redirects(in, slot, writes)) return Routed::refused;
    const GroupId group = group_of(shard_of(slot));
    const bool may_block = may_wait_for_elements(spec);
    const bool may_pop_directly = in.is_from_client() && (spec.categories & kCatStream) == 0 &&
                                  !in.client.cluster.command.finds_no_element;
    const auto way = find_way(in, group, writes, !may_block || may_pop_directly);
    if (!way) return way.error();
    CommandStream& stream = way->stream;
    const CommandOptions options = command_options_of(in.client, writes);
    bool fits = false;
    if (__builtin_expect(runs_script(spec), 0)) {
        PackedCommands packed;
        parts_.packer.pack(packed, in.client, spec, in.args);
        fits = stream.stage(read_or_write_kind(writes), options, packed);
    } else {
        fits = stream.stage(read_or_write_kind(writes), options, in.args);
    }
    if (!fits) return in.refuse(kTooLargeForLeader);
    if (writes) note_write_in(in.client, group);
    if (__builtin_expect(may_block, 0)) {
        std::vector<std::string> keys;
        parts_.rules.for_each_key(in, [&](std::string_view key) { keys.emplace_back(key); });
        stream.stage_as_blocking(std::move(keys));
    }
    if (way->runs_directly) return run_directly(in, *way);
    stream.send();
    return Routed::elsewhere;
}

Routed LeaderRouter::route_watch(const RouteInput& in, SlotId slot) {
    const GroupId group = group_of(shard_of(slot));
    const auto way = find_way(in, group, false, true);
    if (!way) return way.error();
    CommandStream& stream = way->stream;
    if (!stream.stage(CommandStream::Kind::watch, command_options_of(in.client, false), in.args))
        return in.refuse(kTooLargeForLeader);
    std::optional<LinearizableClient::Watch>& watch = in.client.cluster.linearizable->watch;
    if (!watch) watch = {group, slot, stream.attempt()};
    if (watch->attempt != stream.attempt()) {
        in.client.reply.ok();  // the earlier watch is lost, so EXEC fails whatever becomes of these keys
        return Routed::answered;
    }
    if (way->runs_directly) return run_directly(in, *way);
    stream.send();
    return Routed::elsewhere;
}

Routed LeaderRouter::route_exec(const RouteInput& in, SlotId slot) {
    ClientState& client = *in.client.state;
    LinearizableClient& state = *in.client.cluster.linearizable;
    const bool writes = parts_.rules.is_write(in);
    const GroupId group = group_of(shard_of(slot));
    const auto way = find_way(in, group, writes, true);
    if (!way) return way.error();
    CommandStream& stream = way->stream;
    if (state.watch && state.watch->attempt != stream.attempt())
        return parts_.leaderless.transactions().abort(in);
    if (!way->runs_directly && holds_back_node_commands(in.client)) return Routed::wait;
    if (!way->runs_directly && TransactionRouter::refuses_forwarding(in)) return Routed::refused;
    QueuedSelects selects(client);
    if (!way->runs_directly && !selects.empty() && !in.client.replies->empty()) return in.wait_for_replies();
    const ForwardedRequest request = parts_.leaderless.transactions().pack(in);
    CommandOptions options = command_options_of(in.client, writes);
    options.is_transaction = true;
    options.must_watch = state.watch.has_value();
    options.is_local = client.local;
    options.user = request.user;
    if (!stream.stage(read_or_write_kind(writes), options, request.commands))
        return in.refuse(kTooLargeForLeader);
    if (writes) note_write_in(in.client, group);
    if (way->runs_directly) return run_directly(in, *way);
    state.watch.reset();  // the EXEC on the leader ends the watch
    end_transaction(*parts_.worker.node.transactions, client);
    send_exec(in, stream, std::move(selects));
    return Routed::elsewhere;
}

/// After a SELECT in the transaction the client's next commands wait, since the reply decides their database.
void LeaderRouter::send_exec(const RouteInput& in, CommandStream& stream, QueuedSelects selects) const {
    if (selects.empty()) return stream.send();
    ClientCore& client = in.client;
    client.cluster.waits_elsewhere = client.reply_is_pending = true;
    const ReplyTicket ticket(client.replies, client.replies->push_pending({}, 0, 0, client.reply_is_muted));
    stream.send([ticket, selects = std::move(selects)](std::string_view reply) {
        if (ClientCore* const sender = ticket.client()) {
            selects.apply(reply, *sender->state);
            sender->cluster.waits_elsewhere = false;
        }
        ticket.complete(reply);
    });
}

}  // namespace torc
