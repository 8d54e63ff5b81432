// The background work on tables: it settles the shards after a start, and then runs the merges that the
// policy (merge_policy.h) asks for.
//
// Thread rule: the getters and help() are for any thread. All else needs mutex(). Except for the getters,
// calls hold no shard's lock, and block on the disk.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "base/time.h"
#include "engine/tier/merge_job.h"
#include "engine/tier/merge_policy.h"
#include "engine/tier/shard_settling.h"

namespace torc {

class TableMerger {
  public:
    /// The clock and the context's parts must outlive this. Shards with frozen keys are unsettled.
    TableMerger(const ShardMerge::Context& context, const Clock& clock, unsigned databases,
                uint64_t segment_bytes);

    std::mutex& mutex() { return mutex_; }
    void set_hook(TableHook* hook) { context_.hook = hook; }

    /// Does a bounded part of settling. Returns false when all shards are settled. `is_memory_exhausted`:
    /// writers should wait until then, because no merge can begin before.
    Result<bool> settle_step(bool is_memory_exhausted);
    /// As Store::settle_shard().
    Result<void> settle(ShardId shard, const ShardSettling::OnReplaced& on_replaced);
    /// Deals with one table that has a damaged block: rewrites it if `may_merge`, so that a start knows the
    /// damage too, and then recounts its shard. Returns false if none needs it. The shards must be settled.
    bool damage_step(bool may_merge);
    /// Does a bounded part of a merge that is due. Returns false when there is nothing to do now. The shards
    /// must be settled, and the log on. It sets `is_idle` by itself if the log doesn't grow.
    Result<bool> merge_step(MergeConditions conditions);
    /// As Store::help_merge().
    bool help();
    enum class Scope : uint8_t {
        changed,  // every shard that has changed
        tables,   // every table that can be read, after the log got a new base
    };
    Result<void> merge_all(Scope scope);
    /// Ends the running job. Call it before the log is switched off.
    void stop();

    bool is_settled() const { return unsettled_count_.load(std::memory_order_acquire) == 0; }
    bool has_exact_counts() const {
        return is_settled() && served_recount_requests_.load() == context_.tables.recount_requests();
    }
    bool lags() const { return lags_.load(std::memory_order_relaxed); }
    bool is_at_rest() const { return is_at_rest_.load(std::memory_order_relaxed); }
    void add_stats(TableStats& stats) const;

  private:
    Result<bool> settle_some(ShardId shard, const ShardSettling::OnReplaced& on_replaced);
    std::vector<ShardLoad> survey();
    ShardLoad load_of(ShardId shard, std::span<const SpaceId> spaces);
    void plan(MergeConditions conditions, int64_t now_ns);
    uint64_t min_spare_bytes() const;
    uint64_t free_disk_bytes() const;
    uint64_t compaction_room(uint64_t free_bytes) const;
    Result<void> merge_now(std::vector<ShardId> shards, const MergeJob::Terms& terms);
    void set_job(std::shared_ptr<MergeJob> job);
    Result<void> job_step();
    void end_job();

    ShardMerge::Context context_;
    const Clock& clock_;
    const unsigned databases_;
    const uint64_t segment_bytes_;

    std::mutex mutex_;
    std::vector<bool> is_unsettled_;
    unsigned next_unsettled_ = 0;
    std::vector<std::unique_ptr<ShardSettling>> settlings_;  // by shard
    std::mutex job_mutex_;  // helpers read job_ under it, so a change needs both mutexes
    std::shared_ptr<MergeJob> job_;
    std::vector<int64_t> retry_at_ns_;  // by shard, after a failure
    int64_t paused_until_ns_ = 0;
    int64_t surveyed_at_ns_ = 0;
    Lsn seen_lsn_ = 0;  // the log's last, and since when it is
    int64_t seen_at_ns_ = 0;
    bool has_merged_under_load_ = false;  // since the tables were last at rest

    std::atomic<unsigned> unsettled_count_{0};
    std::atomic<uint64_t> served_recount_requests_{0};
    std::atomic<bool> lags_{false}, is_at_rest_{false};
    std::atomic<uint64_t> merges_{0}, failed_merges_{0}, bytes_written_{0};
};

}  // namespace torc
