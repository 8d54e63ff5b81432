#include "node/local/dispatch/forward_accounting.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "commands/acl/access_rules.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {
namespace forward_accounting_cc {

/// Returns null for a command that only the peer's release has.
const CommandSpec* find_by_full_name(std::string_view name) {
    const size_t bar = name.find('|');
    const CommandSpec* const spec = CommandTable::instance().find(name.substr(0, bar));
    if (spec == nullptr || bar == std::string_view::npos) return spec;
    return CommandTable::find_subcommand(*spec, name.substr(bar + 1));
}

/// A command that may block is counted at once, as it is where it runs. Any other may still be rejected.
bool is_counted_early(const CommandSpec& spec) {
    return (spec.flags & kBlocking) != 0 || spec.spread == Spread::wait;
}

void count_calls(WorkerCore& worker, const TraceRecord& record) {
    const CommandSpec* const spec = find_by_full_name(record.words.front());
    if (spec == nullptr || record.number == 0) return;
    worker.stats.called(*spec, record.ns / record.number, worker.live.latency_tracking.load(), record.number);
    KeyspaceCounters::add(worker.traffic.commands, record.number);
}

void count_failures(WorkerCore& worker, const TraceRecord& record) {
    if (const CommandSpec* const spec = find_by_full_name(record.words.front()))
        worker.stats.failed(*spec, record.number);
    if (!record.words.back().empty()) worker.node.error_stats.count(record.words.back(), record.number);
}

void enter(WorkerCore& worker, ClientState& client, const TraceRecord& record) {
    using Kind = TraceRecord::Kind;
    NodeCore& node = worker.node;
    switch (record.kind) {
        case Kind::calls:
            return count_calls(worker, record);
        case Kind::failures:
            return count_failures(worker, record);
        case Kind::queued:
        case Kind::scripted:
            return node.monitors.feed(node.environment.clock.wall_us(), static_cast<unsigned>(record.number),
                                      record.kind == Kind::scripted ? "lua" : client.address, record.words);
        case Kind::slow:
            if (const auto us = static_cast<int64_t>(record.ns / 1000); is_for_slow_log(worker, us))
                add_to_slow_log(worker, client, {record.words.begin(), record.words.end()}, us);
            return;
        case Kind::large_request:
        case Kind::large_reply:
            return node.usage->record_size(
                record.kind == Kind::large_request ? MeasuredPart::request : MeasuredPart::reply,
                record.number, {record.words.begin(), record.words.end()}, client, worker.now_ms);
        case Kind::denial:
            if (record.number > static_cast<uint64_t>(Denial::Reason::channel)) return;
            return note_denial(
                node, client, {static_cast<Denial::Reason>(record.number), std::string(record.words.front())},
                "lua");
        case Kind::refusal:
        case Kind::read:
            return;
    }
}

/// A change of these keys may have been reported before this node learned of the read. So the client is told
/// right behind the reply not to keep them.
void invalidate_undeclared_reads(ClientCore& client, const DecodedTrace& trace, bool is_complete) {
    std::set<std::string_view> keys;
    for (const TraceRecord& record : trace.records) {
        if (record.kind != TraceRecord::Kind::read) continue;
        keys.insert(record.words.front());
        is_complete &= record.words.front().size() == record.number;
    }
    if (is_complete && keys.empty()) return;
    const std::vector<std::string_view> list(keys.begin(), keys.end());
    client.worker.node.tracking.invalidate_for(client.state->id, is_complete ? &list : nullptr);
}

}  // namespace forward_accounting_cc
}  // namespace

TraceRoute trace_route_of(const ClientCore& client) {
    if (client.feeder != nullptr) return client.trace == nullptr ? TraceRoute{} : client.trace->route;
    const int64_t slow_us = client.worker.live.slowlog_log_slower_than_us.load(std::memory_order_relaxed);
    TraceRoute route{kTraced, 0, client.cluster.routed_reply, client.replies};
    if (client.worker.node.monitors.any()) route.flags |= kTraceForMonitor;
    if (slow_us >= 0 && slow_us < CommandTrace::kFastUs) route.flags |= kTraceFastCommands;
    if (client.state->port_view == PortView::standalone) route.flags |= kTraceOfStandalone;
    if (client.state->port_view == PortView::cluster_node) route.flags |= kTraceOfClusterNode;
    return route;
}

void account_routed(ClientCore& client, const Prepared& command) {
    WorkerCore& worker = client.worker;
    const CommandSpec& spec = *command.spec;
    const Args args = words_of(worker, command);
    const bool is_pending = client.replies->attach(
        client.cluster.routed_reply, std::make_unique<ForwardedCommand>(spec, ShownWords(spec, args)));
    if (client.waits_until) return;  // it was counted when it began to wait on this node
    count_processed(worker, client);
    if (UsageStats& usage = *worker.node.usage; __builtin_expect(command.end >= usage.min_bytes(), 0))
        usage.record_sizes({spec, args, 0, request_size(args), 0}, *client.state, worker.now_ms);
    if (!is_pending || forward_accounting_cc::is_counted_early(spec)) worker.stats.called(spec, 0, false);
    if (is_pending && spec.spread == Spread::wait) client.state->block_status.block();
    if (__builtin_expect(!worker.node.monitors.any(), 1)) return;
    if (!is_pending || (spec.flags & kMonitorAfter) == 0) show_to_monitors(worker, client, spec, args);
    client.cluster.awaits_trace = is_pending && (spec.flags & kRunsCommands) != 0;
}

void account_trace(ClientCore& client, uint64_t number, std::string_view bytes) {
    ForwardedCommand* const command = client.replies->attached(number);
    const std::optional<DecodedTrace> trace = decode_trace(bytes);
    if (command == nullptr || !trace) return;
    command->ns += trace->totals.ns;
    KeyspaceCounters::add(client.worker.counters.hits, trace->totals.hits);
    KeyspaceCounters::add(client.worker.counters.misses, trace->totals.misses);
    for (const TraceRecord& record : trace->records) {
        if (record.kind == TraceRecord::Kind::refusal) command->refusal = record.words.front();
        forward_accounting_cc::enter(client.worker, *client.state, record);
    }
    if (const TrackingChoice& tracking = client.state->tracking; tracking.on && !tracking.broadcasts)
        forward_accounting_cc::invalidate_undeclared_reads(client, *trace,
                                                           bytes.size() < CommandTrace::kMaxRecordBytes);
}

HeldAccounting::HeldAccounting(ClientCore& client, const CommandSpec& spec, Args args)
    : client_(client),
      trace_{trace_route_of(client), {}},
      usual_lookups_(std::exchange(client.worker.run.lookups, &lookups_)) {
    client.trace = &trace_;
    if ((spec.flags & kMonitorAfter) == 0) show_inner_command(client.worker, client, spec, args, {});
}

HeldAccounting::~HeldAccounting() {
    client_.trace = nullptr;
    client_.worker.run.lookups = usual_lookups_;
}

void HeldAccounting::keep() const {
    WorkerCore& worker = client_.worker;
    KeyspaceCounters::add(worker.counters.hits, lookups_.hits.load(std::memory_order_relaxed));
    KeyspaceCounters::add(worker.counters.misses, lookups_.misses.load(std::memory_order_relaxed));
    trace_.contents.visit_records(
        [&](const TraceRecord& record) { forward_accounting_cc::enter(worker, *client_.state, record); });
}

void account_abandoned(ClientCore& client, const ForwardedCommand& command) {
    if (!forward_accounting_cc::is_counted_early(command.spec))
        client.worker.stats.called(command.spec, command.ns, false);
}

void account_reply(ClientCore& client, const ForwardedCommand& command, std::string_view reply) {
    WorkerCore& worker = client.worker;
    const CommandSpec& spec = command.spec;
    if (spec.spread == Spread::wait) client.state->block_status.end();
    if (!command.refusal.empty() && reply.starts_with('-') && reply.substr(1).starts_with(command.refusal)) {
        worker.stats.rejected(spec);
        return worker.node.error_stats.count(reply.substr(1, reply.find('\r') - 1));
    }
    const bool tracks_latency = worker.live.latency_tracking.load(std::memory_order_relaxed);
    if (forward_accounting_cc::is_counted_early(spec))
        worker.stats.took(spec, command.ns, tracks_latency);
    else
        worker.stats.called(spec, command.ns, tracks_latency);
    if (reply.starts_with('-')) count_failure(worker, spec, reply);
    const auto us = static_cast<int64_t>(command.ns / 1000);
    if (is_for_slow_log(worker, us) && (spec.flags & kSkipSlowlog) == 0)
        add_to_slow_log(worker, *client.state, command.words.strings(), us);
    note_latency_spike(worker, spec, us);
    if (UsageStats& usage = *worker.node.usage;
        reply.size() >= usage.min_bytes() && usage.is_large(spec, MeasuredPart::reply, reply.size()))
        usage.record_size(MeasuredPart::reply, reply.size(), command.words.strings(), *client.state,
                          worker.now_ms);
    if ((spec.flags & kMonitorAfter) == 0 || !client.cluster.awaits_trace) return;
    const std::vector<std::string> words = command.words.strings();
    show_to_monitors(worker, client, spec, std::vector<std::string_view>(words.begin(), words.end()));
}

}  // namespace torc
