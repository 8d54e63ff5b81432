// One attempt of a transaction, on its executor: two-phase locking and two-phase commit, in which a lock is
// the shard's vote (docs/internals/transactions.md).
//
//   fetch() ... fetch()   lock the shards, as often as the command needs more
//   commit()              store the record in the primary shard, apply it in the others, and last there
//
// A lock step is never sent twice: any failure ends the attempt. So a lock that arrives late belongs to an
// attempt without a record, and no change is applied a second time.
//
// Thread rule: the port's thread. Pending steps keep the object alive, so it must be in a shared_ptr.
#pragma once

#include <set>

#include "transaction/completion.h"

namespace torc {

enum class CommitOutcome : uint8_t {
    committed,
    aborted,  // nothing was applied, or ever will be
    in_doubt,
};

class TransactionAttempt : public std::enable_shared_from_this<TransactionAttempt> {
  public:
    struct Terms {
        AttemptId id = {};
        TransactionAge age;
        bool is_linearizable = false;
        int64_t patience_ms = 0;  // for which commit() sends a step again
        /// Other nodes leave the attempt's locks alone while this lives.
        std::shared_ptr<void> registration = nullptr;
        bool moves_keys = false;
        /// The attempt takes its first lock alone. That costs a round trip, but it can wait there for any
        /// other attempt, where it would otherwise have to give way to an older one.
        bool expects_conflict = true;
        /// Its locks reserve dots for its changes. Only for leaderless keys.
        bool reserves_dots = false;
    };
    struct Failure {
        ShardStep step;
        StepReply reply;
    };
    using OnFetched = std::function<void(const ShardStep&, StepReply)>;
    using OnRoundEnd = std::function<void(std::optional<Failure>)>;
    using BeforeApply = std::function<void(std::function<void()> apply)>;

    TransactionAttempt(SharedStepPort port, Terms terms);

    /// Sends one round of `lock`, `read` or `validate` steps, at most one for each shard. The first lock ever
    /// names the primary shard. The first reply other than `done` aborts the attempt and ends the round.
    /// Reads after a lock need bus_since::kStepOptions. So do `read_part` and `stage`, of which a shard may
    /// get several.
    void fetch(std::vector<ShardStep> steps, OnFetched on_fetched, OnRoundEnd done);
    /// All shards of the record must be locked, and no round may be under way. An empty record confirms that
    /// the locks have held. If there are changes, `before_apply` is called once they are known to be
    /// committed, and their keys stay locked until it calls `apply`. It is left out if another node has
    /// applied them first.
    void commit(CommitRecord record, std::function<void(CommitOutcome)> done,
                BeforeApply before_apply = nullptr);
    /// After `committed`: those of shipped commands, by shard.
    const std::map<ShardId, std::string>& replies() const { return replies_; }
    /// Frees the locks. No callback follows. It does nothing after commit().
    void abort();

    bool has_locks() const { return !locked_.empty(); }

  private:
    void send_round(std::vector<ShardStep> steps, std::function<void()> then);
    void on_reply(const ShardStep& step, StepReply reply);
    void unlock(const std::vector<ShardId>& shards);
    void commit_in_one_step(ShardStep apply, std::function<void(CommitOutcome)> done);
    void commit_by_record(CommitRecord record, std::function<void(CommitOutcome)> done,
                          BeforeApply before_apply);
    void apply_committed(CommitRecord record, std::function<void(CommitOutcome)> done);
    CommitOutcome outcome_without_success(const StepReply& reply, bool was_in_doubt);
    int64_t deadline_ms() const { return port_->now_ms() + terms_.patience_ms; }

    const SharedStepPort port_;
    const Terms terms_;
    AttemptRef ref_;
    std::set<ShardId> locked_;
    bool is_open_ = true;  // neither aborted nor committing
    bool has_parts_ = false;
    std::map<ShardId, std::string> replies_;
    OnFetched on_fetched_;
    OnRoundEnd on_round_end_;
};

}  // namespace torc
