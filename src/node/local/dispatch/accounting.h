// Records commands in INFO's statistics, the slow log, the latency monitor, the usage statistics and MONITOR.
// A command that another node has forwarded goes into a trace instead (forward_accounting.h).
// Called on the worker's own thread. The functions are inline because every command passes through them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/wire/slots.h"
#include "commands/args.h"
#include "commands/command.h"
#include "commands/command_table.h"
#include "commands/script/expanded_evalsha.h"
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
    bool is_inner = false;  // a transaction or script runs the command
    bool is_woken = false;  // the command was counted when it began to wait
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

inline bool is_for_slow_log(const WorkerCore& worker, int64_t us) {
    const int64_t slow = worker.live.slowlog_log_slower_than_us.load(std::memory_order_relaxed);
    return slow >= 0 && us >= slow;
}

/// `words` are shortened already.
inline void add_to_slow_log(WorkerCore& worker, const ClientState& client, std::vector<std::string> words,
                            int64_t us) {
    worker.node.slow_log.add_shortened(std::move(words), us, worker.now_ms / 1000, client.address,
                                       client.name, static_cast<size_t>(worker.live.slowlog_max_len.load()));
}

inline void note_latency_spike(WorkerCore& worker, const CommandSpec& spec, int64_t us) {
    const int64_t spike_ms = worker.live.latency_monitor_threshold_ms.load(std::memory_order_relaxed);
    if (spike_ms != 0 && us / 1000 >= spike_ms)
        worker.node.latency.add((spec.flags & kFast) != 0 ? "fast-command" : "command", us / 1000,
                                worker.now_ms / 1000);
}

/// Adds a command that took `us` microseconds to the slow log and the latency monitor, by their thresholds.
[[gnu::noinline]] inline void note_if_slow(WorkerCore& worker, const ClientCore& client,
                                           const CommandSpec& spec, Args args, int64_t us) {
    if (client.trace == nullptr && is_for_slow_log(worker, us) && (spec.flags & kSkipSlowlog) == 0)
        add_to_slow_log(worker, *client.state, ShortenedWords(ShownWords(spec, args)).strings(), us);
    note_latency_spike(worker, spec, us);
}

/// Adds a command of a transaction or script to the trace. `failed_reply` is empty unless it has an error.
[[gnu::noinline]] inline void trace_inner_command(RoutedTrace& trace, const CommandSpec& spec, Args args,
                                                  uint64_t ns, std::string_view failed_reply) {
    if (is_expanded_evalsha(spec, args)) {
        const OriginalEvalsha original(spec, args);
        return trace_inner_command(trace, original.spec, original.words, ns, failed_reply);
    }
    trace.contents.count_call(spec, ns);
    if (failed_reply.starts_with('-'))
        trace.contents.count_failure(spec, failed_reply.substr(1, failed_reply.find('\r') - 1));
    else if (!failed_reply.empty() && (spec.flags & kRunsCommands) == 0)
        trace.contents.count_failure(spec, {});
    const bool may_be_slow = static_cast<int64_t>(ns / 1000) >= CommandTrace::kFastUs ||
                             (trace.route.flags & kTraceFastCommands) != 0;
    if (may_be_slow && (spec.flags & kSkipSlowlog) == 0)
        trace.contents.add(TraceRecord::Kind::slow, 0, ns, ShownWords(spec, args));
}

/// Adds a command of a transaction to the trace, if its request or reply is large.
inline void trace_sizes(RoutedTrace& trace, const UsageStats& usage, const MeasuredCommand& command) {
    for (const auto& [part, kind] : {std::pair(MeasuredPart::request, TraceRecord::Kind::large_request),
                                     std::pair(MeasuredPart::reply, TraceRecord::Kind::large_reply)})
        if (const size_t bytes = command.bytes_of(part); usage.is_large(command.spec, part, bytes))
            trace.contents.add(kind, bytes, 0, ShownWords(command.spec, command.args));
}

/// Records a command for COMMANDLOG, HOTKEYS and CLUSTER SLOT-STATS. A script stands for the commands that it
/// runs. The client's node has the logs, and a key's coordinator has its statistics.
[[gnu::noinline]] inline void note_usage(WorkerCore& worker, const ClientCore& client,
                                         const MeasuredCommand& command, bool is_inner) {
    if (ScriptScope::is_open()) return;
    UsageStats& usage = *worker.node.usage;
    if (client.trace == nullptr)
        usage.record_sizes(command, *client.state, worker.now_ms);
    else if (is_inner)
        trace_sizes(*client.trace, usage, command);
    // The keys of a cross-shard transaction are charged for its steps instead (StepServer).
    if (!usage.wants_keys() || worker.workspace_run != nullptr) return;
    thread_local std::vector<KeyPosition> positions;
    thread_local std::vector<UsedKey> keys;
    positions.clear();
    keys.clear();
    if (!find_keys(command.spec, command.args, positions)) return;
    keys.reserve(positions.size());
    for (const KeyPosition& position : positions) {
        const std::string_view key = command.args[static_cast<size_t>(position.index)];
        keys.push_back({key, worker.run.slot_of(key)});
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
    const bool has_failed = client.reply.errors() != errors_before;
    if (__builtin_expect(client.trace == nullptr, 1)) {
        if (__builtin_expect(timing.is_woken, 0)) {
            worker.stats.took(spec, ns, false);
        } else {
            worker.stats.called(spec, ns, live.latency_tracking.load(std::memory_order_relaxed));
            count_processed(worker, client);
        }
        if (__builtin_expect(has_failed, 0))
            count_failure(worker, spec, client.output.view().substr(reply_mark));
    } else if (const uint64_t traced_ns = worker.node.environment.traces_have_times ? ns : 0;
               timing.is_inner) {
        trace_inner_command(*client.trace, spec, args, traced_ns,
                            has_failed ? client.output.view().substr(reply_mark) : std::string_view());
    } else {
        client.trace->contents.totals.ns += traced_ns;
    }
    const auto us = static_cast<int64_t>(ns / 1000);
    // The latency monitor counts whole milliseconds. A negative threshold turns the slow log off.
    if (__builtin_expect(us >= 1000 || us >= live.slowlog_log_slower_than_us.load(std::memory_order_relaxed),
                         0))
        note_if_slow(worker, client, spec, args, us);
    const size_t reply_bytes = client.reply.position() - reply_mark;
    if (__builtin_expect(std::max(request_bound, reply_bytes) >= worker.node.usage->min_bytes(), 0))
        note_usage(worker, client, {spec, args, ns, request_size(args), reply_bytes}, timing.is_inner);
    return end;
}

/// A script is shown before its commands, although its row says to skip it.
inline bool is_monitored(const CommandSpec& spec) {
    return (spec.flags & (kSkipMonitor | kAdmin | kInternal)) == 0 || runs_lua(spec);
}

/// `source`: empty for the client's address.
inline void show_to_monitors(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args,
                             std::string_view source = {}) {
    if (__builtin_expect(!worker.node.monitors.any(), 1) || client.trace != nullptr || !is_monitored(spec))
        return;
    if (client.waits_until) return;  // it was shown when it began to wait
    worker.node.monitors.feed(worker.node.environment.clock.wall_us(), client.state->db,
                              source.empty() ? client.state->address : source, ShownWords(spec, args));
}

/// The same for a command of a transaction or script, whose monitors may be on another node.
inline void show_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec,
                               Args args, std::string_view source) {
    if (client.trace == nullptr) return show_to_monitors(worker, client, spec, args, source);
    if ((client.trace->route.flags & kTraceForMonitor) == 0 || !is_monitored(spec)) return;
    if (is_expanded_evalsha(spec, args)) {
        const OriginalEvalsha original(spec, args);
        return show_inner_command(worker, client, original.spec, original.words, source);
    }
    client.trace->contents.add(source.empty() ? TraceRecord::Kind::queued : TraceRecord::Kind::scripted,
                               client.state->db, 0, ShownWords(spec, args));
}

}  // namespace torc
