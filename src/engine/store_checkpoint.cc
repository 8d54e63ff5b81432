// Checkpoints: a sweep that logs every dirty page whole, so that the deltas before it are needed no more.
//
// A sweep notes the log's last LSN and then locks each shard in turn. A delta up to that LSN was appended
// under its shard's lock, so the sweep either finds its page dirty, or a later record of the page is in the
// log already. The noted LSN then becomes the redo LSN, and compaction may take the segments up to it.
//
// Nothing about a checkpoint is stored. Recovery decides page by page (store_redo.cc), so it doesn't matter
// how far a sweep had come.
#include <algorithm>

#include "base/prefetch.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr uint64_t kSweptPerHold = 32 << 10;   // bytes, under a shard's lock
constexpr uint64_t kSweptPerStep = 256 << 10;  // bytes, and at most 1/16 of a segment
constexpr uint64_t kMostDirtySegments = 8;
constexpr uint64_t kMostSegmentsBetween = 3;  // two checkpoints: less than the slack of the bound on disk use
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

void Store::Impl::log_whole(Store& store, WriteBatch& batch, const DirtyPage& page) {
    Record* const record = page.record;
    store.touch_value(batch, page.db, {record->key(), 0, page.slot}, record, record->value_size());
    batch.shards_.clear();  // an image tells nothing new, so no reply has to wait for it
}

/// Outside a sweep. True when no page has turned dirty since the last one began.
bool Store::Impl::advance_redo_if_clean() {
    const Lsn last = log->last_lsn();
    if (checkpoints.has_new_deltas.load()) return false;
    checkpoints.redo_lsn = last;
    checkpoints.counted_from = log->appended_bytes();
    return true;
}

/// A checkpoint costs as many bytes as are dirty, so it waits until the log has grown by as many.
bool Store::Impl::is_checkpoint_due() {
    const int64_t now_ns = clock.monotonic_ns();
    const Lsn last = log->last_lsn();
    if (std::exchange(checkpoints.seen_lsn, last) != last) checkpoints.seen_at_ns = now_ns;
    const uint64_t segment = options.log.segment_bytes;
    const uint64_t distance =
        std::clamp(dirty_bytes.load(std::memory_order_relaxed), segment / 4, kMostSegmentsBetween * segment);
    return checkpoints.is_wanted.load(std::memory_order_relaxed) ||
           log->appended_bytes() >= checkpoints.counted_from + distance ||
           now_ns - checkpoints.seen_at_ns >= kQuietBeforeSweepNs;
}

void Store::Impl::begin_sweep() {
    checkpoints.sweep = {.lsn = log->last_lsn()};
    checkpoints.has_new_deltas.store(false);  // after the LSN was read
    checkpoints.is_wanted.store(false, std::memory_order_relaxed);
    checkpoints.counted_from = log->appended_bytes();
}

/// One step of the sweep. False when the log takes nothing at the moment.
bool Store::Impl::sweep_some(Store& store) {
    Checkpoints::Sweep& sweep = *checkpoints.sweep;
    WriteBatch& batch = checkpoints.batch;
    if (!log->has_room()) log->flush();
    if (log->state() != Log::State::ok) return false;
    const bool has_work = dirty_count.load(std::memory_order_relaxed) != 0;
    if (has_work && !checkpoints.has_room.load(std::memory_order_relaxed)) return false;
    const uint64_t budget = std::min(kSweptPerStep, options.log.segment_bytes / 16);
    uint64_t swept = 0;
    while (sweep.shard < kShards && swept <= budget && log->has_room()) {
        Shard& shard = shards[sweep.shard];
        const std::lock_guard guard(shard.lock);
        if (!logging()) return false;
        store.begin(batch, clock.wall_ms());
        sweep.left = std::min(sweep.left, shard.dirty.size());
        while (sweep.left != 0 && batch.byte_size() <= std::min(kSweptPerHold, budget)) {
            prefetch_below(shard.dirty, --sweep.left);
            log_whole(store, batch, shard.dirty.at(sweep.left));
        }
        swept += batch.byte_size();
        store.commit(batch);
        if (sweep.left != 0) continue;
        shard.dirty.trim();
        ++sweep.shard;
        sweep.left = SIZE_MAX;
    }
    if (swept != 0) log->flush();
    checkpoints.counted_from += swept;
    checkpoints.bytes.fetch_add(swept, std::memory_order_relaxed);
    if (sweep.shard < kShards) return true;
    checkpoints.redo_lsn = sweep.lsn;
    checkpoints.sweep.reset();
    checkpoints.count.fetch_add(1, std::memory_order_relaxed);
    return true;
}

bool Store::checkpoint_step(bool is_urgent) {
    Impl& im = *impl_;
    const std::lock_guard guard(im.checkpoints.mutex);
    if (!im.checkpoints.sweep) {
        if (im.advance_redo_if_clean() || !(im.is_checkpoint_due() || is_urgent)) return false;
        im.begin_sweep();
    }
    return im.sweep_some(*this);
}

void Store::checkpoint() {
    Impl& im = *impl_;
    const std::lock_guard guard(im.checkpoints.mutex);
    if (!im.checkpoints.sweep && im.advance_redo_if_clean()) return;
    im.begin_sweep();  // a sweep that is under way may have passed pages that are dirty again
    while (im.checkpoints.sweep && im.sweep_some(*this)) {
    }
}

void Store::want_checkpoint() {
    impl_->checkpoints.is_wanted.store(true, std::memory_order_relaxed);
}

void Store::limit_dirty_bytes(uint64_t bytes) {
    impl_->dirty_limit.store(std::min(bytes, kMostDirtySegments * impl_->options.log.segment_bytes),
                             std::memory_order_relaxed);
}

void Store::set_room_for_images(bool has_room) {
    impl_->checkpoints.has_room.store(has_room, std::memory_order_relaxed);
}

bool Store::is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn) {
    Impl& im = *impl_;
    const std::lock_guard guard(im.checkpoints.mutex);
    if (highest_lsn > im.checkpoints.redo_lsn && !im.checkpoints.sweep) im.advance_redo_if_clean();
    return highest_lsn > im.checkpoints.redo_lsn ||
           std::ranges::binary_search(im.segments_of_lost_pages, segment_id);
}

CheckpointStats Store::checkpoint_stats() const {
    const Impl& im = *impl_;
    return {.dirty_pages = im.dirty_count.load(std::memory_order_relaxed),
            .dirty_bytes = im.dirty_bytes.load(std::memory_order_relaxed),
            .checkpoints = im.checkpoints.count.load(std::memory_order_relaxed),
            .checkpoint_bytes = im.checkpoints.bytes.load(std::memory_order_relaxed)};
}

}  // namespace torc
