#include "engine/maintenance/space_guard.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

constexpr int64_t kRhythmNs = 5'000'000;
constexpr int64_t kCompactionTimeoutNs = 5'000'000'000;   // for compaction to free something
constexpr int64_t kTimeoutWithoutRoomNs = 1'000'000'000;  // without room even for a hint file
constexpr uint64_t kUnlimited = 1ULL << 60;               // low enough to be added to
constexpr uint64_t kHeadStart = 2;  // segments by which compaction begins below the bound
constexpr uint64_t kPercentWhenShort = 120;
constexpr uint64_t kMaxReserve = 4 << 20;
constexpr uint64_t kMinReserve = 64 << 10;
constexpr uint64_t kDeadWorthClosing = 64 << 10;
/// Writers are slow if they fill no segment in one period. A trim begins compaction jobs for kTrimNs.
constexpr int64_t kTrimPeriodNs = 20'000'000'000, kTrimNs = 3'000'000'000;

/// How many more segments writers may fill. Each unsealed one will need an inode for its hint file, and the
/// spare inodes must suffice for them. Writers don't wait for sealing that has failed.
uint64_t segments_ahead(uint64_t unsealed, bool is_working) {
    constexpr uint64_t kMaxUnsealed = ReservedDisk::kSpareInodes / 2;
    if (unsealed < kMaxUnsealed) return kMaxUnsealed - unsealed;
    return is_working ? 0 : 1;
}

}  // namespace

SpaceGuard::SpaceGuard(SegmentSet& segments, Log& log, const Clock& clock)
    : segments_(segments), log_(log), clock_(clock), full_(clock) {
    last_total_ = measure().total;
    appended_before_period_ = last_appended_ = log_.appended_bytes();
    period_began_ns_ = clock_.monotonic_ns();
}

SpaceGuard::Use SpaceGuard::reported_use() const {
    const uint64_t buffered = log_.buffered_bytes();
    const uint64_t free =
        std::min(segments_.disk().free_bytes(segments_.directory()).value_or(kUnlimited), kUnlimited);
    return {.total = segments_.total_bytes() + buffered,
            .live = segments_.live_bytes(),
            .free = free > buffered ? free - buffered : 0};
}

SpaceGuard::Use SpaceGuard::measure() const {
    Use use = reported_use();
    use.is_at_hidden_limit = failed_refills_ != 0;
    if (use.is_at_hidden_limit && !lacks_inodes_)
        use.free = std::min(use.free, segments_.disk().reserved_bytes());
    return use;
}

uint64_t SpaceGuard::floor_of(const Use& use, const CompactionLimits& configured) {
    const uint64_t eighth = (use.total + configured.table_bytes + use.free) / 8;
    // Without a merge, deleting keys of a table would free nothing.
    const uint64_t for_merge = configured.largest_table_bytes + configured.largest_table_bytes / 4;
    return std::min(configured.segment_bytes, eighth) + std::min(for_merge, eighth);
}

bool SpaceGuard::is_short(const Use& use, const CompactionLimits& configured) {
    return use.is_at_hidden_limit || use.free < floor_of(use, configured) +
                                                    kHeadStart * configured.segment_bytes +
                                                    configured.checkpoint_bytes;
}

CompactionLimits SpaceGuard::limits(const CompactionLimits& configured) {
    CompactionLimits now = configured;
    now.slack_segments -= std::min(now.slack_segments, kHeadStart);
    if (looked_at_ns_ < trims_until_ns_) now.slack_segments = 0;
    if (is_holding_) now.bytes_per_second = 0;
    const Use use = measure();
    if (!is_short(use, configured)) return now;
    now.max_space_percent = std::min(now.max_space_percent, kPercentWhenShort);
    now.slack_segments = 0;
    // Deletions may have used up the free space. A job may then take half of the reserve.
    const uint64_t room = std::max(use.free, segments_.disk().reserved_bytes() / 2);
    // The last quarter is for hint files and the manifest.
    now.room_bytes = (room - std::min(room, configured.checkpoint_bytes)) / 4 * 3;
    return now;
}

/// The ceiling rises at once, but falls only as fast as compaction frees space.
uint64_t SpaceGuard::room_by_bound(const Use& use, uint64_t appended, const CompactionLimits& configured) {
    balance_ +=
        static_cast<int64_t>(last_total_ + (appended - last_appended_)) - static_cast<int64_t>(use.total);
    last_total_ = use.total;
    last_appended_ = appended;
    if (balance_ > 0) {
        ceiling_ -= std::min(ceiling_, static_cast<uint64_t>(balance_) / 2);
        balance_ = 0;
        gained_at_ns_ = looked_at_ns_;
    }
    ceiling_ = std::max(space_bound(use.live, configured),
                        std::min(ceiling_, use.total + kHeadStart * configured.segment_bytes));
    return ceiling_ > use.total ? ceiling_ - use.total : 0;
}

void SpaceGuard::look(const CompactionLimits& configured, bool is_working) {
    const int64_t now = clock_.monotonic_ns();
    if (is_working && now - looked_at_ns_ < kRhythmNs) return;
    looked_at_ns_ = now;
    const uint64_t unsealed = segments_.unsealed_log_segments().size();
    keep_reserve(configured, unsealed);
    is_working |= failed_refills_ == 1;  // one failure may not last
    const uint64_t appended = log_.appended_bytes();
    const Use use = measure();
    uint64_t by_bound = room_by_bound(use, appended, configured);
    by_bound -= std::min(by_bound, configured.checkpoint_bytes);

    const uint64_t floor = floor_of(use, configured);
    uint64_t by_disk = use.free - std::min(use.free, floor + configured.checkpoint_bytes);
    if (use.is_at_hidden_limit) by_disk = 0;
    // A small delta can make a large page dirty. Until the next look, the floor covers those pages.
    is_short_ = is_short(use, configured);
    dirty_limit_bytes_ = is_short_ ? 0 : configured.checkpoint_bytes + floor / 2;
    if (is_refusing_ && by_disk < floor / 16) by_disk = 0;  // avoids flapping with each deletion
    has_room_for_checkpoint_ = use.free >= configured.checkpoint_bytes + floor / 16;
    // The checkpoint that begins with the next step lets compaction go on.
    if ((by_bound == 0 || by_disk == 0) && configured.checkpoint_bytes != 0 && has_room_for_checkpoint_)
        is_working = true;
    if (by_disk == 0 && !is_working) is_working = close_dead_segment();

    is_holding_ = by_bound == 0 || by_disk == 0;
    if (!is_holding_) gained_at_ns_ = now;
    if (now - gained_at_ns_ > (use.free < kMinReserve ? kTimeoutWithoutRoomNs : kCompactionTimeoutNs))
        is_working = false;
    if (!is_working && by_bound < configured.segment_bytes) {
        by_bound = configured.segment_bytes;
        if (by_disk != 0) gained_at_ns_ = now;
    }
    is_working |= is_short_ && has_spare_files_;
    is_refusing_ = by_disk == 0 && !is_working;
    if (is_refusing_ && use.is_at_hidden_limit)
        full_.say(fmt::format("The disk is full: {}. Writes that add data are refused; deletions still work",
                              lacks_inodes_ ? "it has no free inodes, or a quota on files is used up"
                                            : "it takes no more data, perhaps because of a quota"));
    else if (is_refusing_)
        full_.say(
            fmt::format("The disk is full: {} MB are free, {} MB are reserved for compaction. Writes that "
                        "add data are refused; deletions still work",
                        use.free >> 20, floor >> 20));
    else if (by_disk != 0)
        full_.over("The disk has room again");
    by_bound = std::min(by_bound, segments_ahead(unsealed, is_working) * configured.segment_bytes);
    if (holds_writers_) by_bound = 0;
    // Fast writers must wait for the look that finds the disk short, and not run into the refusal before it.
    if (has_spare_files_ && !is_short_) by_bound = std::min(by_bound, by_disk / 2);
    log_.limit_growth(
        {.by_bound = appended + by_bound, .by_disk = appended + by_disk, .room_is_coming = is_working});
    trim_slow_log(use, appended, configured);
}

/// Without this, the slack and the active segment would be most of a small store's directory.
void SpaceGuard::trim_slow_log(const Use& use, uint64_t appended, const CompactionLimits& configured) {
    if (looked_at_ns_ - period_began_ns_ < kTrimPeriodNs) return;
    const bool is_slow = appended - appended_before_period_ < configured.segment_bytes;
    period_began_ns_ = looked_at_ns_;
    appended_before_period_ = appended;
    CompactionLimits tight = configured;
    tight.slack_segments = 0;
    if (!is_slow || use.total <= space_bound(use.live, tight) + configured.segment_bytes / 4) return;
    (void)close_dead_segment();
    trims_until_ns_ = looked_at_ns_ + kTrimNs;
}

bool SpaceGuard::close_dead_segment() {
    const auto all = segments_.list();
    const bool worth_it = std::ranges::any_of(all, [](const SegmentInfo& info) {
        const uint64_t dead = info.bytes - std::min(info.bytes, info.live_bytes);
        return !info.sealed && dead >= kDeadWorthClosing && dead * 2 >= info.bytes;
    });
    return worth_it && log_.roll().has_value();
}

/// Other errors than a lack of space are ignored, because a later call tries again.
void SpaceGuard::keep_reserve(const CompactionLimits& configured, uint64_t unsealed_segments) {
    const auto lacks_space = [](const Result<void>& done) {
        return !done && done.error().kind == ErrorKind::no_space;
    };
    ReservedDisk& disk = segments_.disk();
    lacks_inodes_ = lacks_space(disk.reserve_inodes()) &&
                    disk.spare_inodes() < ReservedDisk::kSpareInodes / 2 + unsealed_segments;
    bool is_limited = lacks_inodes_;
    const uint64_t wanted = std::clamp(configured.segment_bytes / 4, kMinReserve, kMaxReserve);
    if (const uint64_t have = disk.reserved_bytes(); have < wanted) {
        const Use use = reported_use();
        if (!is_short(use, configured))
            is_limited |= lacks_space(disk.reserve(wanted));
        else if (use.free >= std::max(kMinReserve, 3 * have))  // more than the half that was just released
            (void)disk.reserve(std::min(wanted, (have + use.free) / 2));
    }
    failed_refills_ = is_limited ? failed_refills_ + 1 : 0;
}

}  // namespace torc
