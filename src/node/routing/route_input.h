// The command that is being routed.
#pragma once

#include <fmt/format.h>
#include <string>
#include <string_view>

#include "commands/args.h"
#include "keyspace/key_refused.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/cluster_hooks.h"
#include "node/local/core/worker_core.h"

namespace torc {

/// After a ring step, the other nodes normally have the new ring within this time.
inline constexpr int64_t kRingSpreadsMs = 200;

struct RouteInput {
    ClientCore& client;
    const Prepared& command;
    Args args;
    std::string& error;

    const CommandSpec& spec() const { return *command.spec; }
    /// True if the command came by a connection of this node, and not from a peer or the LocalRunner.
    bool is_from_client() const { return client.feeder == nullptr; }

    Routed refuse(std::string_view why) const {
        error = why;
        return Routed::refused;
    }
    /// Pauses the client until replies to its earlier commands have come.
    Routed wait_for_replies() const {
        client.pause = Pause::replies;
        return Routed::wait;
    }
};

/// The local copy has at most some hints of such a shard, and can't stand in for it.
inline Routed refuse_without_replica(const RouteInput& in, ShardId shard) {
    return in.refuse(fmt::format("NOREPLICAS no replica of slots {}-{} is up", shard * kSlotsPerShard,
                                 (shard + 1) * kSlotsPerShard - 1));
}

}  // namespace torc
