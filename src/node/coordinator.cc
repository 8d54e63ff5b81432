#include "node/coordinator.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/io/log.h"
#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/transfer/whole_cell_ops.h"
#include "node/linearizable/origin/linearizable_layer.h"
#include "node/linearizable/state_transfer/state_transfers.h"
#include "node/peers/ring_adoption.h"
#include "node/search/search_router.h"
#include "node/transactions/transaction_layer.h"

namespace torc {

Coordinator::Coordinator(WorkerCore& worker)
    : worker_(worker),
      make_executor_([&worker] { return std::make_unique<BusExecutor>(worker); }),
      activity_(worker.node.cluster->loops.add_loop()),
      peers_(
          worker, [this] { batches_.send(); }, make_executor_),
      groups_(
          worker, peers_,
          [this](GroupDriver& driver) { return std::make_unique<StateTransfers>(worker_, peers_, driver); }),
      cells_(*worker.node.store, peers_.cluster),
      reconciler_(peers_),
      packer_(*worker.node.scripts, peers_),
      batches_(peers_, reconciler_),
      replicator_(peers_, batches_, reconciler_, packer_),
      evictor_(worker, peers_.plans, peers_.own_copy),
      sync_(worker, peers_, reconciler_),
      rules_(worker),
      forwarder_(peers_, rules_, worker.rng),
      leaderless_({peers_, rules_, forwarder_, packer_, reconciler_, sync_.catch_up(),
                   *worker.node.transactions, worker.node.renamed}),
      linearizable_(std::make_unique<LinearizableLayer>(LinearizableLayer::Parts{
          worker, peers_, groups_, rules_, packer_, forwarder_, leaderless_, make_executor_})),
      transactions_(std::make_unique<TransactionLayer>(worker, peers_, rules_, forwarder_, leaderless_)),
      search_(std::make_unique<SearchRouter>(worker.node, peers_, forwarder_, leaderless_.keys(), groups_)),
      router_(peers_, rules_, leaderless_, linearizable_->router(), transactions_->router(), *search_),
      server_(peers_, sync_.exchanges(), make_executor_, worker.node.renamed) {
    cells_.page_later = [this](std::string_view key) { page_whole_in_background(peers_, key); };
    cells_.on_use = [this](const KeyRef& key) { peers_.uses.on_use(key); };
    cells_.size_limits = &peers_.links.size_limits();
    cells_.step_host = &transactions_->step_host();
    worker.run.cells = &cells_;
    worker.run.pages.snapshots = peers_.cluster.snapshots.get();
    worker.run.pages.is_on_cluster = true;
    worker.run.topology = &topology();
    worker.run.databases = adopted_ring_->state().databases;
    worker.run.colocation = adopted_ring_->state().colocation;
}

Coordinator::~Coordinator() = default;

void Coordinator::stop() {
    transactions_->stop();
    linearizable_->stop();
    groups_.stop();
    peers_.handover.stop();
    batches_.clear();
    peers_.ops.clear();
    peers_.runner.drop_deferred();
    peers_.links.clear();
    server_.sessions().clear();
    peers_.executors.clear();
    peers_.runner.stop();
    evictor_.stop();
}

void Coordinator::read_clocks() {
    peers_.clock.advance();
    worker_.read_clock();
}

void Coordinator::begin_turn() {
    activity_->count_iteration();
    peers_.clock.advance();
    if (peers_.plans.refresh()) {
        peers_.links.send_frames(peers_.clock.now_ms(),
                                 true);  // each frame has the epoch of all its messages
        worker_.run.topology = &topology();
        if (BusDialer* const dialer = worker_.host.bus_dialer()) peers_.links.follow_topology(*dialer);
        peers_.fencing.announce_new_fences();
        peers_.leases.on_topology_change();
        if (const auto before = std::exchange(adopted_ring_, topology().ring); before != adopted_ring_) {
            peers_.grantor.on_ring_change();
            adopt_ring(worker_, *before, *adopted_ring_);
            has_new_ring_ = true;
        }
    }
    groups_.begin_turn();
    peers_.levels.refresh();
    peers_.subscribers.begin_turn();
    worker_.run.siblings.by_key = peers_.levels.policies();
}

void Coordinator::end_turn() {
    if (peers_.leases.renew_if_due(peers_.clock.now_ms())) sync_.lease_verifier().start_more();
    const bool has_new_ring = std::exchange(has_new_ring_, false);
    if (peers_.grantor.take_ended_promise() || has_new_ring)
        peers_.ops.expire(peers_.ops.tick(peers_.fencing.pauses()));
    if (GroupDriver* const driver = groups_.driver()) driver->end_turn();
    (void)uncommitted_events_.release();
    sync_.end_turn();
    peers_.steps.end_turn();
    peers_.repairs.end_turn();
    evictor_.run();
    server_.sessions().wake_paced();
    if (std::exchange(has_new_acks_, false)) worker_.end_replica_waits();
    peers_.runner.run_deferred();
    linearizable_->end_turn();
}

void Coordinator::send_frames() {
    batches_.send();
    peers_.metadata.before_frames();
    search_->exchange().end_turn();
    peers_.events.before_frames();
    peers_.invalidations.before_frames();
    peers_.subscribers.before_frames();
    // The log is written first, so that what the replicas get is on its way to this node's disk too.
    if (replicator_.take_wrote() && !mutant("ack-before-log")) worker_.node.flush_log();
    if (GroupDriver* const driver = groups_.driver()) driver->before_frames();
    linearizable_->before_frames();
    if (uncommitted_events_.release()) worker_.host.post([] {});  // for this thread's own subscribers
    messages_.before_frames();
    peers_.messages.before_frames();
    peers_.grantor.send_grants();
    peers_.links.send_frames(peers_.clock.now_ms(), worker_.replica_waits);
    const int64_t due_ms =
        std::min({peers_.links.next_due_ms(), peers_.leases.next_due_ms(), peers_.grantor.next_due_ms()});
    if (due_ms != INT64_MAX) worker_.host.wake_within(due_ms - peers_.clock.now_ms());
    peers_.handover.end_turn();
    peers_.paused.poll(false);
    constexpr int64_t kBackingPollMs = 2;  // the control thread doesn't wake this one
    if (peers_.paused.count(PauseReason::backing) != 0) worker_.host.wake_within(kBackingPollMs);
}

void Coordinator::on_timer() {
    peers_.clock.advance();
    peers_.links.watch_transfers(peers_.clock.now_ms());
    peers_.windows.on_timer();
    peers_.repairs.on_timer();
    if (peers_.paused.count(PauseReason::overload) != 0 && peers_.windows.is_any_moving())
        peers_.cluster.loops.note_waiting_forwards();
    peers_.hedging.on_tick(peers_.clock.now_ms());
    if (worker_.index == 0) {
        peers_.metadata.on_timer();
        search_->exchange().renew_lease();
        peers_.events.on_timer();
        peers_.invalidations.on_timer(peers_.local.wall_ms());
    }
    search_->exchange().on_timer();
    peers_.subscribers.on_timer();
    peers_.messages.on_timer();
    peers_.paused.poll(true);
    if (GroupDriver* const driver = groups_.driver()) driver->on_timer();
    linearizable_->on_timer();
    transactions_->on_timer();
    peers_.sources.on_timer();
    peers_.scripts.on_timer();
    cells_.may_page_strings = peers_.links.all_members_speak(bus_since::kPagedCells);
    cells_.may_patch_entries =
        peers_.cluster.pages_like_its_peers && peers_.links.all_members_speak(bus_since::kEntryPatches);
    cells_.may_send_group_edits = peers_.links.all_members_speak(bus_since::kGroupEdits);
    const std::vector<uint64_t> due = peers_.ops.tick(peers_.fencing.pauses());
    peers_.links.release_buffers();
    server_.sessions().on_timer();
    const int64_t due_soon_ms = peers_.local.wall_ms() + peers_.clock.request_timeout_ms() * 3 / 4;
    if (server_.sessions().has_moving_backlog(due_soon_ms)) peers_.cluster.loops.note_backlog();
    if (peers_.executors.has_moving_fetch()) peers_.cluster.loops.note_backlog();
    // CLIENT PAUSE holds the requests of peers too, which must wait and not time out.
    if (worker_.node.pause.holds(true, worker_.now_ms)) peers_.cluster.loops.note_backlog();
    peers_.runner.on_timer();
    peers_.ops.expire(due);
    peers_.steps.on_timer();
    sync_.on_timer();
}

void Coordinator::ran(ClientCore& client, const Prepared& command, Args args, size_t mark, Lsn lsn, Lsn own) {
    if (std::vector<std::string>& keys = worker_.run.long_contexts; __builtin_expect(!keys.empty(), 0)) {
        for (std::string& key : keys) sync_.want_trim(std::move(key));
        keys.clear();
    }
    const bool is_held = peers_.subscribers.holds_reply(client);
    replicator_.ran(client, command, args, {mark, lsn, own});
    if (client.cluster.entry.is_set()) linearizable_->ran(client, mark);
    if (__builtin_expect(client.cluster.command.search != nullptr, 0))
        search_->ran(client, *command.spec, mark);
    if (is_held) SubscriberSync::queue_held_reply(client, mark);
}

void Coordinator::end_watch(ClientCore& client) {
    forwarder_.end_watch(client);
    if (client.cluster.linearizable != nullptr) linearizable_->end_watch(client);
}

void Coordinator::forget(ClientCore& client) {
    client.cluster.command.transaction = nullptr;
    forwarder_.forget(client);
    if (client.cluster.linearizable != nullptr) linearizable_->forget(client);
}

Lsn Coordinator::commit_entry(ClientCore& client, const Prepared& command) {
    const Lsn lsn = groups_.writer.commit(client, command);
    if (__builtin_expect(!worker_.run.news.messages.empty() || !worker_.run.news.events.empty(), 0))
        hold_events();
    return lsn;
}

/// The command still has its locks, so the events of a key reach the first worker in their order.
void Coordinator::hold_events() {
    CommandEvents& running = worker_.run.news;
    worker_.node.post_to_first_worker([awaited = groups_.writer.awaited(),
                                       command = std::exchange(running, {})](WorkerCore& first) mutable {
        coordinator_of(first).uncommitted_events_.add(awaited, std::move(command));
    });
}

void Coordinator::ask_others(ClientCore& client, const Prepared& command, Args args) {
    std::vector<KeyRef> keys = worker_.run.known;
    if (const auto& damaged = client.cluster.command.damaged_keys)
        for (const std::string& name : *damaged)
            keys.push_back(make_key_ref(name, worker_.run.store.hash_seed()));
    if (is_linearizable_cell(peers_.plans.ring(), keys.front().bytes))
        return peers_.runner.check_linearizable(client, keys);
    std::string no_error;
    leaderless_.fetch_corrupt_keys({client, command, args, no_error}, keys.front().shard());
}

void Coordinator::on_link_up(BusLink& socket) {
    PeerLink& link = peers_.links.add(socket);
    if (!socket.dialled()) {
        peers_.metadata.on_link_up(link);
        return peers_.sources.on_link_up(link);
    }
    peers_.fencing.announce_all_fences(link);
    peers_.grantor.on_link_up(link);
    peers_.scripts.on_link_up(link);
    peers_.messages.on_link_up();
    peers_.events.on_link_up(link);
    peers_.invalidations.on_link_up(link);
    peers_.subscribers.on_link_up(link);
    linearizable_->on_link_up();
    if (GroupDriver* const driver = groups_.driver()) driver->on_link_up();
}

void Coordinator::on_link_down(BusLink& socket) {
    const PeerLink* const link = peers_.links.find(socket);
    if (link == nullptr) return;
    const LinkNumber number = link->number;
    const NodeId peer = link->peer;
    if (!socket.dialled()) peers_.sources.on_link_down(*link);
    peers_.events.on_link_down(peer);
    peers_.invalidations.on_link_down(peer);
    peers_.subscribers.on_link_down(*link);
    peers_.scripts.on_link_down(number);
    if (peers_.links.remove(*link)) {
        peers_.cluster.tracking_peers.missed(peer);
        if (GroupDriver* const driver = groups_.driver()) driver->on_peer_lost(peer);
        peers_.ops.on_peer_lost(peer);
        peers_.cluster.backers.void_fetches_from(peer);  // the next fetch brings it the writes that were lost
    }
    linearizable_->on_link_down(number);
    server_.sessions().on_link_down(number);
    peers_.executors.on_link_down(number);
}

/// Of another cluster's frame, only subscriptions and scripts count. A link begins with them, and may outlast
/// a join.
static bool take_subscriptions(PeerLayer& peers, PeerLink& link, BusFrameReader& reader) {
    while (const auto message = reader.next()) {
        if (message->kind == BusKind::events) {
            if (const auto wanted = decode_fixed<EventsMessage>(message->body))
                peers.events.on_subscription(link.peer, *wanted);
        } else if (message->kind == BusKind::script) {
            if (const auto script = decode_script(message->body)) peers.scripts.on_message(link, *script);
        } else if (message->kind == BusKind::subscribers || message->kind == BusKind::confirm) {
            if (!peers.subscribers.on_message(link, *message)) return false;
        }
    }
    return true;
}

void Coordinator::on_frame(BusLink& socket, std::string_view payload) {
    PeerLink* const link = peers_.links.find(socket);
    if (link == nullptr) return;
    peers_.clock.advance();
    keep_time_current();
    link->received_ms = peers_.clock.now_ms();
    ClusterCounters::add(peers_.cluster.counters.frames_received);
    ClusterCounters::add(peers_.cluster.counters.bytes_received, payload.size());
    BusFrameReader reader(payload);
    // One of the two nodes may have left this cluster, or not have joined it yet.
    const bool is_ours = reader.head().cluster_id == peers_.plans.ring().state().cluster_id;
    const bool is_well_formed =
        reader.valid() && (is_ours ? serve_frame(*link, reader) : take_subscriptions(peers_, *link, reader));
    peers_.local.release_locks();
    if (peers_.local.evicts() && peers_.local.is_above_maxmemory() && !peers_.local.is_loading())
        (void)peers_.local.make_room();
    if (is_well_formed) return;
    log_warning("Bus: malformed frame from node {}; link reset", node_name(socket.peer()));
    socket.reset();
}

static void follow_lsns(PeerLayer& peers, PeerLink& link, const FrameLsns& lsns) {
    if (peers.lsns.follow(lsns)) return;
    const bool speaks_for_node = peers.local.thread() == 0 && link.socket->dialled();
    if (speaks_for_node && !std::exchange(link.has_warned_of_lsns, true))
        log_warning(
            "The log of node {} is dated ahead of this node's time, so `torc restore --at` may miss its "
            "changes. Check the clocks, and replace that node if its clock was far ahead",
            node_name(link.peer));
}

/// Returns false at the first malformed message.
bool Coordinator::serve_frame(PeerLink& link, BusFrameReader& reader) {
    constexpr size_t kPrefetchedMessages = 64;
    const BusFrameHead head = reader.head();
    if (head.epoch > peers_.plans.ring().epoch()) peers_.cluster.hear_epoch(head.cluster_id, head.epoch);
    if (head.lsns) follow_lsns(peers_, link, *head.lsns);
    peers_.fencing.check_gc_epoch(link, reader);
    const Sender from{link, head.epoch};
    do {
        arrived_.clear();
        while (arrived_.size() < kPrefetchedMessages) {
            const auto message = reader.next();
            if (!message) break;
            if (!link.standing.is_below_gc_epoch ||
                peers_.fencing.passes_below_gc_epoch(link, head, message->kind))
                arrived_.push_back({*message, {}});
        }
        server_.prefetch(arrived_);
        for (std::span<const ArrivedMessage> rest = arrived_; !rest.empty();) {
            server_.prefetch_ahead(rest);
            const size_t served = server_.serve_deltas(from, rest);
            if (served == 0 && !on_message(from, rest.front())) return false;
            rest = rest.subspan(std::max<size_t>(served, 1));
        }
    } while (arrived_.size() == kPrefetchedMessages);
    return reader.valid();
}

inline bool Coordinator::on_message(const Sender& from, const ArrivedMessage& arrived) {
    PeerLink& link = from.link;
    const std::string_view body = arrived.message.body;
    switch (arrived.message.kind) {
        case BusKind::ack:
            has_new_acks_ = true;
            [[fallthrough]];
        case BusKind::read_reply:
        case BusKind::forward_reply:
        case BusKind::exchange_reply:
            return peers_.ops.on_answer(link.peer, link.number, arrived.message);
        case BusKind::merge:
        case BusKind::patch:
        case BusKind::reap:
        case BusKind::read:
        case BusKind::used:
        case BusKind::forward:
        case BusKind::session_end:
        case BusKind::sync:
        case BusKind::exchange:
            return server_.serve(from, arrived);
        case BusKind::publish:
            return peers_.messages.on_message(link, body);
        case BusKind::users:
        case BusKind::functions:
            return peers_.metadata.on_message(link, arrived.message);
        case BusKind::tracking:
        case BusKind::telling:
        case BusKind::changed:
        case BusKind::written:
            return peers_.invalidations.on_message(link, arrived.message);
        case BusKind::subscribers:
        case BusKind::confirm:
            return peers_.subscribers.on_message(link, arrived.message);
        case BusKind::flush:
            return if_decoded(decode_fixed<FlushMessage>(body),
                              [&](auto& flush) { messages_.on_message(link, flush); });
        case BusKind::unblock:
            return if_decoded(decode_fixed<UnblockMessage>(body),
                              [&](auto& unblock) { peers_.runner.end_replica_wait(link.number, unblock); });
        case BusKind::events:
            return if_decoded(decode_fixed<EventsMessage>(body),
                              [&](auto& wanted) { peers_.events.on_subscription(link.peer, wanted); });
        case BusKind::script:
            return if_decoded(decode_script(body),
                              [&](auto& script) { peers_.scripts.on_message(link, script); });
        case BusKind::question:
            return if_decoded(decode_fixed<QuestionMessage>(body), [&](auto& question) {
                peers_.sources.on_question(link, question, worker_.index, worker_.count);
            });
        case BusKind::sending:
            return if_decoded(decode_sending(body),
                              [&](auto& answer) { peers_.sources.on_answer(link, answer); });
        case BusKind::lease_request:
            return if_decoded(decode_lease_request(body),
                              [&](auto& request) { peers_.grantor.on_request(link, from.epoch, request); });
        case BusKind::lease_grant:
            return if_decoded(decode_lease_grant(body),
                              [&](auto& grant) { peers_.leases.on_grant(link.peer, from.epoch, grant); });
        case BusKind::doubt:
            return if_decoded(decode_doubt(body),
                              [&](auto& fence) { peers_.fencing.on_announcement(fence); });
        case BusKind::progress:
            return if_decoded(decode_progress(body),
                              [&](auto& progress) { peers_.cluster.rounds->hear(link.peer, progress); });
        case BusKind::backlog:
            if (UncommittedEvents::takes(body)) return uncommitted_events_.on_message(link, body);
            [[fallthrough]];
        case BusKind::consensus:
        case BusKind::transfer:
            return groups_.driver() == nullptr || groups_.driver()->on_message(link, arrived.message);
        case BusKind::leader_request:
        case BusKind::leader_reply:
            return linearizable_->on_message(link.number, arrived.message);
        case BusKind::round:
            return false;  // it may only stand first, where check_gc_epoch() takes it
    }
    return false;
}

}  // namespace torc
