// One seed: a cluster is formed, clients work, faults strike, everything heals, and the checkers judge.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/fault_class.h"

namespace torc {

/// The errors that faults may cause for the clients of sim/linearizable_trial.h. ERR is expected only for a failed read
/// from disk.
inline constexpr auto kExpectedErrors = std::to_array<std::string_view>(
    {"INDOUBT", "NOREPLICAS", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MISCONF", "CORRUPT", "OOM", "ERR",
     "connection lost",
     "gave up early", "timeout"});

struct TrialOptions {
    uint64_t seed = 1;
    unsigned seconds = 20;  // simulated, of work and faults
    unsigned nodes = 0;     // at the start, 3 to 5; 0: the seed chooses. Only for run_trial()
    bool verbose = false;
    bool faults = true;
    bool plain = false;  // without the later faults and keys (docs/internals/simulator.md)
    bool early_reaping = false;  // whatever the seed
    bool stalls = false;         // Nemesis::Options::stalls
    bool sharded = false;        // whatever the seed; only for sim/linearizable_trial.h
    bool transactions = false;   // likewise: more nodes than copies, and keys without hash tags
    bool provisional = true;     // false: all nodes of the new ring coordinate; always so with `plain`
    bool finale = true;  // see Nemesis::step_finale(); never with `plain`
};

struct TrialReport {
    std::vector<std::string> wrong;  // empty: all is well
    std::vector<std::string> log;    // what happened, in order
    uint64_t commands = 0, acknowledged = 0, in_doubt = 0, refused = 0;
    uint64_t events = 0, frames = 0;
    int64_t simulated_us = 0;
    FaultCounts faults{};
    uint64_t guarantees_checked = 0;  // GuaranteeFindings::checked

    // ---- only from sim/linearizable_trial.h
    uint64_t histories = 0, violations = 0, undecided = 0;
    std::array<uint64_t, kExpectedErrors.size()> errors{};
    /// At healthy nodes: after a kill or planned stop, and after a freeze, partition or power loss.
    std::array<int64_t, 2> longest_pauses_us{};
};

TrialReport run_trial(const TrialOptions& options);

}  // namespace torc
