// The store as compaction sees it.
#pragma once

#include "engine/index/live_index.h"
#include "engine/store.h"

namespace torc {

class StoreLiveIndex final : public LiveIndex {
  public:
    explicit StoreLiveIndex(Store& store) : store_(store) {}

    ShardLock& shard_lock(ShardId shard) override { return store_.shard_lock(shard); }
    void prefetch_bucket(SpaceId db, SlotId slot, uint64_t hash) override {
        store_.prefetch_bucket(db, {{}, hash, slot});
    }
    void prefetch_record(SpaceId db, SlotId slot, uint64_t hash) override {
        store_.prefetch_record(db, {{}, hash, slot});
    }
    bool refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) override {
        return store_.refers_to(db, slot, hash, address);
    }
    bool relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to,
                  uint32_t padded_size) override {
        return store_.relocate(db, slot, hash, from, to, padded_size);
    }
    bool is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn) override {
        return store_.is_needed_for_redo(segment_id, highest_lsn);
    }
    bool hides_table_record(const format::HintEntry& tombstone) override {
        return store_.hides_table_record(tombstone);
    }
    bool hides_table_records(DbId db, Lsn flushed_at) override { return store_.hides_table_records(db, flushed_at); }
    void want_checkpoint() override { store_.want_checkpoint(); }

  private:
    Store& store_;
};

}  // namespace torc
