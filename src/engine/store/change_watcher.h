// Learns which keys of the store change, whoever changes them. Moving a value between memory and the disk is
// no change.
//
// Thread rule: the store calls it on any thread, under the key's lock, and possibly before it makes the
// change.
#pragma once

#include <array>
#include <atomic>
#include <string_view>

#include "base/types.h"

namespace torc {

class ChangeWatcher {
  public:
    virtual ~ChangeWatcher() = default;

    bool may_want(std::string_view name) const {
        return name.empty() ||
               first_bytes_[static_cast<uint8_t>(name.front())].load(std::memory_order_relaxed);
    }
    /// Only for names that may_want() has passed. `db` is a physical database.
    virtual void on_change(DbId db, const KeyRef& key) = 0;
    /// All shards are locked.
    virtual void on_flush(DbId db) = 0;

  protected:
    std::array<std::atomic<bool>, 256> first_bytes_{};  // of the names that it wants
};

}  // namespace torc
