// Decides which commands skip the gates (gates.h): those with one key, on a single server in its usual state,
// from a client without restrictions or modes. Such a command would pass every gate, so the short path never
// refuses one.
//
// Settings and the client's state are checked once, and hold until the batch ends or a command takes the long
// path: only such a command can change the client's state. Whatever another client may rely on as soon as it
// has its reply (ACL SETUSER, CLIENT PAUSE, MONITOR, REPLICAOF) is checked for each command, and so are
// memory and the log's room.
//
// Thread rule: the worker's thread.
#pragma once

#include "commands/command_table.h"
#include "keyspace/indexing/indexer.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/gates.h"
#include "stats/stopwatch.h"

namespace torc {

/// The checks that are made once.
[[gnu::noinline]] inline bool open_short_path(WorkerCore& worker, const ClientCore& client) {
    const NodeCore& node = worker.node;
    const ClientState& state = *client.state;
    const bool has_mode = client.feeder != nullptr || !client.fetch.idle() ||
                          state.reply_mode != ReplyMode::on ||
                          state.tracking.on.load(std::memory_order_relaxed);
    if (has_mode || worker.scripting != nullptr || node.replays_commands.load(std::memory_order_relaxed) ||
        node.migrating.holds_any(worker.now_ms) || node.indexer->lags() ||
        !lasting_gates_are_open(node, state))
        return false;
    const LiveSettings& live = node.config.live;
    worker.short_path = {
        .open_for = &client,
        .ticks = Stopwatch::ticks(),
        .maxmemory_bytes = static_cast<uint64_t>(live.maxmemory_bytes.load(std::memory_order_relaxed)),
        .max_entry_bytes = static_cast<uint64_t>(live.max_entry_bytes.load(std::memory_order_relaxed)),
        .log = node.store->log_enabled() ? &node.store->log() : nullptr};
    worker.out_of_memory = worker.has_no_room = false;
    worker.run.keeps_expired = worker.run.sees_expired = false;
    return true;
}

/// Whether a write is far from the limits on its size and on the log.
[[gnu::always_inline]] inline bool write_surely_fits(const WorkerCore& worker, Args args) {
    const ShortPath& path = worker.short_path;
    uint64_t bytes = 0;
    for (const std::string_view arg : args) bytes += arg.size();
    if (bytes > path.max_entry_bytes) return false;
    return path.log == nullptr || (path.log->state() == Log::State::ok && path.log->has_room() &&
                                   path.log->growth(bytes + worker.batch.byte_size()) == Log::Growth::free);
}

[[gnu::always_inline]] inline bool takes_short_path(WorkerCore& worker, const ClientCore& client,
                                                    const Prepared& command, Args args) {
    constexpr uint64_t kSpecial = kAdmin | kPubsub | kInternal | kRunsCommands | kRunsQueue | kSetsLevels |
                                  kMonitorAfter | kEndsMonitor | kHealthCheck;
    if (!command.one_key || worker.coordinator != nullptr) return false;
    const CommandSpec& spec = *command.spec;
    if ((spec.flags & kSpecial) != 0 || !arity_fits(spec, args.size())) return false;
    const ShortPath& path = worker.short_path;
    if (path.open_for != &client && !open_short_path(worker, client)) return false;
    const NodeCore& node = worker.node;
    if (client.state->access_generation != node.users.generation() || node.pause.holds(true, worker.now_ms) ||
        node.monitors.any() || node.follow.epoch() != 0)
        return false;
    if (path.maxmemory_bytes != 0 && node.store->used_bytes() > path.maxmemory_bytes) return false;
    return (spec.flags & kWrite) == 0 || write_surely_fits(worker, args);
}

}  // namespace torc
