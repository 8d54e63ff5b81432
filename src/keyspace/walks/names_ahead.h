// Names of cold keys that were read for a walk and not shown yet. A SCAN in small steps goes on among them,
// so that it waits for the disk once in a hundred buckets instead of at every step. An entry of the index
// whose record was moved or changed has another address, so what is kept here can't be wrong, only of no use.
#pragma once

#include <cstdint>
#include <utility>

#include "keyspace/walks/cold_names.h"

namespace torc {

class NamesAhead {
  public:
    static constexpr size_t kMost = 8192;  // of the recent ones, and as many older ones

    void keep(ColdNames names) {
        if (recent_.size() + names.size() > kMost) older_ = std::exchange(recent_, {});
        if (names.size() <= kMost) recent_.merge(std::move(names));
    }
    const ColdName* find(uint64_t units) const {
        for (const ColdNames* names : {&recent_, &older_})
            if (const auto found = names->find(units); found != names->end()) return &found->second;
        return nullptr;
    }
    /// What nobody has added to for a second or two goes.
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
