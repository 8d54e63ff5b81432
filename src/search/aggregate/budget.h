// The time and the memory that an aggregation may take. The first failure is kept: loops only ask whether
// they may go on, and their caller returns status().
//
// Thread rule: one thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/result.h"

namespace torc::aggregate {

class Budget {
  public:
    /// The memory that a node of a std::set or std::map takes beside its element.
    static constexpr uint64_t kTreeNodeBytes = 48;

    /// `watch` may be empty.
    Budget(std::function<Result<void>()> watch, uint64_t max_bytes)
        : watch_(std::move(watch)), max_bytes_(max_bytes) {}

    // Each of these returns ok().
    /// Counts work by the bytes that it touched, and asks the watch now and then.
    bool spend(uint64_t bytes = 0) {
        work_ += kWorkOfCall + bytes;
        return work_ < kWorkBetweenPolls ? ok() : poll();
    }
    /// Checks that so many bytes fit beside those that are held.
    bool fits(uint64_t bytes) { return bytes <= max_bytes_ - held_ ? ok() : exceed(); }
    bool hold(uint64_t bytes) {
        if (fits(bytes)) held_ += bytes;
        return ok();
    }
    bool stop(Error error);
    /// For what the client asked for wrongly. `reason` has no error code.
    bool stop(const std::string& reason);

    /// The bytes must be held.
    void release(uint64_t bytes) { held_ -= ok() ? bytes : 0; }

    bool ok() const { return status_.has_value(); }
    const Result<void>& status() const { return status_; }

  private:
    static constexpr uint64_t kWorkOfCall = 256;
    static constexpr uint64_t kWorkBetweenPolls = uint64_t{256} << 10;

    bool poll();
    bool exceed();

    std::function<Result<void>()> watch_;
    uint64_t max_bytes_;
    uint64_t held_ = 0, work_ = 0;
    Result<void> status_;
};

}  // namespace torc::aggregate
