// Gives a running server the search indexes and aliases of a past moment, by the rules that hold for keys.
//
// One thread; blocks on the network.
#pragma once

#include <span>

#include "client/cluster_connection.h"
#include "rdb/saved_index.h"
#include "tools/restore/key_batch.h"
#include "tools/restore/restore_report.h"

namespace torc {

/// An index that the target has with the same definition isn't built again. The report counts refusals.
Result<void> restore_indexes(ClusterConnection& target, std::span<const SavedIndex> past,
                             const WriteRules& rules, RestoreReport& report);

}  // namespace torc
