// Records commands in INFO's statistics, the slow log, the latency monitor and MONITOR. Called on the
// worker's own thread. The functions are inline because every command passes through them.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/args.h"
#include "commands/command.h"
#include "node/clients/client_core.h"
#include "node/core/node_core.h"
#include "node/core/worker_core.h"
#include "stats/shown_words.h"
#include "stats/stopwatch.h"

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

/// Records a command that has run, and returns its end in ticks. Its reply begins at `reply_mark`, and
/// `errors_before` is the number of errors that the client had been sent until then.
[[gnu::always_inline]] inline uint64_t account(WorkerCore& worker, ClientCore& client,
                                               const CommandSpec& spec, Args args, const Timing& timing,
                                               size_t reply_mark, uint64_t errors_before) {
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
    return end;
}

/// `source`: empty for the client's address.
inline void show_to_monitors(WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                             Args args, std::string_view source = {}) {
    if (__builtin_expect(!worker.node.monitors.any(), 1)) return;
    if ((spec.flags & (kSkipMonitor | kAdmin)) != 0 && !runs_lua(spec))
        return;  // a script: before what it runs
    worker.node.monitors.feed(worker.node.environment.clock.wall_us(), client.db,
                              source.empty() ? client.address : source, ShownWords(spec, args));
}

}  // namespace torc
