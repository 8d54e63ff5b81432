// Runs one command, transaction or script on keys of any shards (docs/internals/transactions.md). It makes
// attempts (transaction/attempt.h) until one commits, and the client sees only that one.
//
//   start -> (gate) -> fetch -> run in a workspace -> commit -> reply
//     ^                  ^________/        |            |
//     |                   misses           | blocks     |
//     |____________________________________|____________| conflict or failure
//
// A command that only reads takes no locks at first: it checks afterwards that its keys haven't changed. One
// that writes leaves the keys that it only reads unlocked at first.
//
// Thread rule: the worker's thread. It belongs to its client, and must be in a shared_ptr.
#pragma once

#include "node/local/clients/cross_shard_command.h"
#include "node/local/dispatch/workspace_run.h"
#include "node/transactions/blocked_command.h"
#include "node/transactions/declared_keys.h"
#include "node/transactions/value_parts.h"
#include "node/transactions/watched_keys.h"
#include "transaction/attempt.h"

namespace torc {

class CrossShardTransaction final : public CrossShardCommand,
                                    public std::enable_shared_from_this<CrossShardTransaction> {
  public:
    /// It gives up after conflicts for this long.
    static constexpr int64_t kMaxConflictMs = 30'000;
    /// Each round of fetching repeats the whole command. So an attempt gives up after the first number of
    /// rounds, or after the second once it has held its locks for that long.
    static constexpr unsigned kMaxRuns = 5000, kMaxSlowRuns = 100;
    static constexpr int64_t kSlowAttemptMs = 8000;

    CrossShardTransaction(ExecutorParts& parts, const RouteInput& in, Consistency level);
    /// Aborts the attempt, unless it is committing.
    ~CrossShardTransaction() override;

    Outcome resume(const Prepared& command) override;
    bool has_blocked() const override { return blocked_.has_value(); }
    size_t footprint() const override { return try_.fetched.bytes(); }
    void on_timer();

  private:
    enum class Phase : uint8_t { starting, queued, awaiting_steps, runnable, blocked, finished };

    /// The state of one attempt.
    struct Try {
        std::shared_ptr<const RingTable> ring;
        std::shared_ptr<TransactionAttempt> attempt;  // null until the first fetch
        FetchedData fetched;
        std::optional<bool> is_linearizable;
        size_t declared_shards = 0;
        ValueParts large_values;
        int64_t time_ms = 0;
        uint64_t seed = 0;
        unsigned runs = 0;
        bool is_stale = false;                        // a key has changed between two fetches
        std::map<ShardId, std::string> lack_of_room;  // the error for adding data there
    };

    template <class Handle>
    auto while_alive(const Handle& handle);
    void enter(Phase phase);

    void start(Args args);
    void want_first_keys(Args args, const FetchedData& earlier);
    void want_watched_keys(DeclaredKeys::Names& unlocked);
    void wait_for_turn();
    void fetch_first();
    void fetch();
    void send_round(std::vector<ShardStep> steps, Phase next);
    bool run(Args args);
    unsigned max_runs() const;
    void conclude(Args args, const Workspace& workspace, CommitRecord record);
    bool lacks_locks(const Workspace& workspace) const;
    std::string refusal_of(Args args, const CommitRecord& record) const;
    bool may_stage() const;
    DeclaredKeys::Names shipped_keys(Args args) const;
    bool has_stale_names() const;
    bool is_too_late() const;
    void stage_and_commit(const std::shared_ptr<CommitRecord>& record);
    void commit(CommitRecord record);
    void on_commit(CommitOutcome outcome);

    void on_failure(TransactionAttempt::Failure failure);
    void retry_after_conflict();
    void forget_earlier_errors();
    void retry_after_error(std::string_view error);
    void finish_with(std::string_view reply);
    void refuse(std::string_view error);
    Outcome reply(const Prepared& command);

    bool yields_to_waiters() const;
    void enqueue(bool has_changed_keys);
    bool is_due() const;
    void wake_up();

    ExecutorParts& parts_;
    ClientCore& client_;
    const CommandSpec& spec_;
    const Consistency level_;
    const SharedStepPort port_;
    const std::shared_ptr<const WatchedKeys> watched_;  // may be null
    TransactionAge age_;
    Phase phase_ = Phase::starting;
    Try try_;
    std::optional<Gate::Place> place_;  // while the attempt waits for the gate or has it

    // ---- what earlier attempts have found
    unsigned lock_free_tries_ = 0;        // that are left
    bool locks_all_keys_ = false;         // also those that it only reads
    std::optional<ShardStep> contested_;  // the next attempt waits there before it takes other locks
    std::vector<std::string> used_keys_;  // of a command that may block, which needs no others
    int64_t began_ms_ = 0;                // monotonic, as are the next two
    std::optional<int64_t> contested_since_ms_;
    std::optional<int64_t> failing_since_ms_;
    bool is_sampled_ = false;
    RepeatedReplies repeated_;
    std::optional<BlockedCommand> blocked_;

    std::shared_ptr<WorkspaceResult> result_ = std::make_shared<WorkspaceResult>();
    std::string refusal_;
};

}  // namespace torc
