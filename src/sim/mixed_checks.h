// What must hold after healing, whatever the commands of mixed_commands.h were and however they raced. Both
// checks let the timeline run on, and return what is wrong, one line each.
//
// Thread rule: the simulator's.
#pragma once

#include <string>
#include <vector>

#include "sim/sim_cluster.h"

namespace torc {

/// Each machine's own copy shows the same type, expiry and elements, and as many as it says it has. Equal
/// hash trees don't tell that: of a value in pages they know the head alone.
std::vector<std::string> check_mixed_keys(SimCluster& cluster);

/// Deletes these keys and the mixed ones, which must be all that ever had pages. No page may be left, but
/// where a bit has flipped: the damaged record may be the one that named them.
std::vector<std::string> check_that_pages_go(SimCluster& cluster, std::vector<std::string> keys);

}  // namespace torc
