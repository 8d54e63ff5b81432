// The keys that MIGRATE is moving to another server, on the node that coordinates them.
//
// A migration leases each key, so that two migrations can't overtake each other at the target. If the key
// changes during the transfer, the migration also holds its writers back until the next attempt has ended.
// Leases and holds end by themselves, since the migration's node may die.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "base/types.h"

namespace torc {

class MigratingKeys {
  public:
    struct Lease {
        std::string token;  // names the migration
        int64_t until_ms = 0;
        int64_t holds_until_ms = 0;  // writers wait until then
    };

    /// Grants or renews a lease. Returns false while another migration has the key.
    bool lease(DbId db, std::string_view key, Lease wanted, int64_t now_ms);
    /// Returns false, and changes nothing, if the key isn't leased under this token.
    bool release(DbId db, std::string_view key, std::string_view token);

    /// A cheap test that is true whenever holds() may be.
    bool holds_any(int64_t now_ms) const { return now_ms < holds_until_ms_.load(std::memory_order_relaxed); }
    /// True if writes to a key of this name have to wait, in any database.
    bool holds(std::string_view key, int64_t now_ms) const;

  private:
    struct Entry {
        DbId db = 0;
        Lease lease;
    };
    using Entries = std::multimap<std::string, Entry, std::less<>>;

    Entries::iterator find(DbId db, std::string_view key);

    mutable std::mutex mutex_;
    Entries entries_;
    int64_t next_sweep_ms_ = 0;
    std::atomic<int64_t> holds_until_ms_{0};  // the latest of all holds
};

}  // namespace torc
