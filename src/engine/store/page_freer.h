// Frees the pages of deleted values and the records of flushed databases, in short steps.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <optional>

#include "engine/store/checkpointer.h"

namespace torc {

class PageFreer {
  public:
    PageFreer(StoreIndex& index, RecordStore& records, const Checkpointer& checkpointer)
        : index_(index), records_(records), checkpointer_(checkpointer) {}

    bool free_pages_step(int64_t now_ms);

  private:
    struct ColdPage {
        PageNumber number;
        LogAddress address;
    };

    void postpone(CondemnedValue condemned, int64_t now_ms);
    bool take_condemned(CondemnedValue& next, int64_t now_ms);
    Result<std::optional<PageOwner>> read_mark(const CondemnedValue& condemned);
    void free_page(const CondemnedValue& from, PageNumber number, std::vector<ColdPage>& cold);
    bool free_cold_pages(CondemnedValue& from, const std::vector<ColdPage>& cold, int64_t now_ms);

    StoreIndex& index_;
    RecordStore& records_;
    const Checkpointer& checkpointer_;
    WriteBatch batch_;
    std::vector<CondemnedValue> postponed_;
    int64_t postponed_at_ms_ = 0;
};

}  // namespace torc
