#include "transaction/attempt.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "transaction/step_codec.h"

namespace torc {

TransactionAttempt::TransactionAttempt(SharedStepPort port, Terms terms)
    : port_(std::move(port)),
      terms_(std::move(terms)),
      ref_{terms_.id, terms_.is_linearizable, 0, terms_.moves_keys, terms_.reserves_dots} {}

void TransactionAttempt::fetch(std::vector<ShardStep> steps, OnFetched on_fetched, OnRoundEnd done) {
    TORC_CHECK(is_open_ && !steps.empty());
    on_fetched_ = std::move(on_fetched);
    on_round_end_ = std::move(done);
    const auto end_round = [this] { std::exchange(on_round_end_, nullptr)(std::nullopt); };
    if (has_locks() || steps.front().kind != StepKind::lock) return send_round(std::move(steps), end_round);

    ref_.primary = steps.front().shard;
    steps.front().is_first_lock = terms_.expects_conflict || steps.size() == 1;
    if (!terms_.expects_conflict) return send_round(std::move(steps), end_round);
    std::vector<ShardStep> first;
    first.push_back(std::move(steps.front()));
    steps.erase(steps.begin());
    send_round(std::move(first), [this, rest = std::move(steps), end_round]() mutable {
        send_round(std::move(rest), end_round);
    });
}

void TransactionAttempt::send_round(std::vector<ShardStep> steps, std::function<void()> then) {
    for (ShardStep& step : steps) {
        step.attempt = ref_.id;
        step.is_linearizable = ref_.is_linearizable;
        step.moves_keys = ref_.moves_keys;
        step.age = terms_.age;
        step.primary = ref_.primary;
        step.extends = step.kind == StepKind::lock && locked_.contains(step.shard);
        step.has_dots = step.kind == StepKind::lock && ref_.has_dots;
        step.is_under_locks = step.kind < StepKind::lock && has_locks() && !mutant("read-keeps-locks");
        has_parts_ |= step.kind == StepKind::stage;
    }
    const auto start = [this](ShardStep step, std::function<void(bool)> finished) {
        const auto sent = std::make_shared<ShardStep>(std::move(step));
        port_->send(*sent, [this, sent, finished = std::move(finished)](StepReply reply) {
            on_reply(*sent, std::move(reply));
            finished(is_open_);
        });
    };
    for_each_step(std::move(steps), start, [self = shared_from_this(), then = std::move(then)] {
        if (self->is_open_) then();
    });
}

void TransactionAttempt::on_reply(const ShardStep& step, StepReply reply) {
    const bool may_hold = step.kind == StepKind::lock &&
                          (reply.status == StepStatus::done || reply.status == StepStatus::in_doubt);
    if (!is_open_) {
        if (may_hold) unlock({step.shard});
        return;
    }
    if (may_hold) locked_.insert(step.shard);
    if (reply.status == StepStatus::done) return on_fetched_(step, std::move(reply));
    abort();
    std::exchange(on_round_end_, nullptr)(Failure{step, std::move(reply)});
}

void TransactionAttempt::abort() {
    if (std::exchange(is_open_, false)) unlock({locked_.begin(), locked_.end()});
}

/// Recovery frees the locks that this misses.
void TransactionAttempt::unlock(const std::vector<ShardId>& shards) {
    if (!shards.empty()) unlock_shards(port_, ref_, shards, [](bool) {});
}

void TransactionAttempt::commit(CommitRecord record, std::function<void(CommitOutcome)> done,
                                BeforeApply before_apply) {
    TORC_CHECK(std::exchange(is_open_, false) && has_locks());
    // The attempt takes no further lock, so the keys that it has only read are free to go.
    std::set<ShardId> only_read = std::exchange(locked_, {ref_.primary});
    for (const ShardChanges& changes : record) {
        TORC_CHECK(only_read.erase(changes.shard) == 1);  // Invariant 25
        locked_.insert(changes.shard);
    }
    only_read.erase(ref_.primary);
    unlock({only_read.begin(), only_read.end()});

    // A move must end in this attempt: another one could make a second copy of a key's elements.
    // Parts take several steps to apply, and an abort between them would leave half a value.
    if (locked_.size() > 1 || has_parts_ || ((ref_.moves_keys || before_apply) && !record.empty()))
        return commit_by_record(std::move(record), std::move(done), std::move(before_apply));
    commit_in_one_step(record.empty() ? ref_.step(StepKind::apply, ref_.primary)
                                      : ref_.apply_step(std::move(record.front())),
                       std::move(done));
}

void TransactionAttempt::commit_in_one_step(ShardStep apply, std::function<void(CommitOutcome)> done) {
    const bool has_changes = !apply.keys.empty();
    // A second leaderless coordinator could apply the changes again (invariant 3).
    const int64_t until_ms = has_changes && ref_.is_linearizable ? deadline_ms() : INT64_MIN;
    deliver_step(port_, std::move(apply), until_ms,
                 [self = shared_from_this(), has_changes, done = std::move(done)](const StepReply& reply,
                                                                                  bool was_in_doubt) {
                     self->replies_[self->ref_.primary] = reply.text;
                     if (reply.status == StepStatus::done || (!has_changes && mutant("reads-unconfirmed")))
                         return done(CommitOutcome::committed);
                     if (reply.status == StepStatus::partly_applied) return done(CommitOutcome::in_doubt);
                     done(self->outcome_without_success(reply, was_in_doubt && has_changes));
                 });
}

void TransactionAttempt::commit_by_record(CommitRecord record, std::function<void(CommitOutcome)> done,
                                          BeforeApply before_apply) {
    ShardStep step = ref_.step(StepKind::commit, ref_.primary);
    step.payload = encode_commit_record(record);
    deliver_step(port_, std::move(step), deadline_ms(),
                 [self = shared_from_this(), record = std::move(record), done = std::move(done),
                  before_apply = std::move(before_apply)](const StepReply& reply, bool was_in_doubt) mutable {
                     if (reply.status != StepStatus::done)
                         return done(self->outcome_without_success(reply, was_in_doubt));
                     if (!before_apply) return self->apply_committed(std::move(record), std::move(done));
                     before_apply([self, kept = std::make_shared<CommitRecord>(std::move(record)), done] {
                         self->apply_committed(std::move(*kept), done);
                     });
                 });
}

/// A linearizable key stays locked until recovery has applied its change.
void TransactionAttempt::apply_committed(CommitRecord record, std::function<void(CommitOutcome)> done) {
    apply_record(port_, ref_, std::move(record), deadline_ms(),
                 [self = shared_from_this(), done = std::move(done)](Applied applied) {
                     self->replies_ = std::move(applied.replies);
                     const bool is_certain =
                         self->ref_.is_linearizable ? !applied.is_partial : applied.is_exact;
                     done(is_certain ? CommitOutcome::committed : CommitOutcome::in_doubt);
                 });
}

/// For a step that would have committed the attempt. An abort leaves its mark while the attempt is
/// registered, so a linearizable attempt that has left no trace was committed by an earlier try.
CommitOutcome TransactionAttempt::outcome_without_success(const StepReply& reply, bool was_in_doubt) {
    if (!was_in_doubt || (reply.status == StepStatus::aborted && ref_.is_linearizable)) {
        unlock({locked_.begin(), locked_.end()});
        return CommitOutcome::aborted;
    }
    return reply.status == StepStatus::absent && ref_.is_linearizable ? CommitOutcome::committed
                                                                      : CommitOutcome::in_doubt;
}

}  // namespace torc
