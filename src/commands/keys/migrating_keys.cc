#include "commands/keys/migrating_keys.h"

#include <algorithm>
#include <utility>

namespace torc {

MigratingKeys::Entries::iterator MigratingKeys::find(DbId db, std::string_view key) {
    const auto [first, last] = entries_.equal_range(key);
    const auto found = std::find_if(first, last, [db](const auto& entry) { return entry.second.db == db; });
    return found == last ? entries_.end() : found;
}

bool MigratingKeys::lease(DbId db, std::string_view key, Lease wanted, int64_t now_ms) {
    constexpr int64_t kSweepEveryMs = 10'000;
    const std::lock_guard guard(mutex_);
    if (now_ms >= next_sweep_ms_) {
        std::erase_if(entries_,
                      [now_ms](const auto& entry) { return entry.second.lease.until_ms <= now_ms; });
        next_sweep_ms_ = now_ms + kSweepEveryMs;
    }
    auto found = find(db, key);
    if (found == entries_.end()) found = entries_.emplace(key, Entry{db, {}});
    Lease& present = found->second.lease;
    if (present.until_ms > now_ms && present.token != wanted.token) return false;
    if (present.token == wanted.token)
        wanted.holds_until_ms = std::max(wanted.holds_until_ms, present.holds_until_ms);
    present = std::move(wanted);
    holds_until_ms_.store(std::max(holds_until_ms_.load(), present.holds_until_ms));
    return true;
}

bool MigratingKeys::release(DbId db, std::string_view key, std::string_view token) {
    const std::lock_guard guard(mutex_);
    const auto found = find(db, key);
    if (found == entries_.end() || found->second.lease.token != token) return false;
    entries_.erase(found);
    if (entries_.empty()) holds_until_ms_.store(0);
    return true;
}

bool MigratingKeys::holds(std::string_view key, int64_t now_ms) const {
    const std::lock_guard guard(mutex_);
    const auto [first, last] = entries_.equal_range(key);
    return std::any_of(first, last,
                       [now_ms](const auto& entry) { return now_ms < entry.second.lease.holds_until_ms; });
}

}  // namespace torc
