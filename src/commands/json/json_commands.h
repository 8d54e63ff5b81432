// The rows of the JSON.* commands, for command_table.cc.
#pragma once

#include <span>

#include "commands/command.h"

namespace torc {

std::span<const CommandSpec> json_read_commands();
std::span<const CommandSpec> json_write_commands();
std::span<const CommandSpec> json_edit_commands();

}  // namespace torc
