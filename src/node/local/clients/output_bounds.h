// How many bytes of replies one connection may hold, by the configuration and by what kind of client it is.
//
//   0 ........ hold_bytes ........ close_bytes      unsent replies
//     commands run  |  commands wait   |  the connection is closed
//
// Waiting commands are still read, because a client may write a whole pipeline before it reads. When
// held_input_bytes of them have piled up they run after all. Pure functions; the connection's thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/config/config.h"
#include "commands/client_state.h"

namespace torc {

struct OutputBounds {
    /// Unsent bytes that client-output-buffer-limit doesn't count, as in Redis. Otherwise a limit of a few
    /// bytes would lock everybody out, including whoever wants to raise it.
    static constexpr size_t kUncounted = 16 << 10;
    static constexpr size_t kHold = 64 << 20;
    static constexpr size_t kHeldInput = 128 << 20;
    /// The least close_bytes where no limit is configured.
    static constexpr size_t kMinUnlimited = 1 << 30;
    /// Before AUTH. Such a client is closed at held_input_bytes.
    static constexpr size_t kHoldUnauthenticated = 16 << 10;
    static constexpr size_t kHeldInputUnauthenticated = 128 << 10;

    size_t reply_bytes = SIZE_MAX;  // of one reply
    size_t hold_bytes = SIZE_MAX;
    size_t held_input_bytes = SIZE_MAX;
    size_t close_bytes = SIZE_MAX;
    Excess closed_for = Excess::unsent_replies;  // the limit that close_bytes comes from
};

/// The client's class of client-output-buffer-limit.
inline const OutputLimit& output_limit_of(const LiveSettings& live, const ClientState& client) {
    if (client.follows.load(std::memory_order_relaxed)) return live.output_replica;
    return is_listening(client) ? live.output_pubsub : live.output_normal;
}

OutputBounds output_bounds(const LiveSettings& live, const ClientState& client);
/// For a connection that runs commands for the node itself or a peer. It is never closed.
OutputBounds internal_output_bounds(const LiveSettings& live);

}  // namespace torc
