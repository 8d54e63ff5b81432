// Keeps the log within its documented bound and off the end of the disk: tells the log how far it may grow
// (Log::limit_growth) and compaction how much to free.
//
//   bound    200 % of the live bytes and 4 segments. Compaction begins two segments earlier; a faster
//            writer waits at the bound. When the bound itself falls (many deletions), writers go on at half
//            the rate at which compaction frees.
//            A slow writer needs no such slack: its log is trimmed at a quarter of a segment above 200 %.
//   disk     The space below the floor is for compaction and deletions. Writers wait at the floor while
//            compaction can make room, and are refused when it can't. The reserve (reserved_disk.h)
//            helps if another process has filled the disk.
//   hidden   A quota or a lack of inodes doesn't show in the free space. The disk counts as full while the
//            reserve can't be refilled, or sealing would leave less than half of its inodes. Writers get at
//            most eight segments ahead of sealing.
//
// All leave room for the next checkpoint, which doesn't wait at them: until it is complete, compaction can't
// take the segments with page deltas. It waits only if somebody else has taken that room.
//
// Writers don't wait for a bound that compaction can't reach, as when tombstones or damage pin segments.
//
// One thread, that of compaction.
#pragma once

#include <cstdint>
#include <string>

#include "base/io/repeated_warning.h"
#include "base/time.h"
#include "engine/log/log.h"
#include "engine/log/segment_set.h"
#include "engine/maintenance/compaction_plan.h"

namespace torc {

class SpaceGuard {
  public:
    /// All must outlive this.
    SpaceGuard(SegmentSet& segments, Log& log, const Clock& clock);

    /// Adapts the configured limits of compaction to the present use of the disk.
    CompactionLimits limits(const CompactionLimits& configured);
    /// Call it after each step of compaction. `is_working`: running work may still free space.
    void look(const CompactionLimits& configured, bool is_working);

    /// Closes the active segment if most of it is dead. Returns whether it did.
    bool close_dead_segment();
    /// While on, look() lets writers wait whatever room there is.
    void hold_writers(bool on) { holds_writers_ = on; }
    /// While on, writers wait at a nearly full disk instead of being refused, because the caller will remove
    /// files.
    void set_has_spare_files(bool on) { has_spare_files_ = on; }

    /// As of the last look().
    bool is_disk_short() const { return is_short_; }
    /// As of the last look(): writers wait or the disk is nearly full, so a checkpoint shouldn't be put off.
    bool needs_checkpoint() const { return is_holding_ || is_short_; }
    /// As of the last look(). If not, a checkpoint would fill the disk, and deletions would fail too.
    bool has_room_for_checkpoint() const { return has_room_for_checkpoint_; }
    /// As of the last look(): the size that dirty pages may reach before the next one.
    uint64_t dirty_limit_bytes() const { return dirty_limit_bytes_; }

  private:
    struct Use {
        uint64_t total = 0;  // of the segments, with what is still buffered
        uint64_t live = 0;
        uint64_t free = 0;  // of the file system, without what is buffered
        bool is_at_hidden_limit = false;
    };
    /// Takes the file system's word for the free space.
    Use reported_use() const;
    Use measure() const;
    /// The bytes that stay free for compaction, merges and deletions.
    static uint64_t floor_of(const Use& use, const CompactionLimits& configured);
    static bool is_short(const Use& use, const CompactionLimits& configured);
    uint64_t room_by_bound(const Use& use, uint64_t appended, const CompactionLimits& configured);
    void trim_slow_log(const Use& use, uint64_t appended, const CompactionLimits& configured);
    void keep_reserve(const CompactionLimits& configured, uint64_t unsealed_segments);

    SegmentSet& segments_;
    Log& log_;
    const Clock& clock_;
    RepeatedWarning full_;
    uint64_t ceiling_ = UINT64_MAX;  // of the total
    uint64_t last_total_ = 0;
    uint64_t last_appended_ = 0;
    int64_t balance_ = 0;  // still to be taken off the ceiling; negative during a job
    int64_t looked_at_ns_ = 0;
    int64_t gained_at_ns_ = 0;     // when space was last freed, or no writer waited
    int64_t period_began_ns_ = 0;  // of the period in which the writers' speed is measured
    uint64_t appended_before_period_ = 0;
    int64_t trims_until_ns_ = 0;
    uint64_t dirty_limit_bytes_ = 0;
    uint64_t failed_refills_ = 0;  // consecutive calls of keep_reserve() that met a hidden limit
    bool lacks_inodes_ = false;    // that limit is on files and not on bytes
    bool has_room_for_checkpoint_ = true;
    bool is_short_ = false;
    bool is_holding_ = false;
    bool is_refusing_ = false;
    bool holds_writers_ = false;
    bool has_spare_files_ = false;
};

}  // namespace torc
