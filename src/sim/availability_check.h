// Checks the promise that clients of healthy nodes get no errors, and wait only briefly when another node
// fails. The trial says which machines are in trouble; their clients are excused.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "verify/key_history.h"

namespace torc {

class AvailabilityCheck {
  public:
    /// `may_run_out_of_memory` allows -OOM at any time.
    explicit AvailabilityCheck(bool may_run_out_of_memory) : may_run_out_of_memory_(may_run_out_of_memory) {}

    /// Excuses the operations that were sent to this machine up to that time and haven't ended yet.
    void excuse(unsigned machine, int64_t until_us) { excused_until_us_[machine] = until_us; }
    /// Allows the longer pause to the operations that were sent up to that time.
    void note_silent_fault(int64_t until_us) { silent_until_us_ = until_us; }

    /// Call this when the operation ends.
    void check(const verify::RecordedOperation& operation);

    /// Describes the first few operations that broke the promise.
    const std::vector<std::string>& wrong() const { return wrong_; }
    /// Returns the longest wait of an operation without an excuse.
    int64_t longest_pause_us(bool after_silent_fault) const {
        return after_silent_fault ? longest_silent_us_ : longest_other_us_;
    }

  private:
    void report(std::string_view problem, const verify::RecordedOperation& operation);

    const bool may_run_out_of_memory_;
    std::map<unsigned, int64_t> excused_until_us_;
    int64_t silent_until_us_ = -1;
    int64_t longest_silent_us_ = 0, longest_other_us_ = 0;
    std::vector<std::string> wrong_;
};

}  // namespace torc
