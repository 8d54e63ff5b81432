#include "node/local/dispatch/workspace_run.h"

#include "base/random/thread_rng.h"
#include "commands/call.h"
#include "keyspace/key_refused.h"
#include "keyspace/workspace/key_changes.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/spec_cache.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/local/dispatch/obstacles.h"
#include "node/local/dispatch/refusals.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/pubsub/notifier.h"
#include "stats/stopwatch.h"

namespace torc {
namespace {
namespace workspace_run_cc {

/// The sequence numbers of new stream ids depend on the node that coordinates the key.
uint64_t least_sequence(Workspace& workspace, DbId db, const CommandSpec& spec, Args args) {
    if ((spec.categories & kCatStream) == 0 || one_key_position(spec) != 1) return 0;
    const FetchedData::Key* const base = workspace.key(db, args[1]).base;
    return base != nullptr ? base->least_sequence : 0;
}

void call_row(ClientCore& client, const CommandSpec& spec, Args args, ReplyRoom room) {
    WorkerCore& worker = client.worker;
    Workspace& workspace = worker.workspace_run->workspace;
    const DbId db = selected_db(*client.state);
    if (const auto name = ship_command(workspace, db, spec, args)) {
        const size_t begin = client.reply.position() - client.reply_begin;
        client.reply.null();
        return worker.workspace_run->result.shipped.add(spec, *name, begin,
                                                        client.reply.position() - client.reply_begin);
    }
    // INFO counts the keys of the node, which needs no locks.
    Keyspace& keys = spec.gather == GatherKind::key_counts ? selected_keyspace(worker, *client.state)
                                                           : workspace.database(db);
    if (worker.run.siblings.may_ask() && answers_with_siblings(worker, keys, spec, args, client.reply))
        return;

    const int64_t now_ms = workspace.terms().now_ms, max_bytes = worker.live.proto_max_bulk_bytes.load();
    Call call{spec,         args,   keys,      *client.state, *worker.node.view,
              client.reply, now_ms, max_bytes, max_bytes,     least_sequence(workspace, db, spec, args)};
    call.max_entry_bytes = worker.live.max_entry_bytes.load();
    const size_t mark = client.reply.position();
    // A pop is restated from its reply, so that must be whole.
    const bool is_whole = run_bounded(call, spec.restate != nullptr ? SIZE_MAX : room.bytes);
    KeyNews& news = worker.run.news;
    news.attach_fields();
    if ((spec.flags & kPublishes) != 0)
        workspace.add_changed_bytes(CommandEvents::size_of_message(args[1], args[2]));
    if (workspace.is_complete())
        restate_command(workspace, {spec, args, client.output.view().substr(mark), now_ms, keys});
    if (!is_whole) drop_large_reply(client, spec, mark, room);
    if (news.any_wish()) name_events(spec, args, now_ms, news);
    if (client.state->tracking.on) worker.node.tracking.ran(*client.state, spec, args, true);
}

void call_row_on_fetched(ClientCore& client, const CommandSpec& spec, Args args, ReplyRoom room) {
    Workspace& workspace = client.worker.workspace_run->workspace;
    const size_t mark = client.reply.position();
    bool was_interrupted = false;
    workspace.begin_command(spec);
    try {
        call_row(client, spec, args, room);
    } catch (const PageIsCold&) {
        was_interrupted = true;
        client.reply.rewind(mark);
        client.reply.null();  // a guess, in a run that is incomplete
    } catch (const PageIsDamaged&) {
        was_interrupted = true;
        workspace.refusal = kDamagedPage;
    } catch (const KeyRefused& refused) {
        client.reply.rewind(mark);
        client.reply.error(refused.error);
        // Its earlier changes can't be restated.
        if (!client.worker.run.news.changes.empty()) workspace.refusal = refused.error;
    }
    workspace.end_command(was_interrupted);
    KeyNews& news = client.worker.run.news;
    news.changes.clear();
    news.settled = 0;
    news.dropped_fields.clear();
    news.take_back();
}

bool lock_for_scripts(ClientCore& client, const CommandSpec& spec) {
    WorkerCore& worker = client.worker;
    worker.locks.release();
    worker.plan.clear();
    if (holds_for_any(client, spec, runs_lua)) worker.plan.add_undeclared();
    if (holds_for_any(client, spec, debugs_node)) worker.plan.add_all();
    worker.plan.settle();
    if (worker.plan.empty() || worker.locks.try_take(worker.plan)) return true;
    park_client(worker, client);
    return false;
}

void run_whole(ClientCore& client, const CommandSpec& spec, Args args) {
    if (!runs_queue(spec)) return run_row_in_workspace(client, spec, args, room_of_reply(client));
    client.reply.array(client.state->queue.size());
    for (const QueuedCommand& queued : client.state->queue) run_queued(client.worker, client, queued);
}

}  // namespace workspace_run_cc
}  // namespace

void RepeatedReplies::begin_attempt() {
    std::erase_if(replies_, [](const auto& of_row) { return !is_irreversible(*of_row.first); });
}

std::string* RepeatedReplies::next(const CommandSpec& spec) {
    constexpr size_t kMaxRepeatedCalls = 1024;  // a script may poll TIME
    if (!is_about_node(spec) || (spec.flags & (kPublishes | kOtherDb)) != 0 ||
        (spec.categories & kCatConnection) != 0 || (!is_irreversible(spec) && spec.arity != 1))
        return nullptr;
    const size_t call = calls_[&spec]++;
    if (call >= kMaxRepeatedCalls && !is_irreversible(spec)) return nullptr;
    std::deque<std::string>& replies = replies_[&spec];
    return call < replies.size() ? &replies[call] : &replies.emplace_back();
}

void run_row_in_workspace(ClientCore& client, const CommandSpec& spec, Args args, ReplyRoom room) {
    const WorkspaceRun& run = *client.worker.workspace_run;
    std::string* const repeated = run.repeated.next(spec);
    if (repeated != nullptr && !repeated->empty()) return client.reply.raw(*repeated);
    if (repeated != nullptr && is_irreversible(spec) && !run.workspace.is_complete())
        return client.reply.null();
    const size_t mark = client.reply.position();
    workspace_run_cc::call_row_on_fetched(client, spec, args, room);
    if (repeated != nullptr && (run.workspace.is_complete() || !is_irreversible(spec)))
        *repeated = client.output.view().substr(mark);
}

bool run_in_workspace(WorkspaceRun& run, ClientCore& client, const CommandSpec& spec, Args args) {
    if (!workspace_run_cc::lock_for_scripts(client, spec)) return false;
    WorkerCore& worker = client.worker;
    WorkspaceResult& result = run.result = {};
    result.trace.route = trace_route_of(client);
    RoutedTrace* const usual_trace = std::exchange(client.trace, &result.trace);
    const Rng usual_rng = std::exchange(thread_rng(), Rng(run.workspace.terms().seed));
    const unsigned db = client.state->db.load();
    const size_t mark = client.reply_begin = client.reply.position();
    const uint64_t start = Stopwatch::ticks();
    worker.run.forget_keys();
    run.repeated.begin_run();

    worker.workspace_run = &run;
    workspace_run_cc::run_whole(client, spec, args);
    worker.workspace_run = nullptr;
    if (worker.has_called_function && run.will_be_repeated()) take_back_function_calls(worker);
    worker.has_called_function = false;

    const uint64_t ns =
        worker.node.environment.traces_have_times ? Stopwatch::to_ns(Stopwatch::ticks() - start) : 0;
    result.trace.contents.totals = {ns, run.workspace.hits, run.workspace.misses};
    result.reply = client.output.view().substr(mark);
    result.block = std::exchange(client.state->block, {});
    result.db = client.state->db.exchange(db);
    result.events = std::exchange(static_cast<CommandEvents&>(worker.run.news), {});
    client.reply.rewind(mark);
    client.trace = usual_trace;
    thread_rng() = usual_rng;
    worker.locks.release();
    return true;
}

}  // namespace torc
