#include "node/linearizable/leader/leader_session.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "commands/command_table.h"
#include "commands/renamed_commands.h"
#include "commands/transactions.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/key_waits.h"
#include "node/local/clients/paused_clients.h"
#include "node/routing/command_rules.h"

namespace torc {
namespace {

/// No further command of a session starts while its held replies exceed this.
constexpr size_t kMaxHeldReplyBytes = size_t{4} << 20;

/// Commands in a transaction that act on the connection or the node, and not on data.
struct NodeCommands {
    bool any = false;
    bool any_removed = false;  // by `rename-command` on this node
};

NodeCommands node_commands_of(const CommandBody& body, const RenamedCommands& renamed) {
    NodeCommands found;
    for (const std::vector<std::string_view>& words : body.commands) {
        const CommandSpec* const spec = CommandTable::instance().find(words.front());
        if (spec == nullptr || !is_about_node(*spec)) continue;
        found.any = true;
        found.any_removed |= renamed.any() && renamed.is_removed(*spec);
    }
    return found;
}

bool comes_from_this_machine(const PeerLink* link) {
    return link == nullptr || link->socket->is_loopback();
}

/// True if a key of the command has begun to move, or has moved, since its origin chose the group.
bool has_key_outside_group(WorkerCore& worker, const RouteInput& in, GroupId group) {
    const RunningCommand& run = worker.run;
    if (__builtin_expect(!run.colocation.has_had_rules(), 1) || (in.spec().flags & kInternal) != 0 ||
        group == kGroupOfAllShards)
        return false;
    bool is_outside = false;
    CommandRules(worker).for_each_key(in, [&](std::string_view key) {
        is_outside |= run.colocation.is_moving(key) || run.shard_of_key(key) != group;
    });
    return is_outside;
}

/// Adds the followers that have acknowledged the awaited entry to `acks`, for WAIT and WAITAOF. Returns true
/// if it added any.
bool count_replicas(GroupViews& views, const PeerLinks& links, const Awaited& entry, ReplicaAcks& acks) {
    const GroupStatus status = views.table()[entry.group].lock()->status();
    const uint32_t before = acks.count();
    for (const GroupStatus::Follower& follower : status.followers) {
        const PeerLink* const link = links.dialled(follower.node);
        const bool has_entry = follower.is_in_sync && status.last.number >= entry.number + follower.lag;
        if (has_entry && link != nullptr && status.term == entry.term &&
            std::ranges::count(acks.replicas, follower.node, &ReplicaAcks::Replica::node) == 0)
            acks.replicas.push_back({follower.node, link->number});
    }
    return acks.count() != before;
}

}  // namespace

LeaderSession::LeaderSession(Shared& shared, LinkNumber link, uint64_t attempt, const AttemptBegin& begin)
    : shared_(shared),
      link_(link),
      attempt_(attempt),
      begin_(begin),
      replies_(shared.leaders.views(), shared.links, link, attempt) {}

LeaderSession::~LeaderSession() {
    if (is_active_) std::erase(shared_.active, this);
}

void LeaderSession::activate() {
    if (!std::exchange(is_active_, true)) shared_.active.push_back(this);
}

bool LeaderSession::has_term_ended() const {
    return shared_.leaders.views().leadership(begin_.group).term != begin_.term ||
           begin_.term.node != shared_.peers.cluster.self;
}

bool LeaderSession::is_serving() const {
    const Leadership& leadership = shared_.leaders.views().leadership(begin_.group);
    return leadership.is_serving && leadership.term == begin_.term &&
           shared_.peers.plans.ring().epoch() == begin_.term.epoch;
}

bool LeaderSession::may_start() const {
    return !running_ && replies_.bytes() <= kMaxHeldReplyBytes && is_serving();
}

bool LeaderSession::take(const LeaderRequest& request, std::string_view message) {
    if (request.type == RequestType::command && !decode_body(request.body, shared_.body)) return false;
    receipts_.drop_below(request.head.received);
    if (request.type == RequestType::received) {
        asked_for_receipt_ = false;
    } else if (request.type == RequestType::close) {
        is_closing_ = true;
    } else if (!queue_.empty() || !may_start() || !try_to_start(request)) {
        store_le(queue_.prepare(sizeof(uint32_t)), static_cast<uint32_t>(message.size()));
        queue_.commit(sizeof(uint32_t));
        queue_.append(message);
    }
    if (!replies_.empty() || !queue_.empty() || running_ || is_closing_) activate();
    return true;
}

LeaderSession::State LeaderSession::advance() {
    replies_.release();
    // No origin holds a switch of levels up for the commands of a closed connection, so they must not run.
    if (has_term_ended() || (is_closing_ && shared_.peers.plans.ring().state().level_switch)) {
        replies_.send_end(first_without_effect_);
        is_active_ = false;
        return State::over;
    }
    if (running_ && running_->waits_to_serve && is_serving()) {
        running_->waits_to_serve = false;
        resume_routing(executor_->client());
    }
    if (running_ && running_->replicas != nullptr &&
        count_replicas(shared_.leaders.views(), shared_.peers.links, running_->awaited, *running_->replicas))
        shared_.worker.end_replica_waits();
    if (!running_ && executor_ != nullptr) release_executor();
    run_queued();
    const bool waits_for_ever = running_ && (running_->is_blocked || running_->replicas != nullptr);
    const bool is_over = (is_closing_ && (waits_for_ever || (!running_ && queue_.empty()))) ||
                         (needs_one_group_ && replies_.empty());
    // An executor that waits for a lock, the disk or elements activates the session when it goes on.
    const bool has_work =
        running_ ? running_->waits_to_serve || running_->replicas != nullptr : !queue_.empty();
    is_active_ = !is_over && (has_work || !replies_.empty());
    return is_over ? State::over : is_active_ ? State::active : State::idle;
}

void LeaderSession::run_queued() {
    while (!queue_.empty() && may_start()) {
        const std::string_view message(queue_.data() + sizeof(uint32_t), load_le<uint32_t>(queue_.data()));
        const LeaderRequest request = decode_leader_request(message).value();
        if (request.type == RequestType::command) (void)decode_body(request.body, shared_.body);
        if (!try_to_start(request)) return;
        queue_.consume(sizeof(uint32_t) + message.size());
        if (queue_.empty()) queue_.release();
    }
}

/// A command's body must stand in Shared::body. Returns false if the request has to wait.
bool LeaderSession::try_to_start(const LeaderRequest& request) {
    if (request.type == RequestType::unwatch) {
        if (executor_ == nullptr) return true;
        shared_.worker.node.transactions->unwatch_all(*executor_->client().state);
        release_executor();
        return true;
    }
    const uint64_t number = request.head.number;
    if (__builtin_expect(number < begin_.lookup_end, 0)) {
        if (!std::exchange(has_looked_up_, true)) found_ = shared_.receipts.find(begin_);
        if (answers_from_receipt(number)) return true;
    }
    if (__builtin_expect(request.head.is_void, 0)) {
        replies_.add(ReplyType::done, number, no_condition(), "+OK\r\n");
        return true;
    }
    if (shared_.body.options.writes && !may_write(number)) return false;
    running_ = {request.head, no_condition(), shared_.body.options.writes};
    execute(shared_.body);
    return true;
}

/// If the term has ended since the look-up, no reply leaves and no command runs, so the result doesn't
/// matter.
bool LeaderSession::answers_from_receipt(uint64_t number) {
    if (!found_) {
        replies_.add(ReplyType::unknown, number, no_condition());
        return true;
    }
    const auto receipt = found_->extract(number);
    if (receipt.empty() || mutant("receipt-ignored")) return false;
    shared_.leaders.views().table().counters.receipts_used.fetch_add(1, std::memory_order_relaxed);
    replies_.add(ReplyType::done, number, {begin_.group, begin_.term, receipt.mapped().entry},
                 receipt.mapped().reply);
    return true;
}

bool LeaderSession::may_write(uint64_t number) {
    if (__builtin_expect(receipts_.is_complete(), 1) || is_closing_)
        return !shared_.leaders.is_congested(begin_.group);
    if (!std::exchange(asked_for_receipt_, true))
        replies_.add(ReplyType::confirm_receipt, number, no_condition());
    return false;
}

void LeaderSession::execute(const CommandBody& body) {
    if (executor_ == nullptr) executor_ = shared_.executors.take(*this);
    const CommandOptions& options = body.options;
    BusExecutor::Settings settings;
    settings.trace.flags = running_->head.trace_flags;
    settings.resp3 = options.is_resp3;
    settings.db = options.db;
    settings.sender = {link_, begin_.client};
    if (__builtin_expect(options.awaited_entry.has_value(), 0)) {
        running_->awaited.number = std::min(*options.awaited_entry, shared_.leaders.committed(begin_.group));
        running_->replicas = std::make_shared<ReplicaAcks>();
        (void)count_replicas(shared_.leaders.views(), shared_.peers.links, running_->awaited,
                             *running_->replicas);
        settings.writes = std::make_shared<WriteAcks>();
        settings.writes->add(running_->replicas);
        executor_->client().state->last_write_lsn = shared_.peers.local.store().log().last_lsn();
    }
    BusExecutor::Sink sink = [this](std::string_view reply) { on_reply(reply); };
    is_starting_ = true;
    if (__builtin_expect(options.is_transaction, 0)) {
        const NodeCommands node_commands = node_commands_of(body, shared_.worker.node.renamed);
        is_executor_spoiled_ |= node_commands.any;
        settings.aborts = node_commands.any_removed;
        settings.must_watch = options.must_watch;
        settings.origin_user = options.user;
        settings.local =
            options.is_local && node_commands.any && comes_from_this_machine(shared_.peers.links.find(link_));
        executor_->run_transaction(body.commands, settings, std::move(sink));
    } else {
        const std::vector<std::string_view>& words = body.commands.front();
        executor_->run(errand_command(words.front()), words, settings, std::move(sink));
    }
    collect_reply();
    is_starting_ = false;
    if (!running_) release_executor();
}

/// Takes the reply now, and not at the end of the loop iteration, so that the executor is free again.
void LeaderSession::collect_reply() {
    ClientCore& client = executor_->client();
    if (__builtin_expect(has_timed_out_, 0) && client.key_wait != nullptr) client.finish_block(true);
    client.releasable = client.output_begin + client.output.size();
    executor_->send();
}

void LeaderSession::release_executor() {
    ClientCore& client = executor_->client();
    const bool is_closed = client.pause == Pause::closing;
    if (!is_closed && (client.state->watch != nullptr || client.called_wait != nullptr)) return;
    client.cluster.writes = nullptr;
    is_executor_spoiled_ |= client.state->in_multi;
    if (!std::exchange(is_executor_spoiled_, false) && !executor_->has_work())
        shared_.executors.give_back(std::move(executor_));
    executor_ = nullptr;
}

Routed LeaderSession::route(const RouteInput& in) {
    ClusterClient& state = in.client.cluster;
    if (running_->replicas != nullptr) return Routed::here;
    state.command.needs_all_slots |= has_key_outside_group(shared_.worker, in, begin_.group) && is_serving();
    if (__builtin_expect(is_serving() && !state.command.needs_all_slots, 1)) {
        if (const Routed admitted = admit_on_leader(shared_.worker, in, begin_.group);
            admitted != Routed::here)
            return admitted;
        state.entry = {begin_.group, begin_.term, running_->head.is_confirmed};
        return Routed::here;
    }
    needs_one_group_ = state.command.needs_all_slots;
    if (needs_one_group_) replies_.add(ReplyType::needs_one_group, running_->head.number, no_condition());
    running_->waits_to_serve = !needs_one_group_;
    pause_routing(in.client);
    activate();
    shared_.needs_poll = true;
    return Routed::wait;
}

void LeaderSession::write_receipts(std::string_view reply, std::string& into) {
    into.clear();
    if (running_->writes) receipts_.take(begin_.stream, running_->head.number, reply, into);
}

void LeaderSession::ran(ClientCore& client, const Awaited& awaited) {
    // The reply waits for a majority's logs, of which this node's need not be one.
    client.seen_lsn = client.own_lsn = 0;
    running_->awaited = awaited;
    running_->awaited.has_changes &= running_->writes;
    if (__builtin_expect(client.state->block.kind == Block::Kind::elements, 0)) return on_blocked(client);
    running_->is_blocked = false;
    if (running_->awaited.has_changes) first_without_effect_ = running_->head.number + 1;
}

void LeaderSession::on_blocked(ClientCore& client) {
    running_->awaited.has_changes = false;  // its entry has no receipt
    int64_t& deadline_ms = client.state->block.deadline_ms;
    if (has_timed_out_) {
        deadline_ms = 1;
        return;
    }
    // The command ran at the group's time, which stays ahead if a clock was set back. Timers use the node's.
    const int64_t ahead_ms = shared_.worker.run.now_ms - shared_.worker.now_ms;
    // A command that was called on this executor has kept its deadline.
    if (deadline_ms != 0 && !client.waits_until)
        deadline_ms = std::max<int64_t>(deadline_ms - ahead_ms - running_->head.waited_ms, 1);
    if (std::exchange(running_->is_blocked, true)) return;
    PackedCommands words;
    words.add(client.key_wait->words);
    replies_.add(ReplyType::blocked, running_->head.number, running_->awaited, words.bytes());
    activate();
    shared_.needs_poll |= !is_starting_;
}

void LeaderSession::on_reply(std::string_view reply) {
    const uint64_t number = running_->head.number;
    if (__builtin_expect(running_->is_blocked || reply == kCalledReply, 0)) {
        has_timed_out_ |= reply != kCalledReply;
        replies_.add(ReplyType::called, number, no_condition());
    } else {
        // A key that has got another type meanwhile doesn't turn a timeout into an error.
        std::string timeout;
        if (std::exchange(has_timed_out_, false) && reply.starts_with("-WRONGTYPE"))
            reply = timeout = executor_->client().unblocked_reply(Unblock::timeout);
        if (!running_->awaited.has_changes && !mutant("read-without-receipt")) receipts_.add(number, reply);
        if (const std::string_view trace = executor_->trace(); !trace.empty())
            replies_.add(ReplyType::trace, number, running_->awaited, trace);
        replies_.add(ReplyType::done, number, running_->awaited, reply);
    }
    running_.reset();
    // A large reply has paused the executor, and is taken now.
    if (Pause& pause = executor_->client().pause; pause == Pause::reader) pause = Pause::none;
    if (is_starting_) return;
    activate();
    shared_.needs_poll = true;
}

}  // namespace torc
