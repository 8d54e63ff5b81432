// Fetches a heavy collection (keyspace/cells/collection_fetch.h) over the bus, within `transfer-rate`. A key
// has one fetch at a time, which lasts as long as the peer answers.
//
// Thread rule: the coordinator's. `done` is called there, later, unless the coordinator has stopped.
#pragma once

#include <functional>
#include <string_view>

#include "bus/bus_message.h"
#include "cluster/wire/node_id.h"

namespace torc {

struct PeerLayer;

/// `head` is a valid head from the peer. `done` gets true if this copy now covers it; the log may not have
/// been written yet.
void fetch_collection(PeerLayer& peers, NodeId peer, const Change& head,
                      std::function<void(bool joined)> done);

/// Answers a question of a peer's fetch. `answer` is null for a refusal.
void answer_fetch_aside(PeerLayer& peers, std::string_view key, std::string_view question,
                        std::function<void(const std::string* answer)> done);

}  // namespace torc
