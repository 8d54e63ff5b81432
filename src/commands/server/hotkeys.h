// HOTKEYS: the keys that cost this node the most CPU time and network bytes.
#pragma once

#include <span>

#include "commands/command.h"

namespace torc {

std::span<const CommandSpec> hotkeys_commands();

}  // namespace torc
