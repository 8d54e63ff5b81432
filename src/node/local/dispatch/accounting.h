// Records commands in INFO's statistics, the slow log, the latency monitor, the usage statistics and MONITOR.
// Called on the worker's own thread. The functions are inline because every command passes through them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/wire/slots.h"
#include "commands/args.h"
#include "commands/command.h"
#include "commands/command_table.h"
#include "commands/script/script_scope.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "stats/shown_words.h"
#include "stats/stopwatch.h"
#include "stats/usage_stats.h"

namespace torc {

/// The start of a command, in ticks of the Stopwatch.
struct Timing {
    uint64_t start;
};

/// Counts a command that a client of this node sent and that was not refused, wherever it runs.
inline void count_processed(WorkerCore& worker, const ClientCore& client) {
    if (client.feeder == nullptr) KeyspaceCounters::add(worker.traffic.commands);
}

/// Counts a command whose reply has an error. The errors within EXEC or a script were counted with the
/// commands that gave them.
inline void count_failure(WorkerCore& worker, const CommandSpec& spec, std::string_view reply) {
    const bool is_error = reply.size() > 1 && reply[0] == '-';
    if (is_error || (spec.flags & kRunsCommands) == 0) worker.stats.failed(spec);
    if (is_error) worker.node.error_stats.count(reply.substr(1, reply.find('\r') - 1));
}

/// Adds a command that took `us` microseconds to the slow log and the latency monitor, by their thresholds.
[[gnu::noinline]] inline void note_if_slow(WorkerCore& worker, const ClientCore& client,
                                           const CommandSpec& spec, Args args, int64_t us) {
    const LiveSettings& live = worker.node.config.live;
    const int64_t slow = live.slowlog_log_slower_than_us.load(std::memory_order_relaxed);
    if (slow >= 0 && us >= slow && (spec.flags & kSkipSlowlog) == 0)
        worker.node.slow_log.add(ShownWords(spec, args), us, worker.now_ms / 1000, client.state->address,
                                 client.state->name, static_cast<size_t>(live.slowlog_max_len.load()));
    const int64_t spike_ms = live.latency_monitor_threshold_ms.load(std::memory_order_relaxed);
    if (spike_ms != 0 && us / 1000 >= spike_ms)
        worker.node.latency.add((spec.flags & kFast) != 0 ? "fast-command" : "command", us / 1000,
                                worker.now_ms / 1000);
}

/// Records a command for COMMANDLOG, HOTKEYS and CLUSTER SLOT-STATS. A script stands for the commands that it
/// runs.
[[gnu::noinline]] inline void note_usage(WorkerCore& worker, const ClientCore& client,
                                         const MeasuredCommand& command) {
    if (ScriptScope::is_open()) return;
    UsageStats& usage = *worker.node.usage;
    usage.record_sizes(command, *client.state, worker.now_ms);
    if (!usage.wants_keys()) return;
    thread_local std::vector<KeyPosition> positions;
    thread_local std::vector<UsedKey> keys;
    positions.clear();
    keys.clear();
    if (!find_keys(command.spec, command.args, positions)) return;
    keys.reserve(positions.size());
    for (const KeyPosition& position : positions) {
        const std::string_view key = command.args[static_cast<size_t>(position.index)];
        keys.push_back({key, key_slot(key)});
    }
    usage.record_keys(worker.index, command, keys);
}

/// Records a command that has run, and returns its end in ticks. Its reply begins at `reply_mark`, and
/// `errors_before` is the number of errors that the client had been sent until then. The request has at most
/// `request_bound` bytes.
[[gnu::always_inline]] inline uint64_t account(WorkerCore& worker, ClientCore& client,
                                               const CommandSpec& spec, Args args, const Timing& timing,
                                               size_t reply_mark, uint64_t errors_before,
                                               size_t request_bound = Prepared().end) {
    if (__builtin_expect((spec.flags & kInternal) != 0, 0)) return timing.start;
    const LiveSettings& live = worker.live;
    const uint64_t end = Stopwatch::ticks();
    const uint64_t ns = Stopwatch::to_ns(end - timing.start);
    worker.stats.called(spec, ns, live.latency_tracking.load(std::memory_order_relaxed));
    count_processed(worker, client);
    if (__builtin_expect(client.reply.errors() != errors_before, 0))
        count_failure(worker, spec, client.output.view().substr(reply_mark));
    const auto us = static_cast<int64_t>(ns / 1000);
    // The latency monitor counts whole milliseconds. A negative threshold turns the slow log off.
    if (__builtin_expect(us >= 1000 || us >= live.slowlog_log_slower_than_us.load(std::memory_order_relaxed),
                         0))
        note_if_slow(worker, client, spec, args, us);
    const size_t reply_bytes = client.reply.position() - reply_mark;
    if (__builtin_expect(std::max(request_bound, reply_bytes) >= worker.node.usage->min_bytes(), 0))
        note_usage(worker, client, {spec, args, ns, request_size(args), reply_bytes});
    return end;
}

/// `source`: empty for the client's address.
inline void show_to_monitors(WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                             Args args, std::string_view source = {}) {
    if (__builtin_expect(!worker.node.monitors.any(), 1)) return;
    if ((spec.flags & (kSkipMonitor | kAdmin)) != 0 && !runs_lua(spec))
        return;  // a script is shown before its commands
    worker.node.monitors.feed(worker.node.environment.clock.wall_us(), client.db,
                              source.empty() ? client.address : source, ShownWords(spec, args));
}

}  // namespace torc
