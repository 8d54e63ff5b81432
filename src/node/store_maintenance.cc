#include "node/store_maintenance.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

constexpr int64_t kErrorWaitUs = 1'000'000;
// Between two steps of a checkpoint, so that it comes in small writes among those of the commands.
constexpr int64_t kCheckpointWaitUs = 500;
constexpr unsigned kPageStepsPerRound = 32;
constexpr int64_t kRecallEveryUs = 50'000, kShrinkEveryUs = 1'000'000;
constexpr int64_t kTableSizesEveryUs = 250'000;

}  // namespace

bool is_no_tombstone(ValueType type, std::string_view value) {
    if (type != ValueType::cell) return true;
    const auto cell = CellView::parse(value);
    return !cell || cell->exists();
}

void StoreMaintenance::start(Store& store, Scrubber::Found on_damaged) {
    store_ = &store;
    live_index_ = std::make_unique<StoreLiveIndex>(store);
    compaction_ = std::make_unique<Compaction>(store.segments(), store.log(), *live_index_, clock_);
    space_guard_ = std::make_unique<SpaceGuard>(store.segments(), store.log(), clock_);
    // The log has no limit before the first look, and clients may write before the first step.
    if (store.log_enabled()) space_guard_->look(compaction_limits(), true);
    scrubber_ = std::make_unique<Scrubber>(store.segments(), *live_index_, clock_, std::move(on_damaged));
    scrubber_->add_tables({[&store](ShardId shard) { return store.table_reader(shard); },
                           [&store](ShardId shard) { store.rewrite_table_soon(shard); }});
}

int64_t StoreMaintenance::step(bool is_saving) {
    keep_memory_limit();
    const bool is_merging = merge_step();
    const bool has_more = free_pages() || is_saving || is_merging;
    const bool sealing = store_->log_enabled() && store_->log().background_step();
    space_guard_->set_has_spare_files(archiver_(store_->log_enabled() && space_guard_->is_disk_short()));
    if (!store_->log_enabled()) return has_more ? 0 : kIdleWaitUs;
    const bool is_urgent = space_guard_->needs_checkpoint();
    const bool checkpointing = store_->checkpoint_step(is_urgent);
    const CompactionLimits limits = compaction_limits();
    const auto compacted = compaction_->step(space_guard_->limits(limits));
    space_guard_->hold_writers(store_->merges_lag());
    space_guard_->look(limits, sealing || checkpointing || is_merging || (compacted && !compacted->idle));
    store_->limit_dirty_bytes(space_guard_->dirty_limit_bytes());
    store_->set_room_for_images(space_guard_->has_room_for_checkpoint());
    if (!compacted) {
        compaction_trouble_.say("compaction: " + compacted.error().message);
        return is_saving || checkpointing || is_merging ? 0 : kErrorWaitUs;
    }
    if (sealing || has_more) return 0;
    if (space_guard_->needs_checkpoint() && !is_urgent) return 0;
    if (checkpointing) return is_urgent ? 0 : std::min(compacted->wait_us, kCheckpointWaitUs);
    return compacted->idle ? scrub_step() : compacted->wait_us;
}

CompactionLimits StoreMaintenance::compaction_limits() const {
    CompactionLimits limits{static_cast<uint64_t>(live_.segment_bytes.load()),
                            static_cast<uint64_t>(live_.compaction_max_space_percent.load()),
                            static_cast<uint64_t>(live_.compaction_rate_bytes_per_second.load())};
    limits.checkpoint_bytes = store_->checkpoint_stats().dirty_bytes;
    limits.table_bytes = table_sizes_.file_bytes;
    limits.largest_table_bytes = table_sizes_.largest_file_bytes;
    // With the keys in tables, the slack would be a large share of the directory.
    if (store_->tables_are_at_rest()) limits.slack_segments = 0;
    // A few percent of maxmemory for a job.
    if (const int64_t maxmemory = live_.maxmemory_bytes.load(); maxmemory != 0)
        limits.max_entries = std::min(limits.max_entries, static_cast<uint64_t>(maxmemory) / 1024);
    return limits;
}

void StoreMaintenance::keep_memory_limit() {
    store_->log().limit_memory(static_cast<uint64_t>(live_.maxmemory_bytes.load()));
    const int64_t now_us = clock_.monotonic_ns() / 1000;
    if (now_us >= next_recall_us_) {
        store_->recall_for_eviction(clock_.wall_ms(), is_no_tombstone);
        next_recall_us_ = now_us + kRecallEveryUs;
    }
    if (now_us >= next_shrink_us_) {
        store_->shrink_index();
        next_shrink_us_ = now_us + kShrinkEveryUs;
    }
}

/// Returns true when there is more to do.
bool StoreMaintenance::merge_step() {
    if (const int64_t now_us = clock_.monotonic_ns() / 1000; now_us >= next_table_sizes_us_) {
        table_sizes_ = store_->table_stats();
        next_table_sizes_us_ = now_us + kTableSizesEveryUs;
    }
    const auto merged = store_->merge_step(space_guard_->is_disk_short());
    if (!merged) merge_trouble_.say("merging into tables: " + merged.error().message);
    // The active segment can't be compacted, however much of it the merges have left dead.
    if (store_->tables_are_at_rest()) (void)space_guard_->close_dead_segment();
    return merged.value_or(false);
}

/// Works for a few milliseconds. Returns true when more pages are left to free.
bool StoreMaintenance::free_pages() {
    for (unsigned steps = 0; steps < kPageStepsPerRound; ++steps)
        if (!store_->free_pages_step(clock_.wall_ms())) return false;
    return true;
}

int64_t StoreMaintenance::scrub_step() {
    const auto rate = live_.scrub_bytes_per_second.load(std::memory_order_relaxed);
    const auto wait_us = scrubber_->step(static_cast<uint64_t>(rate));
    if (wait_us) return std::min(*wait_us, kIdleWaitUs);
    log_warning("scrubbing: {}", wait_us.error().message);
    return kErrorWaitUs;
}

}  // namespace torc
