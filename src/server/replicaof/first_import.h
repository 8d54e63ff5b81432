// Imports the Redis files in a new data directory before clients are served, through a connection inside the
// process.
#pragma once

#include "base/result.h"

namespace torc {

class EventLoop;
class Node;

/// Blocks, so it must not run on the loop's thread. It logs its progress. After an error the next start
/// begins again.
Result<void> import_redis_data(Node& node, EventLoop& loop);

}  // namespace torc
