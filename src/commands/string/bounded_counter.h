// The family of INCREX, for command_table.cc. As in families.h.
#pragma once

#include <span>

#include "commands/command.h"

namespace torc {

std::span<const CommandSpec> bounded_counter_commands();

}  // namespace torc
