// Bounds the work of one command. A short path can select exponentially many values, a regular expression can
// be slow, and a damaged heap can have cycles. The budget counts steps and not time, so that a command has
// the same outcome on every machine. A step is about the work of visiting one small value.
#pragma once

#include <cstddef>
#include <cstdint>

#include "types/json/json_text.h"

namespace torc {

/// The methods that spend throw JsonError when too little is left.
class JsonBudget {
  public:
    /// For a command on a tiny document.
    static constexpr uint64_t kMinSteps = uint64_t{1} << 25;

    explicit JsonBudget(uint64_t steps = kMinSteps) : steps_(steps), matches_(steps / kStepsForAMatch) {}

    void allow(uint64_t steps) { steps_ += steps; }
    /// Allows the work that so many bytes of a document or an argument justify.
    void allow_for(uint64_t bytes) {
        allow(bytes * kStepsPerByte);
        matches_ += bytes;
    }
    /// Allows the work of finding so many values again and changing them.
    void allow_changes(uint64_t count) { allow(count * kStepsPerChange); }

    /// Throws as spend() does, but spends nothing.
    void require(uint64_t steps) const {
        if (steps > steps_) refuse();
    }
    void spend(uint64_t steps) {
        require(steps);
        steps_ -= steps;
    }
    void spend_on_scan(size_t bytes) { spend(1 + bytes / kScannedPerStep); }
    /// Matches take memory, so they have a lower limit than other steps.
    void spend_on_match() {
        if (matches_ == 0) refuse();
        --matches_;
    }

  private:
    static constexpr uint64_t kStepsPerByte = 8, kStepsPerChange = 2048, kScannedPerStep = 16;
    static constexpr uint64_t kStepsForAMatch = 128;  // of the initial steps

    [[noreturn]] static void refuse() {
        throw JsonError{"ERR the path needs too many steps for a document of this size"};
    }

    uint64_t steps_, matches_;
};

}  // namespace torc
