// The log records that are too corrupt to show their keys. Such a record stays in the index, so walks must
// know whether this copy still depends on it. It is *written off* once its shard has been recounted without
// it and has begun to catch up (keyspace/entries/damaged_copy.h).
//
// Pages that recovery couldn't rebuild don't show their keys either, so their slots wait here for a repair.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <utility>

#include "base/types.h"

namespace torc {

class LostRecords {
  public:
    using Addresses = std::set<uint64_t>;  // LogAddress::units
    using Slots = std::set<SlotId>;

    /// Asks for the record's repair. Returns false instead if it is written off.
    bool report(uint64_t address) {
        const std::lock_guard guard(mutex_);
        if (written_off_.contains(address)) return false;
        reported_.insert(address);
        return true;
    }
    Addresses take_reported() {
        const std::lock_guard guard(mutex_);
        return std::exchange(reported_, {});
    }
    void write_off(uint64_t address) {
        const std::lock_guard guard(mutex_);
        written_off_.insert(address);
        reported_.erase(address);
    }

    void report_page(SlotId slot) {
        const std::lock_guard guard(mutex_);
        slots_.insert(slot);
    }
    Slots take_slots_of_pages() {
        const std::lock_guard guard(mutex_);
        return std::exchange(slots_, {});
    }

  private:
    std::mutex mutex_;
    Addresses reported_, written_off_;
    Slots slots_;
};

}  // namespace torc
