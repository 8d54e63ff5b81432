// The node-wide state of cross-shard transactions (docs/internals/transactions.md). None of
// it is stored: the locks themselves are in the shards' lock tables.
#pragma once

#include <array>
#include <atomic>
#include <boost/unordered/unordered_flat_map.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "keyspace/cluster_state/key_move_board.h"
#include "transaction/sampler.h"
#include "transaction/step.h"

namespace torc {

/// Which shards have a lock table, and who waits for one to change.
///
/// Thread rule: a shard's state changes under its lock. Any thread may read it.
class LockedShards {
  public:
    /// `total` is kept equal to the number of tables in all shards.
    explicit LockedShards(std::atomic<int64_t>& total) : total_(total) {}

    int64_t tables(ShardId shard) const { return shards_[shard].tables.load(std::memory_order_relaxed); }
    uint64_t changes(ShardId shard) const { return shards_[shard].changes.load(); }

    /// A table of the shard has changed, and their number by `added`.
    void note_change(ShardId shard, int64_t added);
    /// Needs no lock. The waiting commands notice it at their next tick.
    void note_lapse(ShardId shard) { ++shards_[shard].changes; }
    /// Calls `wake` once, at the next change, on the thread that makes it.
    void wake_at_change(ShardId shard, std::function<void()> wake);

  private:
    struct Shard {
        std::atomic<int64_t> tables{0};
        std::atomic<uint64_t> changes{0};
        std::vector<std::function<void()>> waiting;
    };

    std::atomic<int64_t>& total_;
    std::array<Shard, kShards> shards_;
};

/// The last deletions in each shard. They tell whether a key that was absent, and still is, has existed in
/// between. A shard is recorded from its first position() on.
///
/// Thread rule: under the shard's lock.
class RecentDeletions {
  public:
    static constexpr size_t kKeptPerShard = 128;

    /// `entry` is the entry_hash() of the deleted cell.
    void note(const KeyRef& key, uint64_t entry) {
        if (Shard* const shard = shards_[key.shard()].get())
            shard->last[shard->count++ % kKeptPerShard] = {static_cast<uint32_t>(key.hash),
                                                           static_cast<uint32_t>(entry)};
    }
    uint64_t position(ShardId shard);
    /// False if no cell of the key, other than the one with `known_entry`, was deleted since that position.
    bool may_have_deleted(const KeyRef& key, uint64_t since, uint64_t known_entry);

  private:
    struct Deletion {
        uint32_t key = 0, entry = 0;
    };
    struct Shard {
        uint64_t count = 0;
        std::array<Deletion, kKeptPerShard> last;
    };

    std::array<std::unique_ptr<Shard>, kShards> shards_;
};

/// The attempts and blocked commands of which this node is the executor. Other nodes ask about them by
/// number.
///
/// Thread-safe.
class RunningAttempts {
  public:
    /// `first_number` must be random, so that another run of this node uses other numbers.
    explicit RunningAttempts(uint64_t first_number) : next_(first_number) {}

    uint64_t next_number() { return next_.fetch_add(1, std::memory_order_relaxed); }
    /// The number counts as running until the result is destroyed. `on_ping` may be empty.
    [[nodiscard]] std::shared_ptr<void> add(uint64_t number, std::function<void()> on_ping);
    /// Calls its `on_ping`. Returns false if it isn't running.
    bool ping(uint64_t number);

  private:
    std::atomic<uint64_t> next_;
    std::mutex mutex_;
    boost::unordered_flat_map<uint64_t, std::function<void()>> running_;
};

/// Abandoned leaderless locks that this node could not resolve. They no longer hold up its commands.
///
/// Thread-safe.
class LapsedLocks {
  public:
    /// The least time for which a lock holds.
    static constexpr int64_t kLapseMs = 3000;

    void set(ShardId shard, const AttemptId& attempt, bool has_lapsed);
    bool contains(ShardId shard, const AttemptId& attempt) const;

  private:
    mutable std::mutex mutex_;
    std::set<std::pair<ShardId, AttemptId>> lapsed_;
};

/// For INFO. All but `running` are sums over the node's life.
struct TransactionCounters {
    std::atomic<uint64_t> running{0}, committed{0}, failed{0}, retries{0}, lock_waits{0}, recovered{0},
        moved_keys{0};
};

struct TransactionState {
    TransactionState(std::atomic<int64_t>& lock_tables, uint64_t random)
        : shards(lock_tables), running(random) {}

    LockedShards shards;
    RecentDeletions deletions;
    RunningAttempts running;
    LapsedLocks lapsed;
    TransactionCounters counters;
    TransactionSampler sampler;
    KeyMoveBoard key_moves;
};

}  // namespace torc
