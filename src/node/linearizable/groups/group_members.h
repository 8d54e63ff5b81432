// The consensus groups that a ring has, and their nodes. Thread-safe.
#pragma once

#include "cluster/ring/ring.h"
#include "consensus/group.h"

namespace torc {

bool is_in_use(const RingState& ring, GroupId group);
/// With epoch 0 if the group isn't in use.
GroupMembers members_of(const RingTable& ring, GroupId group);

}  // namespace torc
