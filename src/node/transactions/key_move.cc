#include "node/transactions/key_move.h"

#include "base/check.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/workspace/key_changes.h"

namespace torc {

KeyMove::KeyMove(ExecutorParts& parts, const std::vector<std::string>& names, OnEnd done)
    : parts_(parts),
      ring_(parts.peers.plans.topology().ring),
      source_(shard_of(key_slot(names.front()))),
      is_linearizable_(is_linearizable_cell(*ring_, names.front())),
      done_(std::move(done)) {
    // As the oldest transaction it never gives way, so the busiest keys move too.
    const TransactionAge oldest{0, parts.worker.rng.next()};
    attempt_ = parts.begin_attempt(parts.sender.port(Consistency::local_quorum),
                                   {.age = oldest, .is_linearizable = is_linearizable_, .moves_keys = true});
    for (const std::string& name : names) {
        const auto [db, key] = split_cell_name(name);
        const auto& [from, to] =
            names_.emplace_back(name, ring_->state().colocation.rules.name_of(db, key).view());
        TORC_CHECK(from != to);
        (void)fetched_.find_or_want(from);
        (void)fetched_.find_or_want(to);
    }
}

void KeyMove::fetch() {
    std::vector<ShardStep> steps = fetched_.take_steps(StepKind::lock);
    std::ranges::stable_partition(steps, [this](const ShardStep& step) { return step.shard == source_; });
    const auto on_fetched = [this](const ShardStep& step, StepReply reply) {
        lacks_room_ |= !reply.text.empty() && step.shard != source_;
        is_stale_ |= !fetched_.add(step, std::move(reply));
    };
    attempt_->fetch(std::move(steps), on_fetched,
                    [this](const std::optional<TransactionAttempt::Failure>& failure) {
                        failure || is_stale_ ? give_up() : run();
                    });
}

void KeyMove::run() {
    constexpr std::string_view kTooLarge = "has a key above 1 GB, which can't move";
    const Colocation& colocation = ring_->state().colocation;
    if (parts_.peers.plans.ring().state().colocation != colocation) return give_up();
    if (lacks_room_ && colocation.phase == Colocation::Phase::moving)
        return give_up("has found no memory or disk space for the keys in their new slot");
    if (fetched_.bytes() > Workspace::kMaxBytes) return give_up(kTooLarge);
    if (fetched_.wanted() != 0) return fetch();

    KeyNews no_news;
    Workspace workspace(fetched_,
                        {.ring = *ring_, .is_linearizable = is_linearizable_, .now_ms = parts_.worker.now_ms},
                        no_news);
    uint64_t keys = 0;
    for (const auto& [from, to] : names_) keys += restate_move(workspace, from, to) ? 1 : 0;
    CommitRecord record = changes_of(workspace, true);
    if (!workspace.is_complete()) return fetch();
    if (workspace.is_too_large()) return give_up(kTooLarge);
    if (keys == 0 || !workspace.refusal.empty()) return give_up();
    std::exchange(attempt_, nullptr)
        ->commit(std::move(record), [&counters = parts_.peers.cluster.transactions->counters, keys,
                                     done = done_](CommitOutcome outcome) {
            if (outcome == CommitOutcome::committed) counters.moved_keys += keys;
            done(outcome == CommitOutcome::committed);
        });
}

void KeyMove::give_up(std::string_view failure) {
    if (!failure.empty())
        parts_.peers.cluster.transactions->key_moves.note_failure(ring_->epoch(), std::string(failure));
    attempt_->abort();
    const OnEnd done = done_;  // it may destroy this object
    done(false);
}

}  // namespace torc
