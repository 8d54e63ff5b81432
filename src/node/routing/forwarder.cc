#include "node/routing/forwarder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/wire/slots.h"
#include "commands/command_table.h"
#include "commands/db_argument.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/command_databases.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/routing/forward_op.h"
#include "node/routing/hold_queue.h"

namespace torc {
namespace {

PackedCommands without_shard_prefix(const PackedCommands& prefixed) {
    const std::vector<std::string_view> words = prefixed.views().front();
    PackedCommands plain;
    plain.db = prefixed.db;
    plain.add(Args(words).subspan(2));
    return plain;
}

/// The commands of one connection that may be in flight to a coordinator that needs a round trip for each.
constexpr uint32_t kSlowCoordinatorWindow = 16;

/// Without backing, a fallback coordinator reads from a quorum before each write. A node that stops will soon
/// relay them one at a time. More commands in flight would gain nothing there, and hold up the next handover.
bool has_slow_coordinator(const PeerLayer& peers, const ShardPlan& plan, bool write) {
    if (write && plan.best != plan.first && !peers.own_copy.uses_backing()) return true;
    const Peer* const peer = peers.plans.topology().peer(coordinator_of(plan));
    return peer != nullptr && peer->is_leaving;
}

/// Reserves the place of the current command's reply, and returns its number.
uint64_t reserve_reply(ClientCore& client, std::string_view reply = {}) {
    client.reply_is_pending = true;
    return client.replies->push_pending(reply, 0, 0, client.reply_is_muted);
}

void take_client_fields(ForwardedRequest& request, const ClientCore& client) {
    request.session = client.state->id;
    request.origin = client.replies;
    request.commands.db = selected_db(*client.state);
    request.trace = trace_route_of(client);
    request.resp3 = client.reply.protocol() == 3;
    request.readonly = client.state->readonly.load(std::memory_order_relaxed);
    request.read_level = client.cluster.request.read_level;
    request.write_level = client.cluster.request.write_level;
}

/// About as much as the request takes in an executor's queue.
uint32_t queued_bytes(const ForwardedRequest& request) {
    const size_t bytes = sizeof(BusExecutor::Settings) + request.commands.bytes().size() +
                         request.commands.words() * sizeof(std::string);
    return static_cast<uint32_t>(std::min<size_t>(bytes, UINT32_MAX));
}

/// The client's next commands wait, since the reply decides which database they run in.
void follow_selects(ClientCore& client, ForwardedRequest& request) {
    client.cluster.waits_elsewhere = true;
    request.done = [selects = std::move(request.selects), origin = request.origin,
                    done = std::move(request.done)](std::string_view reply) {
        if (ClientCore* const sender = origin->client()) selects.apply(reply, *sender->state);
        done(reply);
    };
}

}  // namespace

/// Without a usable replica this node coordinates as a fallback, or refuses.
NodeId Forwarder::target_of(const ForwardedRequest& request) const {
    const NodeId target = request.node != 0 ? request.node : coordinator_of(peers_.plans.plan(request.shard));
    return target != 0 ? target : peers_.cluster.self;
}

Forwarder::Booking Forwarder::begin_forward(ClientCore& client, ForwardedRequest& request, uint64_t reply) {
    ClusterClient& state = client.cluster;
    Booking booking{.bytes = queued_bytes(request),
                    .writes = request.write,
                    .is_to_self = request.is_on_path && target_of(request) == peers_.cluster.self};
    state.begin_forward(request.write, peers_.plans.topology().version);
    state.forwarded_bytes += booking.bytes;
    state.forwards_to_self += booking.is_to_self ? 1 : 0;
    state.forwards_resendable |=
        (!request.write || request.resendable) && !(booking.is_to_self && request.keys.empty());
    // An executor relays one write at a time.
    if (request.keys.empty() || client.feeder != nullptr) return booking;
    booking.place = request.place = retry_orders_[request.session].add(
        {.keys = std::move(request.keys), .writes = request.write, .reply = reply}, state.forwards_version);
    return booking;
}

void Forwarder::end_forward(ClientCore& client, Booking booking, std::string_view reply) {
    ClusterClient& state = client.cluster;
    state.end_forward();
    state.forwarded_bytes -= booking.bytes;
    if (booking.is_to_self) {
        --state.forwards_to_self;
        if (booking.writes)
            client.state->last_write_lsn = peers_.local.store().log().last_lsn();  // for WAITAOF
    }
    if (booking.place == 0) return;
    if (const auto order = retry_orders_.find(client.state->id); order != retry_orders_.end())
        order->second.note_ended(booking.place, reply.starts_with('-'));
}

RetryOrder* Forwarder::retry_order_of(const ForwardedRequest& request) {
    const auto order = request.place == 0 ? retry_orders_.end() : retry_orders_.find(request.session);
    return order == retry_orders_.end() ? nullptr : &order->second;
}

Routed Forwarder::forward(ClientCore& client, ForwardedRequest&& request) {
    take_client_fields(request, client);
    request.local = client.state->local;
    if (client.feeder != nullptr)
        limit_relay(client, request);
    else
        note_whole_write(client.cluster, request);
    const uint64_t reply = reserve_reply(client);
    if (request.is_on_path) client.replies->note_sent_to(reply, target_of(request));
    send_whole(client, std::move(request), reply);
    return Routed::elsewhere;
}

NodeId Forwarder::path_of_held(const ForwardedRequest& request) const {
    return request.keys.empty() ? HoldQueue::kSubscribers : target_of(request);
}

Routed Forwarder::hold(ClientCore& client, ForwardedRequest&& request) {
    take_client_fields(request, client);
    request.is_on_path = true;
    note_whole_write(client.cluster, request);
    std::shared_ptr<void> mark = request.keys.empty() ? nullptr : peers_.handover.split_command_mark();
    client.cluster.forwarded_bytes += queued_bytes(request);
    const NodeId path = path_of_held(request);
    client.cluster.held->push({std::move(request), reserve_reply(client), path, std::move(mark)});
    release_held(client);
    return Routed::elsewhere;
}

void Forwarder::release_held(ClientCore& client) {
    ClusterClient& state = client.cluster;
    HoldQueue& queue = *state.held;
    while (!queue.empty()) {
        const NodeId path = path_of_held(queue.front().request);
        const bool is_strict = state.forwards_astray || queue.topology() != peers_.plans.topology().version;
        if (const auto awaited =
                queue.awaited_reply(*client.replies, state.forwards_astray ? 0 : path, is_strict))
            return client.replies->wake_at(*awaited);
        HoldQueue::Command command = queue.pop();
        state.forwarded_bytes -= queued_bytes(command.request);
        client.replies->note_sent_to(command.reply, path);
        send_whole(client, std::move(command.request), command.reply, std::move(command.mark));
    }
    state.held = nullptr;
}

/// For a command that an executor passes on.
void Forwarder::limit_relay(ClientCore& client, ForwardedRequest& request) const {
    ClusterClient& state = client.cluster;
    const ShardPlan& plan = peers_.plans.plan(request.shard);
    // A later owner may have handed the shard over to this node already, and must then send the write
    // back. The write can't go in circles, because each hop but the last leads to a later owner.
    request.relayed = plan.best <= plan.self || plan.replicas[static_cast<size_t>(plan.best)].ceded ||
                      plan.self_stepped_down();
    if (state.request.deadline_ms != 0 && !request.waits) {
        const int64_t left_ms = peers_.latest_start_ms(state.request.source, state.request.deadline_ms) -
                                peers_.local.deadline_time_ms();
        request.deadline_ms = peers_.clock.now_ms() + std::max<int64_t>(left_ms, 1);
    }
    state.forwards_astray = true;  // its writes are relayed, but its reads are answered here
    // This node won't learn which replicas have the write.
    if (request.write && state.writes != nullptr) state.writes->add(nullptr);
}

void Forwarder::note_write(ClusterClient& state, ForwardedRequest& request) const {
    const NodeId target = target_of(request);
    if (target == peers_.cluster.self) {
        if (state.writes == nullptr) state.writes = std::make_shared<WriteAcks>();
        request.writes = state.writes;
    } else if (std::ranges::count(state.wrote_at, target) == 0) {
        state.wrote_at.push_back(target);
    }
}

void Forwarder::note_whole_write(ClusterClient& state, ForwardedRequest& request) const {
    if (!request.write) return;
    state.forget_writes();
    note_write(state, request);
}

/// Makes the first attempt of a command that isn't split. `reply` is its number in the client's queue.
void Forwarder::send_whole(ClientCore& client, ForwardedRequest&& request, uint64_t reply,
                           std::shared_ptr<void> mark) {
    ClusterClient& state = client.cluster;
    request.order = state.next_order++;
    const Booking booking = begin_forward(client, request, reply);
    // An earlier read of another key may be sent again, and would then take effect after this write.
    request.finishable =
        !state.forwards_resendable && !request.waits && !request.transaction && client.feeder == nullptr;
    if (state.forwards >= kSlowCoordinatorWindow &&
        has_slow_coordinator(peers_, peers_.plans.plan(request.shard), request.write))
        state.forwards_astray = state.forwards_write = true;  // the next command waits for all replies
    request.done = [this, ticket = ReplyTicket(client.replies, reply), booking](std::string_view bytes) {
        if (ClientCore* const origin = ticket.client()) {
            if (origin->cluster.waits_elsewhere)
                bytes = origin->end_remote_wait(bytes, origin->cluster.forwards_write);
            end_forward(*origin, booking, bytes);
        }
        ticket.complete(bytes);
    };
    if (__builtin_expect(mark != nullptr, 0))
        request.done = [mark = std::move(mark), done = std::move(request.done)](std::string_view bytes) {
            done(bytes);
        };
    if (__builtin_expect(!request.selects.empty(), 0)) follow_selects(client, request);
    send(std::move(request));
}

std::shared_ptr<Gather> Forwarder::begin_gather(ClientCore& client, GatherKind kind) {
    auto gather = std::make_shared<Gather>(kind, client.reply.protocol() == 3,
                                           ReplyTicket(client.replies, reserve_reply(client)));
    gather->seed(rng_.next());
    gather->bound(client.bounds.reply_bytes);
    // WAIT uses no database, and may never end.
    if (kind != GatherKind::least) gather->keep_until_done(peers_.handover.split_command_mark());
    return gather;
}

void Forwarder::bind_part(ClientCore& client, const std::shared_ptr<Gather>& gather, size_t part,
                          ForwardedRequest& request) {
    take_client_fields(request, client);
    const Booking booking = begin_forward(client, request, gather->ticket().number());
    client.cluster.forwards_astray |= !request.is_on_path;
    request.done = [this, gather, part, booking](std::string_view reply) {
        if (ClientCore* const sender = gather->ticket().client()) end_forward(*sender, booking, reply);
        gather->part(part, reply);
    };
}

void Forwarder::send(ForwardedRequest&& request) {
    if (__builtin_expect(request.waits, 0) &&
        (drop_if_closing(request) || end_if_unblocked(request) || refuse_if_no_longer_permitted(request)))
        return;
    if (__builtin_expect(request.waits, 0) && request.attempts != 0) aim_blocked_command(request);
    if (request.deadline_ms == 0)
        request.deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms();
    const NodeId target = target_of(request);
    if (target == peers_.cluster.self)
        run_here(std::move(request));
    else
        send_to_peer(std::move(request), target);
}

/// The ring may have changed while the command was blocked. If its keys are in several slots or moving by
/// now, it goes on as a transaction of its client's node.
void Forwarder::aim_blocked_command(ForwardedRequest& request) const {
    const RingTable& ring = peers_.plans.ring();
    if (!ring.traits().has_transactions) return;
    const std::vector<std::string_view> words = request.commands.views().front();
    std::optional<SlotId> first;
    for (const KeyPosition& position :
         rules_.key_positions(*CommandTable::instance().find(words.front()), words)) {
        const std::string_view key = words[static_cast<size_t>(position.index)];
        const SlotId slot = ring.slot_of(key);
        if (!first) first = slot;
        if (slot != first || ring.state().colocation.is_moving(key)) request.node = peers_.cluster.self;
    }
    if (first) request.shard = shard_of(*first);
}

void Forwarder::send_to_peer(ForwardedRequest&& request, NodeId target) {
    // Without a link the request stays as it is, and its next attempt is checked again.
    const auto is_older_than = [&](uint16_t needed) {
        const uint16_t version = peers_.links.version_of(target);
        return version != 0 && version < needed;
    };
    if (__builtin_expect(request.commands.db != 0, 0) && is_older_than(bus_since::kDatabases))
        return request.done(fmt::format("-{}\r\n", kDatabasesNotEnabled));
    if (!request.transaction && request.commands.name() == kForShards && is_older_than(bus_since::kForShards))
        request.commands = without_shard_prefix(request.commands);
    if (ClientCore* const client = request.client()) {
        std::vector<NodeId>& sessions = client->cluster.sessions_at;
        if (std::ranges::find(sessions, target) == sessions.end()) sessions.push_back(target);
    }
    const int64_t timeout_ms = std::max<int64_t>(request.deadline_ms - peers_.clock.now_ms(), 1);
    peers_.ops.add(std::make_unique<ForwardOp>(peers_, *this, std::move(request), target), timeout_ms)
        .start();
}

void Forwarder::run_here(ForwardedRequest&& request) {
    if (ClientCore* const client = request.client()) client->cluster.forwards_astray |= !request.is_on_path;
    LocalRunner::Task task;
    task.spec = request.transaction ? nullptr : errand_command(request.commands.name());
    task.transaction = request.transaction;
    task.settings.trace = request.trace;
    task.settings.resp3 = request.resp3;
    task.settings.db = request.commands.db;
    task.settings.sender.client = request.session;
    // A relayed write that comes back to this node is still that of the peer's client.
    if (const ClientCore* const origin = request.client();
        request.write && origin != nullptr && origin->feeder != nullptr)
        task.settings.sender = origin->cluster.request.sender;
    task.settings.readonly = request.readonly;
    task.settings.read_level = request.read_level;
    task.settings.write_level = request.write_level;
    task.settings.writes = std::move(request.writes);
    task.settings.local = request.local;
    task.settings.scripts_cross_slots = request.scripts_cross_slots;
    task.settings.origin_user = request.user;
    task.session = request.order != 0 || request.waits || request.is_on_path ? request.session : 0;
    task.origin = request.origin;
    if (request.waits) {
        task.commands = request.commands;
        const auto waiting = std::make_shared<ForwardedRequest>(std::move(request));
        task.on_blocked = [waiting](std::string_view words) { waiting->adopt_resolved_read(words); };
        task.sink = sink_of_waiting(waiting);
    } else {
        task.commands = std::move(request.commands);
        task.sink = std::move(request.done);
    }
    peers_.runner.defer(std::move(task));
}

/// A command that waits on this node is woken as it would be on a peer: it is sent again, to the node that
/// coordinates by then.
BusExecutor::Sink Forwarder::sink_of_waiting(const std::shared_ptr<ForwardedRequest>& request) {
    return [this, request](std::string_view reply) {
        ClientCore* const client = request->client();
        const bool is_relayed = client != nullptr && client->feeder != nullptr;
        if (reply != kCalledReply || is_relayed) return request->done(reply);
        ++request->attempts;
        if (client != nullptr && !client->port.peer_left()) return send(std::move(*request));
        peers_.runner.end_waits_later(request->session);
    };
}

/// A blocking command takes no elements for a client whose connection is about to be closed.
bool Forwarder::drop_if_closing(const ForwardedRequest& request) {
    ClientCore* const client = request.client();
    if (peers_.plans.topology().handover != HandoverStage::closing || client == nullptr ||
        client->feeder != nullptr)
        return false;
    end_sessions(*client);  // so that the next waiting client is woken
    return true;
}

/// A blocking command is sent again whenever there may be elements, and its user's rules may have changed.
bool Forwarder::refuse_if_no_longer_permitted(ForwardedRequest& request) {
    ClientCore* const client = request.client();
    if (client == nullptr || client->feeder != nullptr) return false;
    const std::vector<std::string_view> words = request.commands.views().front();
    const auto error =
        rules_.check_again(*client->state, *CommandTable::instance().find(words.front()), words);
    if (!error) return false;
    abandon_wait(*client, request, "-" + *error + "\r\n");
    return true;
}

/// Unless it returns true, CLIENT UNBLOCK waits from now on until the command blocks again or has its reply.
bool Forwarder::end_if_unblocked(ForwardedRequest& request) {
    ClientCore* const client = request.client();
    if (client == nullptr || client->state->block_status.begin_retry()) return false;
    abandon_wait(*client, request, client->unblocked_reply(client->state->block_status.requested()));
    return true;
}

void Forwarder::abandon_wait(ClientCore& client, ForwardedRequest& request, std::string_view reply) {
    end_sessions(client);  // so that the next waiting client is woken
    peers_.runner.end_waits_later(request.session);
    client.cluster.watch.is_lost |= client.cluster.watch.node != 0;
    request.done(reply);
}

/// Clients send SCRIPT LOAD only to the nodes that they take for primaries, and redis-py takes just one for
/// that. A peer that misses the script answers NOSCRIPT later, and clients then load it again.
bool Forwarder::run_on_peers(ClientCore& client, Args words, std::string_view reply) {
    std::vector<NodeId> alive;
    for (const Peer& peer : peers_.plans.topology().peers)
        if (peer.liveness == Liveness::alive) alive.push_back(peer.id);
    if (alive.empty()) return false;
    peers_.metadata.send_changed_users();
    const ReplyTicket ticket =
        reply.empty() ? ReplyTicket() : ReplyTicket(client.replies, reserve_reply(client, reply));
    const auto missing = std::make_shared<size_t>(alive.size());
    for (const NodeId peer : alive) {
        ForwardedRequest request;
        request.commands.add(words);
        request.resendable = true;
        request.node = peer;
        request.session = client.state->id;
        request.origin = client.replies;
        request.done = [ticket, missing](std::string_view) {
            if (--*missing == 0 && ticket.client() != nullptr) ticket.complete();
        };
        send(std::move(request));
    }
    return !reply.empty();
}

void Forwarder::end_watch(ClientCore& client) {
    ForwardedRequest request;
    request.node = std::exchange(client.cluster.watch, {}).node;
    if (request.node == 0) return;
    request.commands.add({"unwatch"});
    request.session = client.state->id;
    request.done = [](std::string_view) {};
    send(std::move(request));
}

void Forwarder::forget(ClientCore& client) {
    // An executor has sessions on other nodes only if its commands were relayed.
    if (client.feeder != nullptr && client.cluster.sessions_at.empty()) return;
    if (client.feeder == nullptr) retry_orders_.erase(client.state->id);
    end_sessions(client);
    peers_.runner.end_waits(client.state->id);
}

void Forwarder::end_sessions(ClientCore& client) {
    for (const NodeId peer : client.cluster.sessions_at)
        (void)peers_.links.send(peer, SessionEnd{client.state->id});
    client.cluster.sessions_at.clear();
}

}  // namespace torc
