// Restates the deltas of a value in pages (repl/cell/cell_delta.h) as commands of Redis 7.0, so that a large
// value isn't sent whole for one element.
//
// A delta names list elements and stream entries by their index, and Redis can't insert or delete by index.
// These changes therefore have no commands: LINSERT, XDEL of any but the oldest entry, adding or removing a
// consumer group, removing a consumer, and any change of a JSON document or a Bloom filter.
//
// Thread rule: a thread that may block and holds no shard's lock.
#pragma once

#include "node/peers/cell_feed/change_journal.h"
#include "node/peers/cell_feed/key_commands.h"

namespace torc {

/// Adds the commands that turn `change.base` into `change.cell`. Returns false if there are none; the added
/// ones must then be dropped.
bool add_delta_commands(const ChangedCell& change, KeyCommands& out);

}  // namespace torc
