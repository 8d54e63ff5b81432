#include "node/transactions/lock_sweeper.h"

#include "keyspace/cells/stored_locks.h"
#include "keyspace/cluster_state/transaction_state.h"

namespace torc {
namespace {

constexpr int64_t kSweepIntervalMs = 100, kLockCheckIntervalMs = 200;
/// The margin allows for the clock of the node that has stamped the lock. A lapse can't wait for the recovery
/// to fail, because the commands that wait for the lock extend this node's timeouts.
constexpr int64_t kLapseAfterMs = LapsedLocks::kLapseMs + 500;
/// An abort mark whose executor never answers is dropped after this.
constexpr int64_t kAbortMarkLifeMs = 3'600'000;

/// Reports each part of a large value that a step has applied.
class ProgressPort final : public StepPort {
  public:
    ProgressPort(SharedStepPort port, std::function<void()> on_part)
        : port_(std::move(port)), on_part_(std::move(on_part)) {}

    void send(const ShardStep& step, OnReply on_reply) override {
        port_->send(step, [on_part = on_part_, on_reply = std::move(on_reply)](StepReply reply) {
            if (reply.cursor != 0) on_part();
            on_reply(std::move(reply));
        });
    }
    void after_pause(std::function<void()> task) override { port_->after_pause(std::move(task)); }
    int64_t now_ms() const override { return port_->now_ms(); }

  private:
    const SharedStepPort port_;
    const std::function<void()> on_part_;
};

}  // namespace

void LockSweeper::on_timer() {
    const int64_t now_ms = peers_.clock.now_ms();
    if ((suspects_.empty() && !peers_.cluster.has_lock_tables()) || now_ms < next_sweep_ms_ ||
        peers_.local.is_loading())
        return;
    next_sweep_ms_ = now_ms + kSweepIntervalMs;
    for (unsigned shard = worker_.index; shard < kShards; shard += worker_.count)
        sweep(static_cast<ShardId>(shard));

    for (auto at = suspects_.begin(); at != suspects_.end();) {
        Suspect& one = at->second;
        const bool is_gone = one.locked.empty() && one.leftovers.empty() && !one.is_being_checked;
        if (is_gone) {
            for (const ShardId shard : one.lapsed)
                peers_.cluster.transactions->lapsed.set(shard, at->first, false);
        } else if (now_ms >= one.next_check_ms && !std::exchange(one.is_being_checked, true)) {
            sender_.ping(at->first, [this, id = at->first](StepSender::Ping answer) { on_ping(id, answer); });
        }
        if (one.abandoned_at_ms && !one.attempt.is_linearizable && !one.attempt.moves_keys &&
            now_ms - *one.abandoned_at_ms >= kLapseAfterMs)
            lapse(one);
        at = is_gone ? suspects_.erase(at) : std::next(at);
    }
}

void LockSweeper::sweep(ShardId shard) {
    const bool has_tables = peers_.cluster.transactions->shards.tables(shard) != 0;
    std::unique_lock guard(peers_.local.store().shard_lock(shard), std::defer_lock);
    if (has_tables && !guard.try_lock()) return;
    for (const AttemptId& id : std::exchange(found_[shard], {})) {
        std::erase(suspects_.at(id).locked, shard);
        std::erase(suspects_.at(id).leftovers, shard);
        std::erase(suspects_.at(id).with_parts, shard);
    }
    if (!has_tables) return;

    for (const bool is_linearizable : {false, true}) {
        if (!is_responsible_for(shard, is_linearizable)) continue;
        const StoredLocks stored(*worker_.run.cells, shard, is_linearizable);
        const bool is_sound = stored.read([&](const LockTable& table) {
            for (const AttemptLock& lock : table.locks()) {
                Suspect& one = suspect(found_[shard].emplace_back(lock.attempt), is_linearizable,
                                       peers_.local.wall_ms() - lock.locked_ms);
                one.attempt.primary = lock.primary;
                one.attempt.moves_keys = lock.moves_keys;
                one.locked.push_back(shard);
            }
            for (const AttemptId& id : table.leftovers()) {
                Suspect& one = suspect(found_[shard].emplace_back(id), is_linearizable, 0);
                one.leftovers.push_back(shard);
                if (!table.parts_of(id).empty()) one.with_parts.push_back(shard);
            }
        });
        if (!is_sound) peers_.runner.check_pages(stored.name());
    }
}

/// While a handover waits, the two replicas each take the other for the coordinator. So a replica that is in
/// sync and claims the shard checks its leaderless locks too.
bool LockSweeper::is_responsible_for(ShardId shard, bool is_linearizable) const {
    if (is_linearizable) return serves_group_of(peers_.plans.ring(), peers_.cluster, shard);
    const ShardPlan& plan = peers_.plans.plan(shard);
    return remote_coordinator_of(plan) == 0 ||
           (plan.self_owns() && !plan.taken && peers_.cluster.settled(shard));
}

LockSweeper::Suspect& LockSweeper::suspect(const AttemptId& id, bool is_linearizable, int64_t age_ms) {
    const int64_t now_ms = peers_.clock.now_ms();
    // After a failover or a restart, clients have already waited before this node first sees the lock.
    const Peer* const executor = peers_.plans.topology().peer(id.node);
    const bool has_failed = executor != nullptr && executor->liveness != Liveness::alive;
    const bool is_due = has_failed || age_ms >= kLockCheckIntervalMs;
    const Suspect fresh{.attempt = {id, is_linearizable},
                        .running_at_ms = now_ms,
                        .next_check_ms = now_ms + (is_due ? 0 : kLockCheckIntervalMs)};
    return suspects_.try_emplace(id, fresh).first->second;
}

void LockSweeper::on_ping(const AttemptId& id, StepSender::Ping answer) {
    Suspect& one = suspects_.at(id);
    if (answer == StepSender::Ping::running) {
        one.running_at_ms = peers_.clock.now_ms();
        one.abandoned_at_ms.reset();
        return end_check(id);
    }
    if (!one.abandoned_at_ms) one.abandoned_at_ms = peers_.clock.now_ms();
    const SharedStepPort port = sender_.port(Consistency::local_quorum);
    if (!one.locked.empty()) {
        // No lock lapses while its recovery makes progress.
        const auto watched = std::make_shared<ProgressPort>(
            port, [this, id] { suspects_.at(id).abandoned_at_ms = peers_.clock.now_ms(); });
        return recover_attempt(watched, one.attempt, one.locked, [this, id](bool has_succeeded) {
            peers_.cluster.transactions->counters.recovered += has_succeeded ? 1 : 0;
            end_check(id);
        });
    }
    const auto then = [this, id](const StepReply&) { end_check(id); };
    if (!one.with_parts.empty())
        return port->send(one.attempt.step(StepKind::drop_parts, one.with_parts.front()), then);
    const bool is_needed = answer == StepSender::Ping::unanswered &&
                           peers_.plans.topology().peer(id.node) != nullptr &&
                           peers_.clock.now_ms() - one.running_at_ms < kAbortMarkLifeMs;
    if (one.leftovers.empty() || is_needed) return end_check(id);
    port->send(one.attempt.step(StepKind::forget, one.leftovers.front()), then);
}

void LockSweeper::end_check(const AttemptId& id) {
    Suspect& one = suspects_.at(id);
    one.is_being_checked = false;
    one.next_check_ms = peers_.clock.now_ms() + kLockCheckIntervalMs;
}

void LockSweeper::lapse(Suspect& suspect) {
    TransactionState& state = *peers_.cluster.transactions;
    for (const ShardId shard : suspect.locked) {
        if (std::ranges::count(suspect.lapsed, shard) != 0) continue;
        suspect.lapsed.push_back(shard);
        state.lapsed.set(shard, suspect.attempt.id, true);
        state.shards.note_lapse(shard);
    }
}

bool LockSweeper::finds_any_table() {
    bool has_found = false;
    for (ShardId shard = 0; shard < kShards && !has_found; ++shard) {
        if (peers_.cluster.transactions->shards.tables(shard) == 0) continue;
        const std::unique_lock guard(peers_.local.store().shard_lock(shard), std::try_to_lock);
        if (!guard) return true;
        for (const bool is_linearizable : {false, true})
            (void)StoredLocks(*worker_.run.cells, shard, is_linearizable).read([&](const LockTable&) {
                has_found = true;
            });
    }
    return has_found;
}

}  // namespace torc
