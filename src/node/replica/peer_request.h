// A request of a peer, while its frame is being served.
#pragma once

#include <optional>
#include <string_view>

#include "bus/bus_message.h"
#include "engine/store.h"
#include "node/peers/peer_links.h"

namespace torc {

/// One message of the frame.
struct ArrivedMessage {
    BusFrameReader::Message message;
    KeyRef key;                   // its first key, if that was hashed for prefetching; else without bytes
    bool has_deltas = false;      // it is a merge with a delta among its changes
    bool wants_prefetch = false;  // it has a key, and doesn't continue the deltas of the message before it
    bool has_neighbour = false;   // it and the next message are forwarded commands on one shard
};

/// Hashes `key`, unless `hashed` is that very key already.
inline KeyRef hash_key(const Store& store, std::string_view key, const KeyRef& hashed) {
    const bool same = key.data() == hashed.bytes.data() && key.size() == hashed.bytes.size() && !key.empty();
    return same ? hashed : make_key_ref(key, store.hash_seed());
}

/// Calls `serve` with a message that could be decoded. Returns false if it couldn't.
template <class Message, class Serve>
bool if_decoded(const std::optional<Message>& message, const Serve& serve) {
    if (message) serve(*message);
    return message.has_value();
}

/// The link that a request came by, and the ring epoch of its frame.
struct Sender {
    PeerLink& link;
    uint64_t epoch;
};

}  // namespace torc
