// The PUBLISH commands that this node's connections hold back (node/routing/hold_queue.h), and that a later
// write of their pipeline has passed. A client that has seen that write, and then subscribes or
// unsubscribes here, waits for these messages, so each reaches those who listened when it was parsed.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <set>

namespace torc {

class HeldMessages {
  public:
    /// The message counts as held for as long as the result lives, which must not outlive this object.
    std::shared_ptr<void> add() {
        const std::lock_guard guard(mutex_);
        const auto place = numbers_.insert(numbers_.end(), next_++);
        return {this, [place](HeldMessages* all) {
                    const std::lock_guard removal(all->mutex_);
                    all->numbers_.erase(place);
                }};
    }
    /// The number that the next message gets.
    uint64_t next_number() const {
        const std::lock_guard guard(mutex_);
        return next_;
    }
    bool has_any_before(uint64_t number) const {
        const std::lock_guard guard(mutex_);
        return !numbers_.empty() && *numbers_.begin() < number;
    }

  private:
    mutable std::mutex mutex_;
    std::set<uint64_t> numbers_;
    uint64_t next_ = 0;
};

}  // namespace torc
