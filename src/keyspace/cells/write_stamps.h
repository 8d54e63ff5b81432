// Makes the WriteStamp of a command's write, from the node's clock and from what the node knows about its
// peers.
//
// Thread rule: the thread of the command.
#pragma once

#include <string_view>

#include "keyspace/cells/cell_store.h"
#include "keyspace/keyspace.h"
#include "repl/versions/write_stamp.h"

namespace torc {

/// For a write that follows the cell `old`. The stamp is above all that were ever issued there.
WriteStamp next_write_stamp(const RunningCommand& run, const KeyRef& key, std::string_view old);
/// For such a write in the entry that `given` names (repl/cell/reserved_dot.h).
WriteStamp given_write_stamp(const RunningCommand& run, const WriteStamp& given, std::string_view old);
/// Gives the write to a key of this shard its intent, or the nearest one that all members understand.
void set_intent(WriteStamp& stamp, const WriteIntent& intent, const RunningCommand& run, ShardId shard);

/// WriteStamp::split_began for the command's keys.
inline Stamp split_began(const RunningCommand& run) {
    return run.is_linearizable ? 0 : run.cells->cluster().split_began.load(std::memory_order_relaxed);
}

}  // namespace torc
