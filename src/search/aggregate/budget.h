// A query's budget in the terms of an aggregation, whose work follows the sizes of its values.
//
// Thread rule: any one thread.
#pragma once

#include <cstdint>
#include <string>

#include "search/index/query_budget.h"

namespace torc::aggregate {

class Budget : public QueryBudget {
  public:
    /// The memory that a node of a std::set or std::map takes beside its element.
    static constexpr uint64_t kTreeNodeBytes = 48;

    using QueryBudget::QueryBudget;

    // Each of these returns ok().
    /// Counts one operation that reads or writes so many bytes.
    bool touch(uint64_t bytes = 0) { return spend(kStepsOfOperation + bytes / kBytesPerStep); }
    /// Checks that so many bytes fit beside those that are held.
    bool fits(uint64_t bytes) {
        hold(bytes);
        release(bytes);
        return ok();
    }
    /// `reason` has no error code.
    bool refuse(const std::string& reason) {
        stop({ErrorKind::invalid, "ERR " + reason});
        return false;
    }

  private:
    static constexpr uint64_t kStepsOfOperation = 32, kBytesPerStep = 8;
};

}  // namespace torc::aggregate
