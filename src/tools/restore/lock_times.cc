#include "tools/restore/lock_times.h"

#include "engine/archive/chain.h"

namespace torc {

Lsn LockTimes::note_change(NodeId node, std::string_view table, Lsn lsn, bool is_empty_now) {
    // The marks of a failed transaction keep a table from being empty for up to an hour.
    constexpr int64_t kMaxAgeMs = 10'000;
    const auto entry = changes_.try_emplace({node, std::string(table)}).first;
    std::deque<Lsn>& changes = entry->second;
    while (changes.size() > 1 && ms_of_lsn(lsn) - ms_of_lsn(changes.front()) > kMaxAgeMs) changes.pop_front();
    changes.push_back(lsn);
    const Lsn locked = changes.front();
    if (is_empty_now) changes_.erase(entry);
    return locked;
}

}  // namespace torc
