// Frees the pages of deleted values and the records of flushed databases, in short steps. The maintenance
// thread frees all of them. Eviction can't wait for that thread, and frees the pages that are in memory
// itself.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <mutex>
#include <optional>
#include <vector>

#include "engine/store/checkpointer.h"

namespace torc {

class PageFreer {
  public:
    PageFreer(StoreIndex& index, RecordStore& records, const Checkpointer& checkpointer)
        : index_(index), records_(records), checkpointer_(checkpointer) {}

    bool free_pages_step(int64_t now_ms);
    /// Frees some pages in memory. Returns false if there are none, or their shard is busy or the log is
    /// full. It never waits. Any number of threads, with no lock held.
    bool free_resident_step(WriteBatch& batch, int64_t now_ms);

  private:
    struct ColdPage {
        PageNumber number;
        LogAddress address;
    };

    /// What one hold of a shard's lock has done.
    struct Step {
        enum class Outcome : uint8_t { erased, flushed, busy };
        Outcome outcome = Outcome::erased;
        SlotId slot = 0;  // of the records
        PageNumber end = 0;
        std::vector<ColdPage> cold = {};
    };

    void postpone(CondemnedValue condemned, int64_t now_ms);
    bool take_condemned(CondemnedValue& next, int64_t now_ms);
    Result<std::optional<PageOwner>> read_mark(const CondemnedValue& condemned);
    std::unique_lock<ShardLock> lock_slot(SlotId slot, bool may_wait);
    void free_page(WriteBatch& batch, const CondemnedValue& from, PageNumber number, Step& step);
    Step erase_resident(WriteBatch& batch, const CondemnedValue& from, PageNumber first, bool may_wait,
                        int64_t now_ms);
    bool free_cold_pages(CondemnedValue& from, const Step& step, int64_t now_ms);
    bool free_some(CondemnedValue next, int64_t now_ms);
    bool free_some_resident(WriteBatch& batch, CondemnedValue next, int64_t now_ms);

    StoreIndex& index_;
    RecordStore& records_;
    const Checkpointer& checkpointer_;
    WriteBatch batch_;
    std::vector<CondemnedValue> postponed_;
    int64_t postponed_at_ms_ = 0;
};

}  // namespace torc
