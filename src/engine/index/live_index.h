// What compaction asks of the index: is this record the one that counts, and take this new address for it.
#pragma once

#include <cstdint>

#include "base/types.h"
#include "engine/format/space.h"
#include "engine/format/address.h"
#include "engine/format/format.h"
#include "engine/index/shard_lock.h"

namespace torc {

/// All under the lock of the slot's shard, unless a call says otherwise.
class LiveIndex {
  public:
    virtual ~LiveIndex() = default;
    virtual ShardLock& shard_lock(ShardId shard) = 0;
    /// Hints, for many keys first the one, then the other: refers_to() and relocate() will look there soon.
    virtual void prefetch_bucket(SpaceId, SlotId, uint64_t /*hash*/) {}
    virtual void prefetch_record(SpaceId, SlotId, uint64_t /*hash*/) {}
    virtual bool refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) = 0;
    /// The entry that refers to `from` refers to `to` afterwards, and the live bytes move along. False when
    /// there's none: the record has been replaced meanwhile.
    virtual bool relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to,
                          uint32_t padded_size) = 0;

    /// No lock. Whether recovery may need page deltas from this segment, although no entry refers to them.
    virtual bool is_needed_for_redo(uint64_t /*segment_id*/, Lsn /*highest_lsn*/) { return false; }
    /// No lock. Whether a table may hold the key that the tombstone deletes.
    virtual bool hides_table_record(const format::HintEntry& /*tombstone*/) { return false; }
    /// No lock. Whether a table may hold records that a flush record hides.
    virtual bool hides_table_records(DbId /*db*/, Lsn /*flushed_at*/) { return false; }
    /// No lock. Damage was found that a dirty page may depend on, so such pages should be logged whole soon.
    virtual void want_checkpoint() {}
};

}  // namespace torc
