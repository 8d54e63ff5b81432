// Checks whether a history is linearizable: whether its operations can be put in one order that respects real
// time, keeps each pipeline in order, and gives every reply that the model gives.
//
// The search is that of Wing and Gong (1993), depth first, with Lowe's cache of visited configurations
// (2017). Writes with an unknown effect are optional. They are tried last, and a configuration is skipped if
// it was already visited with a subset of them.
//
// Thread rule: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "verify/key_history.h"

namespace torc::verify {

enum class Verdict : uint8_t { linearizable, undecided, violation };

struct HistoryVerdict {
    Verdict verdict = Verdict::linearizable;
    std::string explanation = {};  // a counterexample of several lines, or why the search gave up
    size_t configurations = 0;     // that the search visited
};

/// A configuration takes about 60 bytes.
inline constexpr size_t kMaxConfigurations = 2'000'000;
inline constexpr size_t kMaxUnknownWrites = 64;
inline constexpr size_t kMaxOperations = 2000;

/// The verdict is `undecided` beyond any of the three limits. The keys must not have existed before the
/// history.
HistoryVerdict check_linearizable(const KeyHistory& history, size_t max_configurations = kMaxConfigurations);

}  // namespace torc::verify
