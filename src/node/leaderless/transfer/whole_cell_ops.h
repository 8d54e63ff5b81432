// Runs the functions of keyspace/cells/whole_cells.h and collection_fetch.h on a thread that may block, and
// reports back to the worker. Merging and paging hold the shard's lock, so the node counts as busy while they
// take long (docs/internals/busy-nodes.md).
//
// Thread rule: the coordinator's. `done` is called there, later, unless the coordinator has stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "bus/bus_message.h"
#include "keyspace/cells/whole_cells.h"

namespace torc {

struct PeerLayer;

/// See read_missing(). `changes` is empty when there's no such key, or it can't be read.
void read_missing_aside(PeerLayer& peers, std::string_view key, const MissingTerms& terms,
                        std::function<void(std::string_view changes)> done);

/// An urgent fetch is one that commands on other nodes can't do without. It doesn't wait for `transfer-rate`,
/// and this node counts as busy while it lasts.
enum class Urgency : uint8_t { normal, urgent };

/// See join_whole(). It fails while the log has no room or writes are paused. `done` may come before the
/// log is written. For a collection's head, the elements are fetched from the peer.
void merge_whole_in_background(PeerLayer& peers, NodeId peer, const Change& change, Urgency urgency,
                               std::function<void(bool joined)> done);

/// See merge_large_deltas(). It does nothing unless LocalReplica::takes_background_merges() holds.
void merge_deltas_in_background(PeerLayer& peers, std::string changes, std::function<void()> done);

/// See page_whole(). There is no callback.
void page_whole_in_background(PeerLayer& peers, std::string_view key);

/// Answers a question of a peer's fetch. `answer` is null for a refusal.
void answer_fetch_in_background(PeerLayer& peers, std::string_view key, std::string_view question,
                                std::function<void(const std::string* answer)> done);

}  // namespace torc
