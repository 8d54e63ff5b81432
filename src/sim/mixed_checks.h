// Checks that must pass after healing, however the commands of mixed_commands.h raced. Simulated time
// passes in both. They return one line for each problem.
//
// Thread rule: the simulator's.
#pragma once

#include <string>
#include <vector>

#include "sim/sim_cluster.h"

namespace torc {

/// Checks that all copies have the same type, expiry and elements, and that their counts are right. Equal
/// Merkle trees don't prove that, because they cover only the head of a paged value.
std::vector<std::string> check_mixed_keys(SimCluster& cluster);

/// Deletes these keys and the mixed ones, which must be all that ever had pages. No page may be left, but
/// where a bit has flipped: the damaged record may be the one that named them.
std::vector<std::string> check_that_pages_go(SimCluster& cluster, std::vector<std::string> keys);

}  // namespace torc
