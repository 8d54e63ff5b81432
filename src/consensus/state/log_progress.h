// Finds how many of a copy's entries the node's log has made durable.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/types.h"

namespace torc::consensus {

class LogProgress {
  public:
    explicit LogProgress(uint64_t logged) : logged_(logged), latest_{logged, 0} {}

    /// The entries up to this number are durable.
    uint64_t logged() const { return logged_; }
    bool is_waiting() const { return logged_ != latest_.number; }

    /// The log has the entries up to `number` at `lsn`.
    void note(uint64_t number, Lsn lsn) { latest_ = {number, std::max(lsn, latest_.lsn)}; }

    /// Entries that were noted between two calls become durable together, so that no memory is needed for
    /// each.
    void advance(Lsn durable) {
        if (!is_waiting()) return;
        if (latest_.lsn <= durable) {
            logged_ = latest_.number;
            marks_.clear();
            return;
        }
        const auto waiting = std::ranges::upper_bound(marks_, durable, {}, &Mark::lsn);
        if (waiting != marks_.begin()) logged_ = (waiting - 1)->number;
        marks_.erase(marks_.begin(), waiting);
        if (marks_.empty() || marks_.back().number != latest_.number) marks_.push_back(latest_);
    }

  private:
    struct Mark {
        uint64_t number = 0;
        Lsn lsn = 0;
    };
    uint64_t logged_;
    Mark latest_;
    std::vector<Mark> marks_;
};

}  // namespace torc::consensus
