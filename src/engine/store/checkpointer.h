// Checkpoints: a sweep that logs every dirty page whole, so that the deltas before it are needed no more.
//
// A sweep notes the log's last LSN and then locks each shard in turn. A delta up to that LSN was appended
// under its shard's lock, so the sweep either finds its page dirty, or a later record of the page is in the
// log already. The noted LSN then becomes the redo LSN, and compaction may take the segments up to it.
//
// Nothing about a checkpoint is stored. Recovery decides page by page (redo()), so it doesn't matter
// how far a sweep had come.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>

#include "engine/store/record_store.h"
#include "engine/store/store_index.h"

namespace torc {

class Checkpointer {
  public:
    Checkpointer(StoreIndex& index, RecordStore& records, uint64_t segment_bytes)
        : index_(index), records_(records), segment_bytes_(segment_bytes) {}

    bool checkpoint_step(bool is_urgent);
    void checkpoint();
    void limit_dirty_bytes(uint64_t bytes);
    bool is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn);
    CheckpointStats checkpoint_stats() const;
    Result<void> redo(RecoveryReport& report);
    bool has_lost_pages() const { return !segments_of_lost_pages_.empty(); }
    void want_checkpoint() { is_wanted_.store(true, std::memory_order_relaxed); }
    void set_room_for_images(bool has_room) { has_room_.store(has_room, std::memory_order_relaxed); }
    bool has_room_for_images() const { return has_room_.load(std::memory_order_relaxed); }

  private:
    struct Sweep {
        Lsn lsn = 0;  // the log's last when it began
        unsigned shard = 0;
        size_t left = SIZE_MAX;  // it has still to log that shard's dirty pages below this position
    };

    bool advance_redo_if_clean();
    bool is_checkpoint_due();
    void begin_sweep();
    bool sweep_some();
    void install_dirty(const RedoPage& wanted, Record* record, uint32_t link);
    void install_lost_key(const RedoPage& wanted);

    StoreIndex& index_;
    RecordStore& records_;
    const uint64_t segment_bytes_;
    std::vector<uint64_t> segments_of_lost_pages_;  // sorted ids; fixed after redo()
    std::atomic<bool> is_wanted_{false};
    std::atomic<bool> has_room_{true};  // on the disk
    std::atomic<uint64_t> count_{0}, bytes_{0};

    std::mutex mutex_;  // of the rest; taken before a shard's lock
    Lsn redo_lsn_ = 0;  // each delta up to here is followed by an image or a deletion of its page
    std::optional<Sweep> sweep_;
    uint64_t counted_from_ = 0;  // in Log::appended_bytes(): the growth since then makes a checkpoint due
    Lsn seen_lsn_ = 0;           // the log's last, and since when it is
    int64_t seen_at_ns_ = 0;
    WriteBatch batch_;
};

}  // namespace torc
