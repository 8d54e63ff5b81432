// The families of commands on Bloom filters, for command_table.cc. As in families.h.
#pragma once

#include <span>

#include "commands/command.h"

namespace torc {

std::span<const CommandSpec> bloom_add_commands();
std::span<const CommandSpec> bloom_read_commands();
std::span<const CommandSpec> bloom_chunk_commands();

}  // namespace torc
