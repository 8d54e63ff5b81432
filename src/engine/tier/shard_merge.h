// The merge of one shard's log records into a new table, in bounded steps.
//
//   begin     note the watermark, and freeze the superseded keys
//   write     merge the log's records up to the watermark with the old table's entries that still count
//             (the owner then syncs directory and log, and lists the new table in the manifest)
//   install   put the new table in place. Only the keys that changed since the watermark are superseded in it
//   drop      remove the merged entries from the index
//
// One thread at a time, with no shard's lock held. All calls may block on the disk and on the shard's lock.
// Merges of different shards may write and drop at the same time, but they begin and install one at a time.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/log/log.h"
#include "engine/table/table_writer.h"
#include "engine/tier/log_stream.h"
#include "engine/tier/table_hook.h"
#include "engine/tier/table_set.h"

namespace torc {

class ShardMerge {
  public:
    /// All must outlive the merge.
    struct Context {
        SegmentSet& segments;
        Log& log;
        MergedIndex& index;
        TableSet& tables;
        TableHook* hook = nullptr;
    };

    /// Begins the merge. Unless install() is called, abandon() must be.
    ShardMerge(const Context& context, ShardId shard, uint64_t table_id, bool skips_unreadable);

    ShardId shard() const { return listing_.shard; }
    /// Its size is that of the file so far.
    const ManifestTable& listing() const { return listing_; }
    /// About the size of the old table's entries that the new one will have.
    uint64_t surviving_bytes() const;
    bool is_written() const { return file_ != nullptr; }

    Result<void> write_step();
    void install();
    /// Returns false when the merge is over.
    bool drop_step();
    /// `may_be_listed`: the manifest on disk may name the new table, so its file has to stay.
    void abandon(bool may_be_listed);

  private:
    Result<void> open();
    /// Moves old_entry_ to the old table's next entry that counts, or at least passes one that doesn't.
    Result<void> advance_old();
    /// Both return the bytes that they handled.
    Result<uint64_t> write_old();
    Result<uint64_t> write_logged();
    int64_t due_ms_of(const TableEntry& entry);
    Result<void> pass_damage_on();
    Result<void> finish();

    const Context context_;
    ShardTier& tier_;
    ManifestTable listing_;
    const bool skips_unreadable_;

    // As of the watermark.
    std::shared_ptr<const ShardTable> old_;
    std::shared_ptr<const SupersededKeys> superseded_;
    DatabaseSet flushed_;

    std::unique_ptr<TableWriter> writer_;
    std::unique_ptr<TableHook::Builder> summary_;
    std::optional<LogStream> logged_;
    std::optional<TableCursor> cursor_;
    const TableEntry* old_entry_ = nullptr;
    bool has_more_old_ = false;
    std::vector<MergedRecord> merged_;
    std::shared_ptr<const Table> file_;

    // The next bucket to drop.
    std::vector<SpaceId> spaces_;
    size_t run_ = 0;  // counts spaces, then slots
    uint64_t position_ = 0;
};

}  // namespace torc
