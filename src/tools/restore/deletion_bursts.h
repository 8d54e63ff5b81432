// Finds mass deletions among the times at which single keys were deleted.
//
// Deletions are counted per tenth of a second. A count is high if it is at least 5 and more than four times
// the median of the minute before, so that the steady deletions of a queue or a cache don't show. High counts
// that are at most a second apart form a burst. A burst that lasts longer than half a minute becomes the new
// median, and ends there.
//
// One thread. Memory grows with the time span, not with the number of deletions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace torc {

struct DeletionBurst {
    /// The first deletion. Among steady deletions, this may be one of those, up to 200 ms earlier.
    Lsn first = 0;
    int64_t last_ms = 0;
    uint64_t keys = 0;
    unsigned example_db = 0;
    std::string example;  // one of the keys, cut at 100 bytes
};

class DeletionBursts {
  public:
    /// Deletions may come in any order.
    void add(Lsn lsn, unsigned db, std::string_view key);
    /// Returns them by time. `begin_ms` and `end_ms` bound the time in which deletions were looked for.
    std::vector<DeletionBurst> find(uint64_t min_keys, int64_t begin_ms, int64_t end_ms) const;
    /// The deletions of the 5 s before a burst that are later than `after_ms`, however few. `keys` may be 0.
    DeletionBurst lead_in(const DeletionBurst& burst, int64_t after_ms) const;

  private:
    /// The deletions from `begin_tick` to just before `end_tick`; `first` is 0 if there are none.
    DeletionBurst sum(int64_t begin_tick, int64_t end_tick) const;
    uint64_t median_before(int64_t tick, int64_t begin_tick, int64_t end_tick) const;

    std::map<int64_t, DeletionBurst> ticks_;
};

}  // namespace torc
