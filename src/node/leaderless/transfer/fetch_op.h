// Runs a fetch of a heavy collection (keyspace/cells/collection_fetch.h) over the bus: one at a time for a
// key, within `transfer-rate`, and for as long as the peer goes on answering.
//
// Thread rule: the coordinator's. `done` is called there, later, unless the coordinator has stopped.
#pragma once

#include <functional>
#include <string_view>

#include "bus/bus_message.h"
#include "cluster/wire/node_id.h"

namespace torc {

struct PeerLayer;

/// `head`: a valid one that the peer has sent. True: this copy has all of it, though the log may not yet.
void fetch_collection(PeerLayer& peers, NodeId peer, const Change& head,
                      std::function<void(bool joined)> done);

/// The peer's side. `answer` is null when it's refused.
void answer_fetch_aside(PeerLayer& peers, std::string_view key, std::string_view question,
                        std::function<void(const std::string* answer)> done);

}  // namespace torc
