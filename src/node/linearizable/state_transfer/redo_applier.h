// Applies a redo file to the store: first the cells and pages, then the entries, and last the position.
//
// Each key starts from a version that the leader had during the transfer, which may be ahead of the first
// entries. A whole cell or a deletion then takes the key back into step with the entries, and a delta fits
// only the version that it was made from, so skipping the others ends in the leader's last version. The same
// holds if a crash has left any part of the file applied.
//
// Errors: `corrupt` if the copy may be changed and can't be completed. After any other error the call may be
// repeated.
//
// Thread rule: on a thread that may block, one call at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>

#include "keyspace/cells/locked_cell.h"
#include "keyspace/entries/entry_applier.h"
#include "keyspace/watch.h"
#include "node/linearizable/state_transfer/redo_file.h"

namespace torc {

class RedoApplier {
  public:
    RedoApplier(Store& store, ClusterCore& cluster, WatchTable& watches, GroupId group,
                const RedoTarget& target);

    /// Applies a small file as one frame of the log. Without `may_grow` it is refused unless it only deletes.
    Result<void> apply_at_once(const RedoFile& file, bool may_grow, int64_t now_ms);
    /// For a file that isn't sealed: until the position is stored, a start gives up the copy.
    void mark_incomplete(int64_t now_ms);
    /// Applies about a megabyte. Returns true once all is applied, and the position stored.
    Result<bool> step(const RedoFile& file, int64_t now_ms);
    /// Afterwards: applies about a megabyte of the entries that follow, as one frame with their position.
    Result<void> step_tail(const RedoFile& tail, int64_t now_ms);
    /// Frees the pages that no key refers to, without blocking.
    void free_unnamed_pages();

    /// Rises with the entries of the tail.
    const RedoTarget& target() const { return target_; }
    uint64_t tail_offset() const { return tail_offset_; }
    /// The LSN of the last position that was stored.
    Lsn lsn() const { return lsn_; }

  private:
    struct Pages {
        SlotId slot = 0;
        PageOwner owner;
    };

    Result<void> apply_record(const RedoRecord& record, int64_t now_ms);
    Result<void> apply(std::string_view changes, const std::optional<RedoTarget>& target, bool skips_misfits,
                       int64_t now_ms);
    Result<void> store_pages(std::string_view body, int64_t now_ms);
    Result<void> store_head(std::string_view body, int64_t now_ms);
    Result<void> store_difference(std::string_view body, int64_t now_ms);

    CellStore cells_;
    WatchTable& watches_;
    const GroupId group_;
    RedoTarget target_;
    uint64_t offset_ = RedoFile::kBegin;
    std::deque<uint64_t> entries_;      // the offsets of the records that wait for the cells
    std::map<uint64_t, Pages> copies_;  // pages that no key names yet, by their number in the file
    uint64_t tail_offset_ = RedoFile::kBegin;
    Lsn lsn_ = 0;
};

/// The body of a record of RedoRecord::Kind::entries.
std::string entries_record(uint64_t last_number, int64_t time_ms, std::string_view changes);

/// The body of a record of RedoRecord::Kind::difference. It applies to the version with `base_digest`.
std::string difference_record(std::string_view key, uint64_t base_digest, const CopyDifference& difference);

/// Changes the pages of a collection, which count once the result is stored. Nothing unless the result has
/// the digest of the difference's head. It throws as join_difference() does.
std::optional<PagedJoin> merge_to_leaders_version(LockedCell& cell, const CopyDifference& difference);

/// Returns once the log is durable up to its present end, at once without a log. Errors may pass.
Result<void> sync_whole_log(Store& store);

}  // namespace torc
