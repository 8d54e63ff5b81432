// Merges some shards one after another, and lists all their new tables with one replacement of the manifest.
//
// The log is synced first, because a table may reflect changes above its watermark. For example, it lacks a
// key that was overwritten during the merge. A crash before the manifest is replaced leaves only unlisted
// files.
//
// One thread, with no lock held. It blocks on the disk and on shard locks.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/tier/shard_merge.h"

namespace torc {

class MergeJob {
  public:
    struct Terms {
        uint64_t spare_disk_bytes = 0;  // a merge fails rather than leave less
        bool skips_unreadable = false;  // see LogStream
    };

    /// The job ends after as many of `shards` as make up some megabytes, but at least one.
    MergeJob(const ShardMerge::Context& context, std::vector<ShardId> shards, const Terms& terms);

    /// A few milliseconds of work, but for the syncs. After an error the job goes on without failed_shard().
    /// If there is none, the next step tries the same again.
    Result<void> step();
    bool is_over() const { return phase_ == Phase::over; }
    std::optional<ShardId> failed_shard() const { return failed_shard_; }
    /// Ends the job at once, or completes it if the manifest has been replaced.
    void stop();

    /// The tables that the job has listed.
    const std::vector<ManifestTable>& listed() const { return listed_; }

  private:
    enum class Phase : uint8_t { write, commit, drop, over };

    bool is_large_enough() const;
    Result<void> check_room(uint64_t bytes) const;
    Result<void> write();
    Result<void> commit();
    void drop();
    void end();

    const ShardMerge::Context context_;
    const std::vector<ShardId> shards_;
    const Terms terms_;
    Phase phase_ = Phase::write;
    size_t next_shard_ = 0;
    std::vector<std::unique_ptr<ShardMerge>> merges_;
    std::optional<ShardId> failed_shard_;
    uint64_t room_checked_at_ = 0;  // bytes of the table that is being written
    Lsn written_at_ = 0;            // the log's last LSN when the last table was complete
    bool may_be_listed_ = false;
    std::vector<ManifestTable> listed_;
};

}  // namespace torc
