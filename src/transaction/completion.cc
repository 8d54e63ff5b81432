#include "transaction/completion.h"

#include "base/mutant.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

void apply_steps(const SharedStepPort& port, std::vector<ShardStep> steps, int64_t deadline_ms,
                 std::function<void(Applied)> done, Applied so_far = {}) {
    const auto applied = std::make_shared<Applied>(std::move(so_far));
    const auto start = [port, deadline_ms, applied](ShardStep step, std::function<void(bool)> finished) {
        const auto on_delivered = [applied, shard = step.shard, has_changes = !step.keys.empty(),
                                   finished = std::move(finished)](StepReply reply, bool was_in_doubt) {
            applied->is_complete &= !reply.is_failure();
            applied->is_exact &= !has_changes || (reply.status == StepStatus::done && !was_in_doubt);
            applied->is_exact &= !reply.was_recovered && !reply.is_failure();
            applied->is_partial |= reply.status == StepStatus::partly_applied;
            if (!reply.is_failure() && !reply.text.empty()) applied->replies[shard] = std::move(reply.text);
            finished(true);
        };
        deliver_step(port, std::move(step), deadline_ms, on_delivered);
    };
    for_each_step(std::move(steps), start, [applied, done = std::move(done)] { done(std::move(*applied)); });
}

}  // namespace

ShardStep AttemptRef::apply_step(ShardChanges changes) const {
    ShardStep apply = step(StepKind::apply, changes.shard);
    for (std::string& name : changes.keys) apply.keys.push_back({std::move(name)});
    apply.payload = std::move(changes.payload);
    return apply;
}

void apply_record(const SharedStepPort& port, const AttemptRef& attempt, CommitRecord record,
                  int64_t deadline_ms, std::function<void(Applied)> done) {
    std::vector<ShardStep> others, last = {attempt.step(StepKind::apply, attempt.primary)};
    for (ShardChanges& changes : record) {
        ShardStep& step = changes.shard == attempt.primary ? last.front() : others.emplace_back();
        step = attempt.apply_step(std::move(changes));
    }
    if (mutant("record-dropped-early")) others.swap(last);
    apply_steps(port, std::move(others), deadline_ms,
                [port, last = std::move(last), deadline_ms, done = std::move(done)](Applied so_far) mutable {
                    if (!so_far.is_complete) return done(so_far);
                    if (so_far.is_partial && last.front().moves_keys)
                        last.front().keys.clear();  // a key hasn't arrived
                    apply_steps(port, std::move(last), deadline_ms, std::move(done), std::move(so_far));
                });
}

void unlock_shards(const SharedStepPort& port, const AttemptRef& attempt, const std::vector<ShardId>& shards,
                   std::function<void(bool)> done) {
    std::vector<ShardStep> steps;
    steps.reserve(shards.size());
    for (const ShardId shard : shards) steps.push_back(attempt.step(StepKind::apply, shard));
    apply_steps(port, std::move(steps), INT64_MIN,
                [done = std::move(done)](const Applied& applied) { done(applied.is_complete); });
}

void recover_attempt(const SharedStepPort& port, const AttemptRef& attempt, std::vector<ShardId> shards,
                     std::function<void(bool)> done) {
    std::erase(shards, attempt.primary);
    const auto unlock = [port, attempt, shards = std::move(shards),
                         done = std::move(done)](const Applied& applied) {
        applied.is_complete ? unlock_shards(port, attempt, shards, done) : done(false);
    };
    port->send(attempt.step(StepKind::resolve, attempt.primary),
               [port, attempt, unlock](const StepReply& reply) {
                   if (reply.status != StepStatus::committed)
                       return unlock({.is_complete = !reply.is_failure()});
                   std::optional<CommitRecord> record = decode_commit_record(reply.text);
                   if (!record) return unlock({.is_complete = false});
                   apply_record(port, attempt, std::move(*record), INT64_MIN, unlock);
               });
}

}  // namespace torc
