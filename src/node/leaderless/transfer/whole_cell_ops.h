// What keyspace/cells/whole_cells.h does, as operations of a worker: it's done on a thread that may block,
// and the worker is told afterwards. Joining and paging hold the shard's lock, so the node counts as busy
// while they take long (docs/internals/busy-nodes.md).
//
// Thread rule: the coordinator's. `done` is called there, later, unless the coordinator has stopped.
#pragma once

#include <functional>
#include <string_view>

#include "bus/bus_message.h"
#include "keyspace/cells/whole_cells.h"

namespace torc {

struct PeerLayer;

/// See read_missing(). `changes` is empty when there's no such key, or it can't be read.
void read_missing_aside(PeerLayer& peers, std::string_view key, const MissingTerms& terms,
                        std::function<void(std::string_view changes)> done);

/// See join_whole(). Not while the log has no room or writes are paused; the log needn't have been written by
/// `done`. What a collection's head stands for is fetched from the peer (fetch_op.h).
void join_whole_aside(PeerLayer& peers, NodeId peer, const Change& change,
                      std::function<void(bool joined)> done);

/// See page_whole(). Nobody waits for it.
void page_whole_aside(PeerLayer& peers, std::string_view key);

}  // namespace torc
