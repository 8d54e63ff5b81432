// Freezes a key's first owner while clients on all machines compete for numbers (INCR), locks (SET NX) and
// jobs (LPOP), and checks that nothing is given out twice (invariant 2). The clients send at the same
// moments, most of them just after the freeze, when the nodes disagree about who coordinates.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/sim_cluster.h"

namespace torc {

struct FreezeRace {
    int64_t freeze_us = 0;
    bool unnoticed = false;  // see SimCluster::thaw()
    /// The second owner is frozen as well, for so long, and thawed together with the first. 0: it isn't.
    int64_t second_freeze_us = 0;
    /// Each link between two machines is slower by up to this much, so that gossip spreads unevenly.
    int64_t most_delay_us = 0;
};

struct FreezeRaceReport {
    std::vector<std::string> wrong;  // one line for each thing that was given out twice
    unsigned acknowledged = 0, in_doubt = 0;
};

/// Needs a quiet cluster of one datacenter. `name` must be new with each call: the keys are made of it.
FreezeRaceReport run_freeze_race(SimCluster& cluster, const std::string& name, const FreezeRace& race);

}  // namespace torc
