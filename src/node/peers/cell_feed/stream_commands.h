// The part of delta_commands.h for streams and their consumer groups.
#pragma once

#include <span>

#include "node/peers/cell_feed/key_commands.h"
#include "repl/cell/cell_delta.h"
#include "types/stream/stream_value.h"

namespace torc {

/// Adds the commands that repeat `changes`, which have turned `before` into `after`. Returns false if a
/// change has no command. It reads pages of `after` only, and their exceptions pass through.
bool add_stream_commands(const StreamValue& before, std::span<const ElementChange> changes,
                         const StreamValue& after, KeyCommands& out);

}  // namespace torc
