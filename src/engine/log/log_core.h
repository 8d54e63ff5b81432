// The insides of Log, shared by log.cc (appending), log_flush.cc and log_sync.cc.
//
// Locks, in this order: sync_mutex and background_mutex (slow work, one thread each), the flushing flag (one
// writer), `lock` (instructions only). No I/O under `lock`.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/io/repeated_warning.h"
#include "base/spin_lock.h"
#include "engine/log/log.h"
#include "engine/log/log_buffer.h"
#include "engine/log/log_segment.h"
#include "engine/log/segment_set_writer.h"

namespace torc {

struct Log::Core {
    Core(SegmentSetWriter& set, const Clock& time, const Options& wanted)
        : segments(set), clock(time), options(wanted), refusals(clock), unsafe(clock), unsealable(clock) {}

    SegmentSetWriter& segments;
    const Clock& clock;
    const Options options;
    std::function<void()> on_progress;

    SpinLock lock;
    LogBuffer buffer;                                  // behind lock
    std::shared_ptr<LogSegment> active;                // likewise
    std::deque<std::shared_ptr<LogSegment>> unsealed;  // likewise; in LSN order, the active one last
    Lsn marked_lsn = 0;                                // likewise: of the last sync mark
    uint64_t most_records = UINT64_MAX;                // likewise: a segment with so many is closed

    std::atomic<bool> flushing{false};
    std::vector<std::string_view> pieces;  // the flusher's
    std::atomic<bool> directory_changed{false};

    std::mutex sync_mutex;
    std::mutex background_mutex;
    std::mutex message_mutex;
    std::string message;
    std::mutex growth_mutex;
    GrowthLimit growth_limit;  // behind growth_mutex

    RepeatedWarning refusals;    // of writes
    RepeatedWarning unsafe;      // recovering from a failed sync
    RepeatedWarning unsealable;  // segments

    // ---- with `lock` held
    /// The first LSN of a new millisecond.
    [[gnu::cold, gnu::noinline]] Lsn dated(Lsn next, int64_t now_ms) const {
        return std::max(next, static_cast<Lsn>(std::min(now_ms, clock.max_log_ms())) << 16);
    }
    void open_segment(Lsn base_lsn, uint64_t frame_bytes);
    void roll(Lsn last_lsn, uint64_t frame_bytes);
    /// Puts the header in front of the first frame of a segment.
    void begin_segment();

    /// The segment's file, made when it isn't there yet. Only by the flusher.
    Result<std::shared_ptr<File>> file_of(LogSegment& segment);
    void notify() {
        if (on_progress) on_progress();
    }
};

}  // namespace torc
