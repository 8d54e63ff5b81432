// The log records that are too corrupt to show their keys. Such a record stays in the index, so walks must
// know whether this copy still depends on it. It is *written off* once its shard has been recounted without
// it and has begun to catch up (keyspace/entries/damaged_copy.h).
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <utility>

namespace torc {

class LostRecords {
  public:
    using Addresses = std::set<uint64_t>;  // LogAddress::units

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

  private:
    std::mutex mutex_;
    Addresses reported_, written_off_;
};

}  // namespace torc
