// How much of a node's memory its search indexes may take (docs/internals/search.md#memory).
//
// Thread rule: a value, made anew for each decision.
#pragma once

#include <cstdint>
#include <memory>

#include "keyspace/indexing/index_set.h"

namespace torc {

struct MemoryLimit {
    int64_t bytes = 0;    // maxmemory, or the automatic limit; 0: none
    bool evicts = false;  // keys are deleted to keep it, and their part of an index goes with them
};

class IndexRoom {
  public:
    /// The store and the set must outlive it.
    IndexRoom(MemoryLimit limit, const Store& store, const IndexSet& set);

    /// True if clients must not add to the indexes, so that those stay whole and other keys have room.
    bool is_full() const;
    /// The changed keys that may wait for the indexes, so that those can't grow far beyond being full.
    int64_t max_backlog_keys() const;
    /// What one document may add to an index.
    uint64_t max_document_bytes() const;
    /// The memory of erased vectors, which new ones will use.
    uint64_t spare_bytes() const { return static_cast<uint64_t>(spare_bytes_); }

    /// True if an index is being built while the node is above its limit.
    bool needs_eviction() const { return is_building_ && used_bytes_ > limit_bytes_; }
    /// True if eviction is so far behind that builds must wait.
    bool pauses_builds() const { return used_bytes_ > limit_bytes_ + limit_bytes_ / 8; }

    /// Returns the index that has to stop, or null. Builds go first, and of those the largest.
    std::shared_ptr<KeptIndex> index_to_stop(bool has_eviction_failed) const;
    /// `wanted_bytes` is what the index was about to add, and `live_keys` those of its database.
    KeptIndex::Stop stop_of(const KeptIndex& index, uint64_t wanted_bytes, uint64_t live_keys) const;
    /// True if a stopped index has clearly more room than it had, or clearly fewer keys.
    bool may_fit_now(const KeptIndex::Stop& stop, uint64_t live_keys) const;
    /// True if a new build of the index would free much memory, and fits beside it.
    bool should_shrink(const KeptIndex& index) const;

  private:
    int64_t left_until_full() const;
    int64_t left_of_share() const;
    int64_t room_for_build() const;
    uint64_t keys() const { return store_.db_size(set_.place().physical_db()); }

    const Store& store_;
    const IndexSet& set_;
    bool evicts_;
    int64_t limit_bytes_, used_bytes_;
    int64_t index_bytes_ = 0, spare_bytes_ = 0, successor_bytes_ = 0, bytes_per_key_ = 1;
    bool is_building_ = false;
};

}  // namespace torc
