// The live log records of one shard up to a watermark, in the order of a table: one input of a merge.
//
// The index is in that order already, bucket by bucket. So the stream lists a chunk of buckets under the
// shard's lock, reads their records in the order of the log without it, and sorts them. A key that changes
// meanwhile may be missed, which does no harm: its new record lies above the watermark.
//
// One thread at a time, with no lock held. It blocks on the disk, and needs a few megabytes and the largest
// record.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/log/segment_set.h"
#include "engine/tier/merged_index.h"
#include "engine/tier/shard_tier.h"

namespace torc {

class LogStream {
  public:
    struct Item {
        StoredRecord stored;  // of a large record only the head, until take()
        uint64_t hash = 0;
        LogAddress address;
        LogAddress origin;  // ShardTier::origin_of()
        bool is_whole = true;

        TableEntry entry() const;
    };

    /// The log must be written up to the watermark of the tier's merge. `skips_unreadable`: records without a
    /// readable key are left out, instead of failing the stream.
    LogStream(SegmentSet& segments, MergedIndex& index, const ShardTier& tier, ShardId shard, Lsn watermark,
              bool skips_unreadable);

    /// True when refill() has to be called before front().
    bool needs_refill() const { return next_ == items_.size() && listed_.slot < end_slot_; }
    Result<void> refill();
    /// Null at the end.
    const Item* front() const { return next_ == items_.size() ? nullptr : &items_[next_]; }
    /// Completes and removes the front. The result is valid until the next call. Null if the record has been
    /// moved or replaced: then go on with needs_refill().
    Result<const Item*> take();

  private:
    /// A bucket of the index.
    struct Place {
        unsigned slot = 0;
        size_t space = 0;  // in spaces_
        uint64_t position = 0;
    };

    /// Lists buckets from listed_ on, and returns the first that it left out. The items are in the log's
    /// order.
    Place list_chunk(std::vector<Item>& items);
    /// False if a record has failed for the first time, so that the chunk has to be listed again.
    Result<bool> read_chunk(std::vector<Item>& items);
    /// Returns true the first time for each address.
    bool note_failure(LogAddress address);
    void keep_head(Item& item);

    SegmentSet& segments_;
    MergedIndex& index_;
    const ShardTier& tier_;
    const ShardId shard_;
    const unsigned end_slot_;
    const Lsn watermark_;
    const bool skips_unreadable_;
    const std::vector<SpaceId> spaces_;

    Place listed_;       // the next chunk begins here
    Place chunk_start_;  // of items_
    std::vector<Item> items_;
    size_t next_ = 0;
    bool has_taken_ = false;
    TablePoint last_point_;  // of the last record taken, with the next
    std::string last_key_;
    std::vector<LogAddress> failed_;  // sorted
    uint32_t size_hint_ = 512;
    uint64_t chunk_entries_ = 64;  // adapts to the size of the records
};

}  // namespace torc
