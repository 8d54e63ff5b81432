// Chooses the moment that a restore can reach, and the files that it reads.
//
// Blocks on the disk; any thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "rdb/saved_index.h"
#include "tools/backup/moments.h"
#include "tools/restore/past_setup.h"

namespace torc {

struct PlannedNode {
    NodeId id = 0;  // 0: a single server
    MomentFiles files;
};

struct RestorePlan {
    Lsn moment = 0;
    std::vector<PlannedNode> nodes;
    std::shared_ptr<const RingTable> ring;  // null for a single server
    std::vector<std::string> functions;
    std::vector<SavedIndex> indexes;
    PastSetup setup;
    std::vector<NodeId> missing;  // members that hold keys, but whose logs don't reach the moment
};

/// The wanted moment if a window has it, or else the end of the last window before it. ErrorKind::not_found
/// if there is none.
Result<Lsn> reachable_moment(const std::vector<TimeWindow>& windows, Lsn wanted);

/// `moment` must be reachable. ErrorKind::corrupt names a file that is missing or has another size. The
/// files' contents are verified by cut_log().
Result<RestorePlan> plan_restore(const std::string& directory, const Catalog& catalog, Lsn moment);

/// Adds the search indexes that were dropped just before the plan's moment. A flush drops them at a slightly
/// different time than it deletes the keys, and a restore that undoes the flush must have both.
void add_just_dropped_indexes(const Catalog& catalog, RestorePlan& plan);

}  // namespace torc
