// Judges histories of the models `accounts` and `lists` on leaderless keys, by the promises of
// docs/cluster/clients.md:
//
//   - While the ring is healthy, transactions are serializable. The linearizability checker decides that.
//   - Under any faults, an acknowledged transaction is durable on all its keys. One that is in doubt may be
//     applied in part, or to a key twice.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "sim/sim_period.h"
#include "verify/key_history.h"
#include "verify/key_rotation.h"

namespace torc {

/// Restricts a workload to the requests that these checks can judge. Retired keys rest until wind_down().
verify::KeyRotation::Options for_leaderless_keys(verify::KeyRotation::Options options);

/// Returns the part of a history that must be linearizable: its beginning, up to the first fault or -INDOUBT.
/// It is empty if the history began outside the healthy periods. It keeps no order within a pipeline, and
/// lacks the plain reads that overlap a write, since those are no transactions.
verify::KeyHistory healthy_part(const verify::KeyHistory& history, std::span<const SimPeriod> healthy);

/// Compares the first "read-all" since `healed_us` with the writes before it. Describes what was lost, or
/// returns "".
std::string lost_transaction(const verify::KeyHistory& history, int64_t healed_us);

}  // namespace torc
