// Explains to a person why a history is not linearizable.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "verify/key_history.h"

namespace torc::verify {

/// The furthest point that the search reached. The numbers are indexes of operations.
struct DeadEnd {
    std::vector<size_t> order;  // a longest valid order
    Numbers state;              // after that order
    std::vector<size_t> next;   // the operations that real time allows next
};

/// Returns about ten lines, without a final newline: the end of the order, the replies that can't follow it,
/// and the latest writes that failed.
std::string describe_dead_end(const KeyHistory& history, const DeadEnd& dead_end);

/// Returns one line with the times, the sender, the commands and the result.
std::string describe_operation(const DataModel& model, const RecordedOperation& operation);

}  // namespace torc::verify
