// Decides whether this node's copy can stand for the whole cluster's data. Any thread.
#pragma once

#include "base/result.h"

namespace torc {

class ClusterCore;

/// Fails unless one node coordinates all slots, and this node keeps a copy of every key. The message names
/// the remedy.
Result<void> check_keeps_all_keys(const ClusterCore& cluster);

/// False while this node is catching up, and may lack acknowledged writes.
bool is_copy_in_sync(const ClusterCore& cluster);

}  // namespace torc
