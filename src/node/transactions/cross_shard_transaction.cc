#include "node/transactions/cross_shard_transaction.h"

#include "base/cluster_errors.h"
#include "cluster/ring/cell_levels.h"
#include "commands/blocking.h"
#include "keyspace/cells/flush_mark.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/key_refused.h"
#include "keyspace/workspace/key_changes.h"
#include "node/linearizable/leader/linearizable_client.h"
#include "node/local/core/command_databases.h"
#include "node/local/dispatch/reserved_keys.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/search/search_service.h"
#include "node/routing/coordinator_switch.h"
#include "node/transactions/rule_proposer.h"
#include "node/transactions/transaction_reply.h"

namespace torc {
namespace {

constexpr unsigned kLockFreeTries = 2;

const std::string kShardIsUnavailable =
    not_applied_error(kNoReplicas, "too few replicas of one of the command's keys answered");
const std::string kTooManyConflicts =
    not_applied_error(kTryAgain, "other transactions have kept the command's keys locked for too long");
constexpr std::string_view kWorkspaceIsFull =
    "ERR a command on several slots can't read or write more than 1 GB; the command was not applied";
constexpr std::string_view kTooManyRounds =
    "ERR a script on several slots can follow at most 5000 keys one by one, for at most 8 s; the command was "
    "not applied";

void mark_flushes(WorkerCore& worker, const Workspace& workspace) {
    if (std::ranges::contains(workspace.flushed, 0)) worker.node.search->drop_all();
    if (workspace.flushed.size() == workspace.terms().databases)
        return log_flush_mark(worker.run.store, {}, worker.now_ms);
    for (const DbId db : workspace.flushed) log_flush_mark(worker.run.store, {db}, worker.now_ms);
}

/// A script could loop for ever on keys that never had these values together.
bool needs_locks(const CommandSpec& spec) {
    return (spec.flags & (kWrite | kPublishes)) != 0 || runs_lua(spec) || walks_keys(spec) ||
           is_irreversible(spec);
}

/// WAIT asks the nodes and groups of the connection's last write. The steps note their nodes themselves.
void note_last_write(ClientCore& client, const CommitRecord& record, bool is_linearizable) {
    if (record.empty() || client.feeder != nullptr) return;
    client.cluster.writes = nullptr;
    client.cluster.wrote_at.clear();
    if (client.cluster.linearizable != nullptr) client.cluster.linearizable->wrote_in.clear();
    if (!is_linearizable) return;
    LinearizableClient& state = linearizable_state(client);
    state.wrote_leaderless_keys = false;
    for (const ShardChanges& changes : record) state.wrote_in.push_back(changes.shard);
}

}  // namespace

CrossShardTransaction::CrossShardTransaction(ExecutorParts& parts, const RouteInput& in, Consistency level)
    : parts_(parts),
      client_(in.client),
      spec_(in.spec()),
      level_(level),
      port_(parts.sender.port(level, &in.client)),
      watched_(runs_queue(spec_) ? in.client.cluster.watch.keys : nullptr),
      age_{parts.worker.now_ms, parts.worker.rng.next()},
      lock_free_tries_(
          may_wait_for_elements(spec_) || !holds_for_any(client_, spec_, needs_locks) ? kLockFreeTries : 0),
      began_ms_(port_->now_ms()) {
    locks_all_keys_ = lock_free_tries_ != 0;  // it locks only after it has failed without
    parts_.transactions[client_.state->id] = this;
    ++parts_.peers.cluster.transactions->counters.running;
}

CrossShardTransaction::~CrossShardTransaction() {
    if (try_.attempt != nullptr) try_.attempt->abort();
    parts_.transactions.erase(client_.state->id);
    --parts_.peers.cluster.transactions->counters.running;
}

template <class Handle>
auto CrossShardTransaction::while_alive(const Handle& handle) {
    return [weak = weak_from_this(), handle](auto&&... results) {
        if (const auto self = weak.lock()) handle(std::forward<decltype(results)>(results)...);
    };
}

/// Any phase but these two ends the attempt.
void CrossShardTransaction::enter(Phase phase) {
    phase_ = phase;
    if (phase != Phase::awaiting_steps && phase != Phase::runnable) {
        if (try_.attempt != nullptr) std::exchange(try_.attempt, nullptr)->abort();
        place_.reset();
    }
    if (phase != Phase::awaiting_steps) client_.handle->wake();
}

Outcome CrossShardTransaction::resume(const Prepared& command) {
    if (parts_.worker.scripting != nullptr) {  // a slow script has the worker's state
        client_.pause = Pause::client_pause;
        return Outcome::again;
    }
    const Args args = blocked_ ? blocked_->args() : words_of(parts_.worker, command);
    if (phase_ == Phase::blocked && is_due()) wake_up();
    if (phase_ == Phase::starting) start(args);
    if (phase_ == Phase::queued) wait_for_turn();
    if (phase_ == Phase::runnable && !run(args)) return Outcome::again;
    if (phase_ == Phase::finished) return reply(command);
    client_.pause = Pause::retry;
    return Outcome::again;
}

void CrossShardTransaction::on_timer() {
    constexpr int64_t kSlowMs = 500;
    if (phase_ == Phase::starting || (phase_ == Phase::blocked && is_due()) ||
        (phase_ == Phase::queued && port_->now_ms() - began_ms_ > kMaxConflictMs))
        client_.handle->wake();
    // The node that has forwarded the command must wait for it, and not time out.
    if (client_.cluster.request.deadline_ms != 0 && port_->now_ms() - began_ms_ > kSlowMs)
        parts_.peers.cluster.loops.note_waiting_forwards();
}

// ---- an attempt

void CrossShardTransaction::start(Args args) {
    if (!usable_mode(parts_.peers).has_transactions) {  // the router decides again
        if (const Unblock how = client_.state->block_status.end(); how != Unblock::none)
            return finish_with(client_.unblocked_reply(how));
        if (blocked_) client_.waits_until = blocked_->deadline_ms();
        client_.cluster.command.transaction = nullptr;
        return client_.handle->wake();
    }
    const bool is_switching = parts_.peers.plans.ring().state().pauses_commands();
    if (is_switching || parts_.attempts() >= ExecutorParts::kMaxAttempts) {
        if (port_->now_ms() - began_ms_ > kMaxConflictMs)
            refuse(is_switching ? kKeyIsSwitching
                                : "TRYAGAIN too many transactions on several slots are running");
        return;
    }
    if (watched_ != nullptr && !watched_->covers_slots_of(parts_.peers.plans.ring().state().colocation))
        return finish_with(client_.unblocked_reply(Unblock::timeout));
    const Try earlier = std::exchange(try_, {});
    try_.ring = parts_.peers.plans.topology().ring;
    repeated_.begin_attempt();
    want_first_keys(args, earlier.fetched);
    try_.declared_shards = try_.fetched.wanted_shards();
    if (try_.fetched.wanted() == 0) return void(phase_ = Phase::runnable);
    const auto conflicts_for_ms =
        contested_since_ms_.transform([this](int64_t since_ms) { return port_->now_ms() - since_ms; });
    if (lock_free_tries_ != 0 || !parts_.gate.is_needed(try_.declared_shards, conflicts_for_ms))
        return fetch_first();
    place_.emplace(parts_.gate, [handle = client_.handle] { handle->wake(); });
    phase_ = Phase::queued;
}

void CrossShardTransaction::want_first_keys(Args args, const FetchedData& earlier) {
    const auto want = [&](std::string_view name) {
        (void)try_.fetched.find_or_want(name);
        if (const auto known = earlier.keys().find(name); known != earlier.keys().end())
            for (const auto& [page, bytes] : known->second.pages) try_.fetched.want_page(name, page);
    };
    const DeclaredKeys declared(parts_, client_, spec_, args, try_.ring->state());
    if (lock_free_tries_ == 0 && !used_keys_.empty())
        std::ranges::for_each(used_keys_, want);
    else
        declared.for_each(want);
    DeclaredKeys::Names unlocked;
    if (!locks_all_keys_ && parts_.has_step_options()) unlocked = declared.only_read();
    if (watched_ != nullptr) want_watched_keys(unlocked);
    try_.fetched.leave_unlocked(std::move(unlocked));
    if (!contested_) return;
    for (const StepKey& key : contested_->keys) want(key.name);
    for (const ListingRequest& request : contested_->listings)
        (void)try_.fetched.find_or_want(contested_->shard, request);
}

void CrossShardTransaction::want_watched_keys(DeclaredKeys::Names& unlocked) {
    for (const auto& [key, by_slot] : watched_->versions) {
        for (const auto& [slot, version] : by_slot) {
            const CellName name(try_.ring->state().databases.stored(key.first), key.second, slot);
            try_.fetched.want_unchanged(name.view(), version);
            unlocked.erase(std::string(name.view()));
        }
    }
}

void CrossShardTransaction::wait_for_turn() {
    if (place_->is_first())
        fetch_first();
    else if (port_->now_ms() - began_ms_ > kMaxConflictMs)
        refuse(kTooManyConflicts);
}

/// Begins the attempt. It holds nothing yet, so it can wait for the gate, or for a key that it will only
/// read.
void CrossShardTransaction::fetch_first() {
    const auto key = try_.fetched.first_wanted_key();
    const bool is_linearizable =
        key ? is_linearizable_cell(*try_.ring, *key) : has_only_linearizable_cells(*try_.ring);
    const bool takes_gate = place_ && parts_.may_lock_gate(is_linearizable ? Consistency::quorum : level_);
    try_.is_linearizable = is_linearizable;
    try_.attempt = parts_.begin_attempt(port_, {.age = takes_gate ? Gate::age_of_holder(age_) : age_,
                                                .is_linearizable = is_linearizable,
                                                .expects_conflict = contested_.has_value()});
    if (takes_gate) {
        contested_.reset();
        return send_round({{.kind = StepKind::lock, .shard = Gate::kShard, .takes_gate = true}},
                          Phase::runnable);
    }
    if (!contested_ || contested_->kind == StepKind::lock) return fetch();
    ShardStep wait{StepKind::read, contested_->shard};
    for (const StepKey& read : contested_->keys) wait.keys.push_back({read.name});
    contested_.reset();
    send_round({std::move(wait)}, Phase::runnable);
}

void CrossShardTransaction::fetch() {
    if (try_.attempt == nullptr) return fetch_first();
    std::vector<ShardStep> steps =
        try_.fetched.take_steps(lock_free_tries_ != 0 ? StepKind::read : StepKind::lock);
    if (yields_to_waiters())
        for (ShardStep& step : steps) step.yields_to_waiters = step.kind == StepKind::lock;
    if (const std::optional<ShardStep> first = std::exchange(contested_, std::nullopt))
        std::ranges::stable_partition(steps,
                                      [&](const ShardStep& step) { return step.shard == first->shard; });
    else if (parts_.cautious_attempts == 0)  // the primary shard gets most steps, which needn't travel then
        std::ranges::stable_partition(steps, [this](const ShardStep& step) {
            return remote_coordinator_of(parts_.peers.plans.plan(step.shard)) == 0;
        });
    send_round(std::move(steps), Phase::runnable);
}

void CrossShardTransaction::send_round(std::vector<ShardStep> steps, Phase next) {
    const Consistency level = try_.is_linearizable.value_or(false) ? Consistency::quorum : level_;
    if (!std::ranges::all_of(steps,
                             [&](const ShardStep& step) { return parts_.has_quorum(step.shard, level); }))
        return refuse(kShardIsUnavailable);
    const auto on_fetched = [this](const ShardStep& step, StepReply reply) {
        if (!reply.text.empty() && !step.takes_gate) try_.lack_of_room[step.shard] = reply.text;
        if (step.kind != StepKind::validate) try_.is_stale |= !try_.fetched.add(step, std::move(reply));
        if (try_.fetched.bytes() > Workspace::kMaxBytes) refuse(kWorkspaceIsFull);
    };
    const auto on_end = [this, next](std::optional<TransactionAttempt::Failure> failure) {
        if (failure) return on_failure(std::move(*failure));
        locks_all_keys_ |= try_.is_stale;
        if (try_.is_stale) return retry_after_conflict();
        if (next == Phase::finished) publish_result(parts_.worker, *result_);
        try_.fetched.wanted() != 0 ? fetch() : enter(next);
    };
    for (ShardStep& step : steps) step.ring_epoch = try_.ring->epoch();
    enter(Phase::awaiting_steps);
    try_.attempt->fetch(std::move(steps), while_alive(on_fetched), while_alive(on_end));
}

/// Returns false if the client is parked.
bool CrossShardTransaction::run(Args args) {
    WorkerCore& worker = parts_.worker;
    if (try_.runs == 0) {
        try_.time_ms = worker.now_ms;
        try_.seed = worker.rng.next();
    }
    const DeclaredKeys::Names shipped = shipped_keys(args);
    Workspace workspace(
        try_.fetched,
        {*try_.ring, try_.is_linearizable, worker.keyspaces[0]->databases(), try_.time_ms, try_.seed,
         try_.runs, shipped.empty() ? nullptr : &shipped, static_cast<uint8_t>(client_.reply.protocol())},
        worker.run.news);
    worker.has_no_room =
        std::ranges::any_of(try_.lack_of_room, [](const auto& lack) { return lack.second == kOutOfMemory; });
    if (blocked_) blocked_->hide_other_types(workspace, selected_db(*client_.state));
    const auto will_be_repeated = [&] {
        want_replaced_values(workspace, may_stage());
        return !workspace.is_complete() || lacks_locks(workspace);
    };
    WorkspaceRun once{workspace, repeated_, *result_, will_be_repeated};
    if (!run_in_workspace(once, client_, spec_, args)) return false;
    const LargeChangeSink in_parts = [this](const LargeChange& change) {
        return try_.large_values.add(change);
    };
    CommitRecord record =
        changes_of(workspace, result_->block.kind == Block::Kind::none, may_stage() ? in_parts : nullptr);
    if (may_wait_for_elements(spec_)) used_keys_ = workspace.key_names();

    if (!workspace.is_complete() && !once.is_killed)
        ++try_.runs < max_runs() ? fetch() : refuse(kTooManyRounds);
    else if (workspace.is_too_large() || !workspace.refusal.empty())
        refuse(workspace.is_too_large() ? kWorkspaceIsFull : workspace.refusal);
    else
        conclude(args, workspace, std::move(record));
    return true;
}

/// Another datacenter doesn't see a leaderless lock, so its clients would read a value while its parts
/// arrive.
bool CrossShardTransaction::may_stage() const {
    return parts_.has_step_options() &&
           (try_.is_linearizable.value_or(false) || !try_.ring->state().has_several_datacenters());
}

/// Only a leaderless transaction may lose replies, as it does if another node applies it. The events of
/// shipped commands would lose their order, and their reads wouldn't be tracked.
DeclaredKeys::Names CrossShardTransaction::shipped_keys(Args args) const {
    if (try_.is_linearizable.value_or(true) || lock_free_tries_ != 0 || !parts_.has_step_options() ||
        parts_.worker.node.notifier.reports_commands() || client_.state->tracking.on)
        return {};
    return DeclaredKeys(parts_, client_, spec_, args, try_.ring->state()).shippable(try_.fetched);
}

bool CrossShardTransaction::has_stale_names() const {
    const RingState& ring = parts_.peers.plans.ring().state();
    return ring.next_swap || ring.databases != try_.ring->state().databases ||
           ring.colocation != try_.ring->state().colocation;
}

/// Invariant 3, for a command that another node has forwarded.
bool CrossShardTransaction::is_too_late() const {
    const RequestOptions& request = client_.cluster.request;
    return request.deadline_ms != 0 && parts_.peers.is_too_late(request.source, request.deadline_ms);
}

unsigned CrossShardTransaction::max_runs() const {
    return parts_.worker.now_ms - try_.time_ms > kSlowAttemptMs ? kMaxSlowRuns : kMaxRuns;
}

void CrossShardTransaction::conclude(Args args, const Workspace& workspace, CommitRecord record) {
    if (has_stale_names()) return retry_after_conflict();
    const bool finds_keys =
        DeclaredKeys(parts_, client_, spec_, args, try_.ring->state()).note_run(try_.fetched, record);
    if (!std::exchange(is_sampled_, true))
        sample_transaction(parts_, try_.fetched, watched_.get(), finds_keys);
    if (lacks_locks(workspace)) {
        lock_free_tries_ = 0;
        locks_all_keys_ = true;
        return enter(Phase::starting);
    }
    if (const std::string why = refusal_of(args, record); !why.empty()) return refuse(why);
    if (result_->block.kind != Block::Kind::none) {
        if (!blocked_) blocked_.emplace(parts_, client_, spec_, args, result_->block);
        blocked_->run_again_at(again_ms(result_->block));
        if (record.empty()) return enqueue(false);
    }
    if (try_.attempt != nullptr && try_.attempt->has_locks()) {
        mark_flushes(parts_.worker, workspace);
        return try_.large_values.is_done()
                   ? commit(std::move(record))
                   : stage_and_commit(std::make_shared<CommitRecord>(std::move(record)));
    }
    if (try_.attempt != nullptr && lock_free_tries_ != 0)
        return send_round(try_.fetched.validation_steps(), Phase::finished);
    publish_result(parts_.worker, *result_);
    enter(Phase::finished);
}

bool CrossShardTransaction::lacks_locks(const Workspace& workspace) const {
    for (const auto& [shard, keys] : workspace.keys())
        for (const auto& [name, key] : keys)
            if (key.is_changed && (lock_free_tries_ != 0 || try_.fetched.is_unlocked(name))) return true;
    return false;
}

std::string CrossShardTransaction::refusal_of(Args args, const CommitRecord& record) const {
    if (is_too_late()) return kTooManyConflicts;
    if (blocked_ && result_->block.kind == Block::Kind::none)
        if (const auto error = parts_.rules.check_again(*client_.state, spec_, args))
            return std::string(*error);
    for (const ShardChanges& changes : record) {
        const auto lack = try_.lack_of_room.find(changes.shard);
        if (lack == try_.lack_of_room.end()) continue;
        // A script has judged the lack of memory for each of its commands.
        const bool needs_room =
            lack->second == kOutOfMemory
                ? holds_for_any(client_, spec_,
                                [](const CommandSpec& row) { return (row.flags & kDenyOom) != 0; })
                : data_added(*client_.state, spec_, args) != 0 || holds_for_any(client_, spec_, runs_lua);
        if (needs_room) return lack->second;
    }
    return {};
}

void CrossShardTransaction::stage_and_commit(const std::shared_ptr<CommitRecord>& record) {
    if (try_.is_stale || has_stale_names()) return retry_after_conflict();
    if (is_too_late()) return refuse(kTooManyConflicts);
    // As commands, a value may be larger than its payload.
    if (try_.large_values.bytes() > 2 * Workspace::kMaxBytes) return refuse(kWorkspaceIsFull);
    if (try_.large_values.is_done()) return commit(std::move(*record));
    const auto on_reply = [this](const ShardStep& step, StepReply reply) {
        if (step.kind == StepKind::read_part) try_.is_stale |= !try_.large_values.add_reply(std::move(reply));
    };
    const auto on_end = [this, record](std::optional<TransactionAttempt::Failure> failure) {
        failure ? on_failure(std::move(*failure)) : stage_and_commit(record);
    };
    enter(Phase::awaiting_steps);
    try_.attempt->fetch(try_.large_values.take_steps(), while_alive(on_reply), while_alive(on_end));
}

void CrossShardTransaction::commit(CommitRecord record) {
    forget_earlier_errors();
    note_last_write(client_, record, try_.is_linearizable.value_or(false));
    enter(Phase::awaiting_steps);
    const auto then = while_alive([this](CommitOutcome outcome) { on_commit(outcome); });
    const auto done = [&worker = parts_.worker, result = result_, then](CommitOutcome outcome) {
        if (outcome == CommitOutcome::committed) publish_result(worker, *result);
        then(outcome);
    };
    TransactionAttempt::BeforeApply publish = publish_in_order(parts_.worker, result_, record);
    try_.attempt->commit(std::move(record), done, std::move(publish));
}

void CrossShardTransaction::on_commit(CommitOutcome outcome) {
    const bool blocks = result_->block.kind != Block::Kind::none;
    if (outcome == CommitOutcome::committed && !result_->shipped.empty() &&
        !result_->shipped.fill(result_->reply, try_.attempt->replies(), client_.bounds.reply_bytes))
        outcome = CommitOutcome::in_doubt;
    if (outcome == CommitOutcome::committed) return blocks ? enqueue(true) : enter(Phase::finished);
    if (outcome == CommitOutcome::aborted || blocks) return retry_after_error({});
    ClusterCounters::add(parts_.peers.cluster.counters.in_doubt);
    finish_with("-INDOUBT the command may have been applied (a node failed while it was committed)\r\n");
}

// ---- its end

void CrossShardTransaction::on_failure(TransactionAttempt::Failure failure) {
    const StepStatus status = failure.reply.status;
    const StepKind kind = failure.step.kind;
    if (status == StepStatus::changed && (kind == StepKind::read || kind == StepKind::lock))
        return finish_with(client_.unblocked_reply(Unblock::timeout));  // a watched key has changed
    if (status != StepStatus::changed && status != StepStatus::conflict)
        return retry_after_error(failure.reply.text);
    if (status == StepStatus::changed) {
        locks_all_keys_ = true;
    } else if (kind == StepKind::lock) {
        if (!contested_since_ms_) contested_since_ms_ = port_->now_ms();
        if (!place_) parts_.gate.note_conflict(try_.declared_shards);
        parts_.note_conflict();
    }
    // A reader that took a lock here would make the other readers of that key do the same, without end.
    if (status == StepStatus::conflict && lock_free_tries_ == 0) contested_ = std::move(failure.step);
    retry_after_conflict();
}

void CrossShardTransaction::retry_after_conflict() {
    if (port_->now_ms() - began_ms_ > kMaxConflictMs) return refuse(kTooManyConflicts);
    forget_earlier_errors();
    ++parts_.peers.cluster.transactions->counters.retries;
    if (lock_free_tries_ != 0) --lock_free_tries_;
    enter(Phase::starting);
}

/// The shards answer again, so two brief errors around a long wait for a lock must not count as one outage.
void CrossShardTransaction::forget_earlier_errors() {
    if (port_->now_ms() - began_ms_ <= kMaxConflictMs) failing_since_ms_.reset();
}

void CrossShardTransaction::retry_after_error(std::string_view error) {
    if (!failing_since_ms_) failing_since_ms_ = port_->now_ms();
    if (error.starts_with("BUSY") ||
        port_->now_ms() - *failing_since_ms_ >= parts_.patience_ms(try_.is_linearizable.value_or(false)))
        return refuse(error.empty() || has_error_code(error, kInDoubt) ? kShardIsUnavailable : error);
    ++parts_.peers.cluster.transactions->counters.retries;
    port_->after_pause(while_alive([this] { enter(Phase::starting); }));
}

void CrossShardTransaction::finish_with(std::string_view reply) {
    *result_ = {};
    result_->reply = reply;
    result_->db = client_.state->db.load();
    enter(Phase::finished);
}

void CrossShardTransaction::refuse(std::string_view error) {
    refusal_ = error;
    enter(Phase::finished);
}

Outcome CrossShardTransaction::reply(const Prepared& command) {
    TransactionCounters& counters = parts_.peers.cluster.transactions->counters;
    ++(refusal_.empty() && !has_error_code(result_->reply, kInDoubt) ? counters.committed : counters.failed);
    client_.state->block_status.end();
    if (client_.has_deferred_pushes) client_.handle->wake();
    return refusal_.empty() ? reply_with_result(client_, command, *result_)
                            : refuse_early(parts_.worker, client_, command, refusal_);
}

// ---- blocking

/// A pop must not overtake the clients that a push has woken. On a busy queue, it yields only for so long.
bool CrossShardTransaction::yields_to_waiters() const {
    constexpr int64_t kMaxYieldMs = 1000;
    return !blocked_ && port_->now_ms() - began_ms_ < kMaxYieldMs &&
           holds_for_any(client_, spec_, may_take_elements);
}

/// No element may arrive unnoticed between the run and the queues. So the keys must still have the versions
/// that the run saw. XREADGROUP has changed them itself, and instead runs again once it is in the queues.
void CrossShardTransaction::enqueue(bool has_changed_keys) {
    const auto sleep = [this] {
        blocked_->report(client_);
        enter(Phase::blocked);
    };
    if (has_changed_keys && (blocked_->is_enqueued() || blocked_->has_timed_out())) return sleep();
    std::vector<StepKey> keys;
    for (const std::string& name : used_keys_) {
        keys.push_back({name});
        if (!has_changed_keys) keys.back().expected = try_.fetched.keys().at(name).version;
    }
    std::exchange(try_.attempt, nullptr)->abort();
    enter(Phase::awaiting_steps);
    const auto on_end = [this, sleep, has_changed_keys](bool is_enqueued) {
        if (is_enqueued) return has_changed_keys ? enter(Phase::starting) : sleep();
        lock_free_tries_ == 0 ? sleep()
                              : retry_after_conflict();  // under locks, it has seen all keys empty at once
    };
    blocked_->enqueue(std::move(keys), try_.is_linearizable.value_or(false), while_alive(on_end));
}

bool CrossShardTransaction::is_due() const {
    if (blocked_->has_timed_out() || client_.state->block_status.requested() != Unblock::none) return true;
    // A connection that is about to be closed must take no element.
    return !blocked_->is_enqueued() && parts_.peers.plans.topology().handover != HandoverStage::closing;
}

void CrossShardTransaction::wake_up() {
    BlockStatus& status = client_.state->block_status;
    if (!status.begin_retry() || blocked_->has_timed_out())
        return finish_with(client_.unblocked_reply(status.requested()));
    lock_free_tries_ = kLockFreeTries;
    began_ms_ = port_->now_ms();
    contested_since_ms_.reset();
    failing_since_ms_.reset();
    phase_ = Phase::starting;
}

}  // namespace torc
