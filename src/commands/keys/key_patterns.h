// Tells a cluster where the keys may lie that SORT's patterns name. Thread-safe.
#pragma once

#include "commands/args.h"
#include "commands/command.h"

namespace torc {

/// True if a BY or GET pattern may name keys outside the slot in which the command runs: that of the
/// destination, or else of the sorted key. False for a command without such patterns.
bool patterns_leave_slot(const CommandSpec& spec, Args args);

}  // namespace torc
