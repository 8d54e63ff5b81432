// A cache of the names that earlier walks have read from disk. With it, a SCAN in small steps waits for the
// disk once in a hundred buckets. An entry can't be stale, because a record that moves or changes gets a new
// address.
#pragma once

#include <cstdint>
#include <utility>

#include "keyspace/walks/cold_names.h"

namespace torc {

class NamesAhead {
  public:
    static constexpr size_t kMost = 8192;  // names in each of the two generations

    void keep(ColdNames names) {
        if (recent_.size() + names.size() > kMost) older_ = std::exchange(recent_, {});
        if (names.size() <= kMost) recent_.merge(std::move(names));
    }
    const ColdName* find(uint64_t units) const {
        for (const ColdNames* names : {&recent_, &older_})
            if (const auto found = names->find(units); found != names->end()) return &found->second;
        return nullptr;
    }
    /// Drops the names that are one to two seconds old.
    void age(int64_t now_ms) {
        if (now_ms - aged_ms_ < kAgeMs) return;
        aged_ms_ = now_ms;
        older_ = std::exchange(recent_, {});
    }

  private:
    static constexpr int64_t kAgeMs = 1000;

    ColdNames recent_, older_;
    int64_t aged_ms_ = 0;
};

}  // namespace torc
