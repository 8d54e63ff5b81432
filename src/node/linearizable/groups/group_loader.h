// Brings the consensus groups back at a node's start. It blocks on the disk.
#pragma once

#include "base/result.h"
#include "node/local/core/node_core.h"

namespace torc {

/// After the cells are loaded. `has_gaps`: recovery has missed records.
Result<void> load_groups(NodeCore& node, bool has_gaps);

}  // namespace torc
