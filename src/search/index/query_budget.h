// The time and memory that a step of a query spends, and the first error that it met.
//
// After an error all loops end early, and their results are incomplete. So ask status() before using them.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "search/index/part_scope.h"

namespace torc {

class QueryBudget {
  public:
    /// `watch` must outlive it.
    QueryBudget(const QueryWatch& watch, uint64_t max_bytes) : watch_(watch), max_bytes_(max_bytes) {}

    /// A step is about 10 ns of work. Returns ok().
    bool spend(uint64_t steps) {
        steps_ += steps;
        if (steps_ >= kStepsPerWatch && ok() && watch_) {
            steps_ = 0;
            if (Result<void> watched = watch_(); !watched) stop(std::move(watched.error()));
        }
        return ok();
    }
    /// Returns ok().
    bool hold(uint64_t bytes) {
        held_bytes_ += bytes;
        if (held_bytes_ > max_bytes_ && ok())
            stop({ErrorKind::refused, "ERR The query needs more than " + std::to_string(max_bytes_) +
                                          " bytes of memory: narrow it, or ask for fewer results"});
        return ok();
    }
    void release(uint64_t bytes) { held_bytes_ -= bytes; }
    uint64_t held_bytes() const { return held_bytes_; }
    /// Releases all that was held since held_bytes() gave `mark`.
    void release_to(uint64_t mark) { held_bytes_ = mark; }

    void stop(Error error) {
        if (ok()) error_ = std::move(error);
    }
    bool ok() const { return !error_.has_value(); }
    Result<void> status() const {
        if (error_) return fail(*error_);
        return {};
    }

  private:
    static constexpr uint64_t kStepsPerWatch = 65'536;

    const QueryWatch& watch_;
    const uint64_t max_bytes_;
    uint64_t steps_ = 0, held_bytes_ = 0;
    std::optional<Error> error_;
};

}  // namespace torc
