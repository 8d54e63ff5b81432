// The store's housekeeping: freeing pages, sealing segments, checkpoints, compaction and scrubbing.
//
// Thread rule: start() once, after the store has loaded. Then one thread at a time calls step(), which blocks
// on the disk, and any thread may read the statistics.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/config/config.h"
#include "base/io/repeated_warning.h"
#include "engine/maintenance/compaction.h"
#include "engine/maintenance/scrubber.h"
#include "engine/maintenance/space_guard.h"
#include "engine/store.h"
#include "engine/store_live_index.h"

namespace torc {

/// False for a cluster's record of a deleted key, which is not worth reading into memory.
bool is_no_tombstone(ValueType type, std::string_view value);

class StoreMaintenance {
  public:
    /// The wait between two steps when there is nothing to do.
    static constexpr int64_t kIdleWaitUs = 100'000;

    StoreMaintenance(const LiveSettings& live, const Clock& clock) : live_(live), clock_(clock) {}

    /// step() calls `on_damaged` for each live record that the scrubber finds corrupt.
    void start(Store& store, Scrubber::Found on_damaged);
    /// step() calls it between sealing and compaction, and also while the log is off. It returns true while
    /// it keeps files that it will remove when the disk is short.
    using Archiver = std::function<bool(bool is_disk_short)>;
    void set_archiver(Archiver archiver) { archiver_ = std::move(archiver); }
    /// Does a bounded amount of work, and returns the microseconds to wait before the next step. Errors are
    /// logged. `is_saving`: the calling thread has a save to continue, so it neither waits nor scrubs.
    int64_t step(bool is_saving);

    CompactionStats compaction_stats() const { return compaction_->stats(); }
    ScrubStats scrub_stats() const { return scrubber_->stats(); }

  private:
    CompactionLimits compaction_limits() const;
    void keep_memory_limit();
    bool merge_step();
    bool free_pages();
    int64_t scrub_step();

    const LiveSettings& live_;
    const Clock& clock_;
    Store* store_ = nullptr;
    Archiver archiver_ = [](bool) { return false; };
    int64_t next_recall_us_ = 0, next_shrink_us_ = 0;
    std::unique_ptr<StoreLiveIndex> live_index_;
    std::unique_ptr<Compaction> compaction_;
    std::unique_ptr<SpaceGuard> space_guard_;
    std::unique_ptr<Scrubber> scrubber_;
    TableStats table_sizes_;  // for the space guard; too costly to add up in each step
    int64_t next_table_sizes_us_ = 0;
    RepeatedWarning compaction_trouble_{clock_};
    RepeatedWarning merge_trouble_{clock_};
};

}  // namespace torc
