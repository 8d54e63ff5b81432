// The counts and findings of a run of the workload.
//
// Thread rule: none of its own; the caller serializes all calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "verify/key_history.h"
#include "verify/linearizability.h"

namespace torc::verify {

struct VerifyTally {
    static constexpr size_t kMaxExplanations = 5;

    void count(const RecordedOperation& operation);
    void count(HistoryVerdict verdict);

    uint64_t operations() const { return acknowledged + refused + unknown; }
    /// A run in which no write was acknowledged proves nothing, and is undecided.
    Verdict verdict() const;

    /// A watched transaction that was aborted counts as acknowledged, but not as a write.
    uint64_t acknowledged = 0, acknowledged_writes = 0;
    uint64_t refused = 0, unknown = 0;
    std::map<std::string, uint64_t> errors;  // by error_kind()
    uint64_t histories = 0, violations = 0, undecided = 0;
    std::vector<std::string> explanations;  // of the first violations, then of the first undecided histories
};

/// Returns whether the client got an error or no reply.
bool has_failed(const RecordedOperation& operation);

}  // namespace torc::verify
