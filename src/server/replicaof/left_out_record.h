// Tells the operator what an import or a replication has left out of this node's data.
#pragma once

#include "base/result.h"

namespace torc {

class LeftOut;
class Node;

/// Names the items in the log and in the node's LeftOutFile, which INFO counts. It waits for the disk, and
/// logs its own error too.
Result<void> record_left_out(Node& node, const LeftOut& items);

}  // namespace torc
