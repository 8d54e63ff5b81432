// One seed of the linearizability check (docs/internals/simulator.md). Clients run the workload of src/verify
// while faults strike. Then everything heals, and the histories, the clients' errors and the replicas are
// checked. The trial sees little more than clients do, so it makes no assumptions about the protocol.
#pragma once

#include <cstdint>

#include "sim/trial.h"

namespace torc {

enum class CheckedLevel : uint8_t {
    linearizable,
    strict,  // leaderless with strict=yes, which must fail. Only the histories are checked
    quorum,  // leaderless with default settings; needs TrialOptions::transactions (leaderless_transactions.h)
};

/// The default for TrialOptions::seconds.
inline constexpr unsigned kLinearizableTrialSeconds = 10;

/// Ignores the options `plain` and `early_reaping`.
TrialReport run_linearizable_trial(const TrialOptions& options, CheckedLevel level);

}  // namespace torc
