// Holds a command back while a cross-shard transaction has locked one of its keys. The command holds nothing
// meanwhile, and is routed again whenever the shard's lock table changes.
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include "node/local/dispatch/obstacles.h"

namespace torc {

inline constexpr int64_t kMaxLockWaitMs = 10'000;

Obstacle check_key_locks(WorkerCore& worker, ClientCore& client, const Prepared& command);

}  // namespace torc
