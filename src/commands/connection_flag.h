// A flag for the rows of commands that change their own connection: its user, protocol, name, mode or
// subscriptions. They are correct only on the node that has the connection, so no forwarded transaction may
// contain one. SELECT needs no flag (node/routing/queued_selects.h).
#pragma once

#include <cstdint>

namespace torc {

/// A bit of CommandSpec::flags.
inline constexpr uint64_t kChangesConnection = 1ULL << 30;

}  // namespace torc
