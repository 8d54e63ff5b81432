#include "engine/store/checkpointer.h"

#include <fmt/format.h>
#include <algorithm>
#include <utility>

#include "base/prefetch.h"
#include "engine/index/page_replay.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr uint64_t kSweptPerHold = 32 << 10;   // bytes, under a shard's lock
constexpr uint64_t kSweptPerStep = 256 << 10;  // bytes, and at most 1/16 of a segment
constexpr uint64_t kMaxDirtySegments = 8;
constexpr uint64_t kMaxSegmentsBetween = 3;   // two checkpoints: less than the slack of the bound on disk use
constexpr uint64_t kLoggedPerDirtyByte = 16;  // between two checkpoints, within that limit
constexpr int64_t kQuietBeforeSweepNs = 10'000'000'000;

/// Starts to load the pages that a sweep reaches after the one at `position`: first the header, then the
/// bytes.
void prefetch_below(DirtyPages& pages, size_t position) {
    constexpr size_t kHeadersAhead = 4, kBytesAhead = 2;
    if (position < kHeadersAhead) return;
    __builtin_prefetch(pages.at(position - kHeadersAhead).record);
    prefetch_rest(pages.at(position - kBytesAhead).record->value());
}

}  // namespace

/// Outside a sweep. True when no page has turned dirty since the last one began.
bool Checkpointer::advance_redo_if_clean() {
    const Lsn last = index_.log->last_lsn();
    if (index_.has_new_deltas.load()) return false;
    redo_lsn_ = last;
    counted_from_ = index_.log->appended_bytes();
    return true;
}

/// A checkpoint costs as many bytes as are dirty, so it waits until the log has grown by a multiple of them.
bool Checkpointer::is_checkpoint_due() {
    const int64_t now_ns = index_.clock.monotonic_ns();
    const Lsn last = index_.log->last_lsn();
    if (std::exchange(seen_lsn_, last) != last) seen_at_ns_ = now_ns;
    const uint64_t segment = segment_bytes_;
    const uint64_t distance =
        std::clamp(kLoggedPerDirtyByte * index_.dirty_bytes.load(std::memory_order_relaxed), segment / 4,
                   kMaxSegmentsBetween * segment);
    return is_wanted_.load(std::memory_order_relaxed) ||
           index_.log->appended_bytes() >= counted_from_ + distance ||
           now_ns - seen_at_ns_ >= kQuietBeforeSweepNs;
}

void Checkpointer::begin_sweep() {
    sweep_ = {.lsn = index_.log->last_lsn()};
    index_.has_new_deltas.store(false);  // after the LSN was read
    is_wanted_.store(false, std::memory_order_relaxed);
    counted_from_ = index_.log->appended_bytes();
}

/// One step of the sweep. False when the log takes nothing at the moment.
bool Checkpointer::sweep_some() {
    Sweep& sweep = *sweep_;
    WriteBatch& batch = batch_;
    if (!index_.log->has_room()) index_.log->flush();
    if (index_.log->state() != Log::State::ok) return false;
    const bool has_work = index_.dirty_count.load(std::memory_order_relaxed) != 0;
    if (has_work && !has_room_.load(std::memory_order_relaxed)) return false;
    const uint64_t budget = std::min(kSweptPerStep, segment_bytes_ / 16);
    uint64_t swept = 0;
    while (sweep.shard < kShards && swept <= budget && index_.log->has_room()) {
        StoreShard& shard = index_.shards[sweep.shard];
        const std::lock_guard guard(shard.lock);
        if (!index_.logging()) return false;
        records_.begin(batch, index_.clock.wall_ms());
        sweep.left = std::min(sweep.left, shard.dirty.size());
        while (sweep.left != 0 && batch.byte_size() <= std::min(kSweptPerHold, budget)) {
            prefetch_below(shard.dirty, --sweep.left);
            records_.log_whole(batch, shard.dirty.at(sweep.left));
        }
        swept += batch.byte_size();
        records_.commit(batch);
        if (sweep.left != 0) continue;
        shard.dirty.trim();
        ++sweep.shard;
        sweep.left = SIZE_MAX;
    }
    if (swept != 0) index_.log->flush();
    counted_from_ += swept;
    bytes_.fetch_add(swept, std::memory_order_relaxed);
    if (sweep.shard < kShards) return true;
    TORC_CHECK(sweep.lsn >= redo_lsn_);  // Invariant 22
    redo_lsn_ = sweep.lsn;
    sweep_.reset();
    count_.fetch_add(1, std::memory_order_relaxed);
    return true;
}

void Checkpointer::install_dirty(const RedoPage& wanted, Record* record, uint32_t link) {
    const SlotIndex w = index_.where(wanted.db, wanted.slot);
    record->set_address(index_.segments->address_of(wanted.image_segment, wanted.image_offset));
    record->set_access(records_.fresh_access(index_.clock.wall_ms()));
    index_.segments->add_live(record->address(), wanted.image_bytes);
    index_.insert_resident(w, wanted.hash, record);
    w.part.keys.add(1);
    DirtyPage& page = index_.make_dirty(wanted.db, wanted.slot, record, wanted.image_bytes);
    page.link = link;
    page.has_delta = true;
    page.bytes = logged_size(record);
    index_.dirty_bytes.fetch_add(uint64_t{page.bytes} - wanted.image_bytes, std::memory_order_relaxed);
}

/// The key must not look absent. No record begins at the address that it gets, so reading it finds
/// corruption.
void Checkpointer::install_lost_key(const RedoPage& wanted) {
    const SlotIndex w = index_.where(wanted.db, wanted.slot);
    index_.change_index(w, [&](HashIndex::Context& context) {
        w.table.insert(wanted.hash, IndexEntry::cold({wanted.last_delta.units + 1}), context);
    });
    w.part.keys.add(1);
}

bool Checkpointer::checkpoint_step(bool is_urgent) {
    const std::lock_guard guard(mutex_);
    if (!sweep_) {
        if (advance_redo_if_clean() || !(is_checkpoint_due() || is_urgent)) return false;
        begin_sweep();
    }
    return sweep_some();
}

void Checkpointer::checkpoint() {
    const std::lock_guard guard(mutex_);
    if (!sweep_ && advance_redo_if_clean()) return;
    begin_sweep();  // a sweep that is under way may have passed pages that are dirty again
    while (sweep_ && sweep_some()) {
    }
}

void Checkpointer::limit_dirty_bytes(uint64_t bytes) {
    index_.dirty_limit.store(std::min(bytes, kMaxDirtySegments * segment_bytes_), std::memory_order_relaxed);
}

bool Checkpointer::is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn) {
    const std::lock_guard guard(mutex_);
    if (highest_lsn > redo_lsn_ && !sweep_) advance_redo_if_clean();
    return highest_lsn > redo_lsn_ || std::ranges::binary_search(segments_of_lost_pages_, segment_id);
}

CheckpointStats Checkpointer::checkpoint_stats() const {
    return {.dirty_pages = index_.dirty_count.load(std::memory_order_relaxed),
            .dirty_bytes = index_.dirty_bytes.load(std::memory_order_relaxed),
            .checkpoints = count_.load(std::memory_order_relaxed),
            .checkpoint_bytes = bytes_.load(std::memory_order_relaxed)};
}

/// The last part of a start: pages whose newest record is a delta are rebuilt, and enter the index as the
/// dirty pages that they were.
///
/// A page that can't be rebuilt stays out of the index, so reading it fails. Nothing is written about it. Its
/// segments are kept from compaction instead: the next start then finds the page lost again, or whole if a
/// missing file is back.
Result<void> Checkpointer::redo(RecoveryReport& report) {
    const RedoPlan plan = std::exchange(report.redo, {});
    if (plan.pages.empty()) return {};
    auto replayed = replay_pages(*index_.segments, plan);
    if (!replayed) return fail(replayed.error());
    uint64_t lost = 0;
    for (size_t i = 0; i < plan.pages.size(); ++i) {
        const RedoPage& wanted = plan.pages[i];
        ReplayedPage& page = (*replayed)[i];
        const bool is_live_key = !holds_pages(wanted.db) && !wanted.is_given_up;
        report.keys += is_live_key ? 1 : 0;
        if (page.record == nullptr) {
            if (is_live_key) install_lost_key(wanted);
            if (holds_pages(wanted.db)) report.slots_of_lost_pages.push_back(wanted.slot);
            lost += is_live_key || holds_pages(wanted.db) ? 1 : 0;
            segments_of_lost_pages_.push_back(wanted.image_segment);
            continue;
        }
        install_dirty(wanted, page.record.release(), page.link);
    }
    is_wanted_.store(true, std::memory_order_relaxed);  // the redo LSN is zero until then
    if (segments_of_lost_pages_.empty()) return {};
    segments_of_lost_pages_.insert(segments_of_lost_pages_.end(), plan.segments.begin(), plan.segments.end());
    std::ranges::sort(segments_of_lost_pages_);
    if (lost == 0) return {};
    report.damaged_records += lost;
    report.messages.push_back(
        fmt::format("{}: {} keys or pages of large values can't be rebuilt, because changes to them are "
                    "damaged or missing. "
                    "Reads of them fail until the keys are deleted or replaced",
                    index_.segments->directory(), lost));
    return {};
}

}  // namespace torc
