// The collections whose pages a snapshot still reads. If such a value is deleted, its pages are freed only
// after the last holder has released them.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "engine/format/pages.h"

namespace torc {

class HeldPages {
  public:
    /// The pages of a deleted value. `db` and `slot` are those of its key.
    struct Garbage {
        SpaceId db = 0;
        SlotId slot = 0;
        PageOwner owner;
    };

    void hold(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        ++held_[collection].holders;
    }
    /// Returns true if the pages are held. The last release() then returns them.
    bool defer(const Garbage& garbage) {
        const std::lock_guard guard(mutex_);
        const auto found = held_.find(garbage.owner.collection);
        if (found == held_.end()) return false;
        found->second.garbage = garbage;
        return true;
    }
    /// Call it once for each hold().
    std::optional<Garbage> release(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        const auto found = held_.find(collection);
        if (--found->second.holders != 0) return std::nullopt;
        return held_.extract(found).mapped().garbage;
    }

  private:
    struct Held {
        unsigned holders = 0;
        std::optional<Garbage> garbage;
    };

    std::mutex mutex_;
    std::unordered_map<uint64_t, Held> held_;
};

}  // namespace torc
