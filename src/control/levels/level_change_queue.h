// The requests to change the ring's linearizable keys or their grouping, from their arrival at this node to
// their outcome. They are served one after another.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>

#include "base/result.h"
#include "cluster/ring/level_change.h"

namespace torc {

class LevelChangeQueue {
  public:
    static constexpr size_t kMostWaiting = 64;
    static constexpr size_t kKeptOutcomes = 256;

    /// Returns the request's number; nothing while too many are waiting.
    std::optional<uint64_t> add(LevelChange change);
    /// The oldest request that has no outcome yet.
    std::optional<LevelChange> current() const;
    void end_current(Result<void> outcome);
    /// Nothing while the request is waiting. An outcome that is no longer kept is an error.
    std::optional<Result<void>> outcome(uint64_t number) const;

  private:
    mutable std::mutex mutex_;
    std::deque<LevelChange> waiting_;
    uint64_t ended_ = 0;  // the number of the last request with an outcome
    std::map<uint64_t, Result<void>> outcomes_;
};

}  // namespace torc
