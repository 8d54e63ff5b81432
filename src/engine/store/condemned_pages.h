// The deleted values whose pages wait to be freed. While a snapshot holds a value's pages, the value stays
// out of the queues.
//
// Thread rule: any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>

#include "engine/format/pages.h"

namespace torc {

/// For estimates: most pages are filled up to this size.
inline constexpr uint64_t kTypicalPageBytes = 1024;

struct CondemnedValue {
    SpaceId db = 0;  // of the pages
    SlotId slot = 0;
    /// Set while only the hash of the record that condemned the pages is known. Its address would go stale.
    std::optional<uint64_t> mark_hash;
    PageOwner owner;
    PageNumber next = 0;      // to be freed
    bool has_unread = false;  // the disk failed to read an earlier page
    PageNumber swept = 0;     // the pages from `next` up to this one are only on disk
    bool needs_disk = false;  // so is all that is left

    bool may_be_in_memory() const { return !mark_hash && !needs_disk; }
    PageNumber first_unswept() const { return std::max(next, swept); }
    uint64_t bytes_in_memory() const {
        return may_be_in_memory() ? (owner.bound - first_unswept()) * kTypicalPageBytes : 0;
    }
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
    /// For a value from take_in_memory() whose shard is busy. All others then come before it.
    void defer(const CondemnedValue& value) {
        const std::lock_guard guard(mutex_);
        in_memory_.push_front(value);
        bytes_in_memory_.fetch_add(value.bytes_in_memory(), std::memory_order_relaxed);
        is_freeing_.store(true, std::memory_order_relaxed);
    }
    /// Prefers the values that take_in_memory() leaves.
    bool take(CondemnedValue& next) {
        const std::lock_guard guard(mutex_);
        is_freeing_.store(!on_disk_.empty() || !in_memory_.empty(), std::memory_order_relaxed);
        return take_last(on_disk_, next) || take_last(in_memory_, next);
    }
    /// Takes a value that may have pages in memory.
    bool take_in_memory(CondemnedValue& next) {
        const std::lock_guard guard(mutex_);
        return take_last(in_memory_, next);
    }
    /// Call it with each value as it was taken, after adding what is left of it.
    void end_step(const CondemnedValue& taken) {
        bytes_in_memory_.fetch_sub(taken.bytes_in_memory(), std::memory_order_relaxed);
    }
    /// An estimate of what the queued and the taken values will free.
    uint64_t bytes_in_memory() const { return bytes_in_memory_.load(std::memory_order_relaxed); }
    /// Stays true until take() finds the queues empty.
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

    static bool take_last(std::deque<CondemnedValue>& queue, CondemnedValue& next) {
        if (queue.empty()) return false;
        next = queue.back();
        queue.pop_back();
        return true;
    }
    void enqueue(const CondemnedValue& value) {
        (value.may_be_in_memory() ? in_memory_ : on_disk_).push_back(value);
        bytes_in_memory_.fetch_add(value.bytes_in_memory(), std::memory_order_relaxed);
        is_freeing_.store(true, std::memory_order_relaxed);
    }

    std::mutex mutex_;
    std::deque<CondemnedValue> in_memory_, on_disk_;
    std::unordered_map<uint64_t, Held> held_;
    std::atomic<bool> is_freeing_{false};
    std::atomic<uint64_t> bytes_in_memory_{0};
};

}  // namespace torc
