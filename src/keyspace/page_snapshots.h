// Values in pages as they were when another replica began to fetch them (collection_fetch.h), or when an RDB
// snapshot began (export/frozen_value.h). Nothing is copied until a page is about to change, so a snapshot
// costs what is written while it lives.
//
// Thread rule: each call, and each use of a snapshot, under the lock of its shard; but for expire().
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "keyspace/stored_pages.h"
#include "repl/paged/paged_atoms.h"

namespace torc {

struct PageSnapshot {
    uint64_t number = 0;
    std::string head;
    int64_t used_ms = 0;  // 0: expire() never closes it
    PageCheck check = {};
    PageCopies earlier = {};
    int64_t bytes = 0;                 // counted in the store's memory
    DbId db = 0;                       // physical
    ValueType type = ValueType::cell;  // of `head`

    PageOwner owner() const { return *page_owner(type, head); }
};

class PageSnapshots {
  public:
    static constexpr int64_t kIdleMs = 10'000;

    PageSnapshot& open(ShardId shard, std::string_view head, int64_t now_ms);
    /// Null when it has been closed.
    PageSnapshot* find(ShardId shard, uint64_t number);
    void close(Store& store, ShardId shard, const PageSnapshot& snapshot);
    /// Closes idle snapshots, and skips locked shards. Any thread.
    void expire(Store& store, int64_t now_ms);

    /// Call this before a page is changed, created or erased.
    void preserve(Store& store, SlotId slot, uint64_t collection, PageNumber page) {
        if (!shards_[shard_of(slot)].empty()) copy_page(store, slot, collection, page);
    }

  private:
    void copy_page(Store& store, SlotId slot, uint64_t collection, PageNumber page);

    std::array<std::list<PageSnapshot>, kShards> shards_;
    std::atomic<uint64_t> opened_{0}, closed_{0};
};

}  // namespace torc
