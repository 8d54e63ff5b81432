// The state of one connection or executor that has used linearizable keys.
//
// Thread rule: the connection's thread.
#pragma once

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <memory>
#include <optional>

#include "consensus/position.h"
#include "node/local/clients/client_core.h"

namespace torc {

class CommandStream;
class LeaderSession;

struct LinearizableClient {
    /// Set while this is an executor on a leader, which runs that session's commands.
    LeaderSession* session = nullptr;

    boost::unordered_flat_map<GroupId, CommandStream*> streams;
    CommandStream* last_stream = nullptr;  // one of them, which saves most look-ups
    CommandStream* running = nullptr;      // of the present command, if it runs on this node as the leader
    size_t unanswered = 0;                 // commands in all streams

    /// A WATCH is kept by the leader, and ends with the attempt that it was part of.
    struct Watch {
        GroupId group = 0;
        SlotId slot = 0;
        uint64_t attempt = 0;  // 0: the watch is lost
    };
    std::optional<Watch> watch;
    uint64_t watched_in_epoch = 0;  // of the ring at the first WATCH, of whichever level

    /// The groups that the last write went to. WAIT asks their leaders.
    boost::container::small_vector<GroupId, 1> wrote_in;
    bool wrote_leaderless_keys = false;  // as a part of that write
};

inline LinearizableClient& linearizable_state(ClientCore& client) {
    std::shared_ptr<LinearizableClient>& state = client.cluster.linearizable;
    if (__builtin_expect(state == nullptr, 0)) state = std::make_shared<LinearizableClient>();
    return *state;
}

}  // namespace torc
