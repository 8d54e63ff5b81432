// Merges some shards, and lists all their new tables with one replacement of the manifest.
//
// The log is synced first, because a table may reflect changes above its watermark. For example, it lacks a
// key that was overwritten during the merge. A crash before the manifest is replaced leaves only unlisted
// files.
//
// No merge belongs to a thread. Each call takes a merge that no other call is working on, or begins the next
// one, and puts it back after one step. So a helper may come and go at any time, and the owner can do the
// whole job alone. Only the owner replaces the manifest and puts the tables in place.
//
// Thread rule: help() is for any number of threads, and all else is for one owner. Callers hold no shard's
// lock, and block on the disk and on shard locks.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/tier/shard_merge.h"

namespace torc {

class MergeJob {
  public:
    struct Terms {
        uint64_t spare_disk_bytes = 0;  // a merge fails rather than leave less
        bool skips_unreadable = false;  // see LogStream
        size_t max_writers = 1;         // tables that are written at a time; each needs about 4 MB of memory
    };

    /// The job ends after as many of `shards` as make up some megabytes for each writer, but at least one.
    MergeJob(const ShardMerge::Context& context, std::vector<ShardId> shards, const Terms& terms);

    /// A few milliseconds of work, but for the syncs. If helpers have all the work, it waits for one of their
    /// steps. After an error, which may be a helper's, the job goes on without failed_shard() and begins no
    /// further merge. If there is no such shard, the next step tries the same again.
    Result<void> step();
    /// Does one step of writing a table or of dropping merged entries. Returns false if there is none to do.
    bool help();
    bool is_over() const { return phase_ == Phase::over; }
    std::optional<ShardId> failed_shard() const { return failed_shard_; }
    /// Waits for the helpers' steps. Then it ends the job, or completes it if the manifest has been replaced.
    void stop();

    /// The tables that the job has listed.
    const std::vector<ManifestTable>& listed() const { return listed_; }

  private:
    enum class Phase : uint8_t { write, commit, drop, over };
    using Lock = std::unique_lock<std::mutex>;
    /// A merge that needs more steps in this phase.
    struct Task {
        std::unique_ptr<ShardMerge> merge;
        uint64_t expected_bytes = 0;
        uint64_t room_checked_at = 0;  // bytes of its table
    };
    struct Failure {
        ShardId shard;
        Error error;
    };

    // These need mutex_. Those that are given the lock release it while they work.
    size_t tasks() const { return waiting_.size() + taken_; }
    bool is_large_enough() const;
    bool begin_merge();
    bool advance(Lock& lock);
    bool await_helper(Lock& lock);
    void end_writing(Task task, const Result<void>& written);

    Result<void> check_room(uint64_t bytes) const;
    Result<void> write(Task& task) const;
    Result<void> commit();
    void end();

    const ShardMerge::Context context_;
    const std::vector<ShardId> shards_;
    const Terms terms_;

    std::mutex mutex_;
    std::condition_variable step_ended_;
    Phase phase_ = Phase::write;  // only the owner changes it, so it may read it without the mutex
    bool is_stopping_ = false;
    size_t next_shard_ = 0;
    std::vector<Task> waiting_;
    size_t taken_ = 0;  // tasks that are in a step
    uint64_t ended_steps_ = 0;
    size_t writers_ = 1;                                // the most tables that were written at a time
    uint64_t expected_bytes_ = 0;                       // of the tables that are being written
    std::vector<std::unique_ptr<ShardMerge>> written_;  // the owner's alone in Phase::commit
    std::deque<Failure> failures_;                      // that step() has yet to return

    // The owner's.
    std::optional<ShardId> failed_shard_;
    Lsn written_at_ = 0;  // the log's last LSN when the last table was complete
    bool may_be_listed_ = false;
    std::vector<ManifestTable> listed_;
};

}  // namespace torc
