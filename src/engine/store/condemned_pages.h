// The deleted values whose pages wait to be freed. While a snapshot holds a value's pages, the value stays
// out of the queue.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/format/pages.h"

namespace torc {

struct CondemnedValue {
    SpaceId db = 0;  // of the pages
    SlotId slot = 0;
    /// Set while only the hash of the record that condemned the pages is known. Its address would go stale.
    std::optional<uint64_t> mark_hash;
    PageOwner owner;
    PageNumber next = 0;      // to be freed
    bool has_unread = false;  // the disk failed to read an earlier page
};

class CondemnedPages {
  public:
    void add(const CondemnedValue& value) {
        const std::lock_guard guard(mutex_);
        if (const auto held = held_.find(value.owner.collection); held != held_.end())
            held->second.condemned = value;
        else
            enqueue(value);
    }
    bool take(CondemnedValue& next) {
        const std::lock_guard guard(mutex_);
        is_freeing_.store(!queue_.empty(), std::memory_order_relaxed);
        if (queue_.empty()) return false;
        next = queue_.back();
        queue_.pop_back();
        return true;
    }
    /// Stays true until take() finds the queue empty.
    bool is_freeing() const { return is_freeing_.load(std::memory_order_relaxed); }

    void hold(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        ++held_[collection].holders;
    }
    /// Undoes add() for a held collection. Returns nothing if it wasn't added.
    std::optional<CondemnedValue> withdraw(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        return std::exchange(held_.at(collection).condemned, std::nullopt);
    }
    /// Call it once for each hold().
    void release(uint64_t collection) {
        const std::lock_guard guard(mutex_);
        const auto held = held_.find(collection);
        if (--held->second.holders != 0) return;
        if (held->second.condemned) enqueue(*held->second.condemned);
        held_.erase(held);
    }

  private:
    struct Held {
        unsigned holders = 0;
        std::optional<CondemnedValue> condemned;
    };

    void enqueue(const CondemnedValue& value) {
        queue_.push_back(value);
        is_freeing_.store(true, std::memory_order_relaxed);
    }

    std::mutex mutex_;
    std::vector<CondemnedValue> queue_;
    std::unordered_map<uint64_t, Held> held_;
    std::atomic<bool> is_freeing_{false};
};

}  // namespace torc
