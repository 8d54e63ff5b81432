// The writes, flushes and walks of one database, and the rules for what a walk shows. A walk is a KEYS, a
// DBSIZE or a whole series of SCAN calls. Each key is written once.
//
//   - A walk shows a key that a majority had before the walk began, unless a flush may have followed the
//   write.
//   - It doesn't show a key that an acknowledged flush has followed, or whose write was refused.
//   - DBSIZE lies between the number of keys that a walk must show, and the number that it may show.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/guarantee_check.h"
#include "sim/sim_requests.h"

namespace torc {

struct WrittenKey {
    /// From the request until a majority of the key's replicas is known to have it, which may be never.
    SimPeriod write;
    bool is_refused = false;
    std::string description;  // of the write, for people
};

/// A walk that succeeded.
struct WalkResult {
    SimPeriod period;
    std::set<std::string> keys = {};
    std::optional<int64_t> count = {};  // of DBSIZE, which shows no keys
    std::string description = {};       // for people
};

struct WalkHistory {
    std::map<std::string, WrittenKey> keys;
    std::vector<SimRequest> flushes;  // one that failed may have deleted any keys, even after its reply
    std::vector<WalkResult> walks;
};

/// Adds at most one violation for each walk.
void judge_walks(const WalkHistory& history, const Exemptions& exemptions, GuaranteeFindings& findings);

}  // namespace torc
