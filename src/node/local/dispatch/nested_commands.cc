// Runs commands inside another one: those of a script or transaction, the one behind TORC.WITH, and those of
// other clients during a slow script. dispatch.h declares the functions.
#include <fmt/format.h>

#include <algorithm>

#include "base/temporary_value.h"
#include "bus/bus_message.h"
#include "bus/size_limits.h"
#include "commands/call.h"
#include "commands/cluster/torc_with.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/gates.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/dispatch/workspace_run.h"

namespace torc {
namespace {

thread_local bool queue_is_running = false;

/// The changes of a script or transaction share one log frame, which counts its records in 32 bits. On a
/// cluster they also share one message. Each limit leaves room for the last write.
bool refuses_further_write(const WorkerCore& worker, const CommandSpec& spec, ReplyWriter& reply) {
    const size_t limit = worker.coordinator != nullptr ? kSizeLimits.command_bytes : size_t{32} << 30;
    if (std::max(worker.batch.byte_size(), worker.run.changes.size()) <= limit || (spec.flags & kWrite) == 0)
        return false;
    reply.error(fmt::format("ERR a script or transaction can't write more than {} GB", limit >> 30));
    return true;
}

/// For a command of a forwarded script. The client's node knows only the declared keys, and may have to
/// invalidate the others.
void trace_undeclared_reads(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    if ((spec.flags & kReadonly) == 0 || !worker.node.cluster->changed_keys.wanted()) return;
    const RunningCommand& run = worker.run;
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    for (const KeyPosition& position : positions) {
        const Args key = args.subspan(static_cast<size_t>(position.index), 1);
        const CellName name = run.name_of(selected_db(*client.state), key.front());
        const KeyRef read = make_key_ref(name.view(), run.store.hash_seed());
        const auto is_read = [&](const KeyRef& known) {
            return known.hash == read.hash && known.bytes == read.bytes;
        };
        if (std::ranges::none_of(run.known, is_read))
            client.trace->contents.add(TraceRecord::Kind::read, key.front().size(), 0, key);
    }
}

/// Replies with the error of a page or key that can't be used, or throws ScriptRunsAgain to have it repaired.
void run_inner_row(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                   ReplyRoom room) {
    const size_t mark = client.reply.position();
    const TemporaryValue is_running(queue_is_running, true);
    const TemporaryValue reads_in_place(worker.run.pages.cold.read_in_place, true);
    worker.savepoint.begin_inner_command();
    bool runs_again = false;
    try {
        if (worker.workspace_run != nullptr)
            run_row_in_workspace(client, spec, args, room);
        else if (!refuses_further_write(worker, spec, client.reply))
            run_row_under_locks(worker, client, spec, args, room);
    } catch (const PageIsDamaged&) {
        worker.savepoint.roll_back_inner_command();
        client.reply.rewind(mark);
        runs_again = takes_back_for_damage(worker, client, cell_names_of(worker, client, spec, args));
        if (!runs_again) refuse_for_damaged_page(worker, client);
    } catch (const KeyRefused& refused) {
        client.reply.rewind(mark);
        runs_again = refused.damaged && takes_back_for_damage(worker, client, {*refused.damaged});
        if (!runs_again) refuse_key(worker, client, refused);
    }
    drop_whole_strings();
    if (runs_again) throw ScriptRunsAgain{};
}

}  // namespace

bool inside_exec() {
    return queue_is_running;
}

void run_inside(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                std::string_view source) {
    const Timing timing{Stopwatch::ticks(), true};
    const size_t mark = client.reply.position();
    const uint64_t errors_before = client.reply.errors();
    show_inner_command(worker, client, spec, args, source);
    if (client.trace != nullptr && client.feeder != nullptr && !source.empty())
        trace_undeclared_reads(worker, client, spec, args);
    if (worker.coordinator != nullptr) note_inner_command(worker, client, spec, args);
    // A reply to a script isn't sent to the client, so the client's output limits don't apply.
    const auto most_bytes = static_cast<size_t>(worker.node.config.live.max_reply_bytes.load());
    const ReplyRoom room = source.empty() ? room_of_reply(client) : ReplyRoom{most_bytes};
    const ReplyBound errors_fit(client.reply, SIZE_MAX);
    run_inner_row(worker, client, spec, args, room);
    account(worker, client, spec, args, timing, mark, errors_before);
}

void run_queued(WorkerCore& worker, ClientCore& client, const QueuedCommand& queued) {
    const std::vector<std::string_view> views(queued.words.begin(), queued.words.end());
    const ReplyBound errors_fit(client.reply, SIZE_MAX);
    if (std::string why; !is_still_permitted({worker.node, worker, *client.state, *queued.spec, views}, why))
        return client.reply.error(why);
    run_inside(worker, client, *queued.spec, views, {});
}

Outcome dispatch_with(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const Args args = words_of(worker, command);
    const auto refused = [&](std::string_view text) { return refuse_early(worker, client, command, text); };
    const auto prefix = parse_with(args);
    if (!prefix) return refused(prefix.error());
    Prepared inner;
    inner.first_word = command.first_word + static_cast<uint32_t>(prefix->words);
    inner.word_count = command.word_count - static_cast<uint32_t>(prefix->words);
    inner.end = command.end;
    prepare(worker, *client.state, inner);
    const bool queued =
        client.state->in_multi && (inner.spec == nullptr || (inner.spec->flags & kControl) == 0);
    if (queued)
        return refused(
            "ERR TORC.WITH is not allowed inside a transaction: TORC.WITH ... EXEC sets the levels of all "
            "of it");
    RequestOptions& levels = client.cluster.request;
    if (prefix->read) levels.read_level = static_cast<uint8_t>(*prefix->read);
    if (prefix->write) levels.write_level = static_cast<uint8_t>(*prefix->write);
    const Outcome outcome = dispatch(worker, client, inner);
    levels.read_level = levels.write_level = ForwardMessage::kDefaultLevel;
    return outcome;
}

Outcome run_meanwhile(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    if (!client.replies->empty())  // they come from other nodes, after the script
        return pause_for(client, Pause::replies);
    const Timing timing{Stopwatch::ticks()};
    const size_t mark = client.reply.position();
    const uint64_t errors_before = client.reply.errors();
    show_to_monitors(worker, client, spec, args);
    client.reply_begin = mark;
    const ReplyRoom room = room_of_reply(client);
    Call call{spec,
              args,
              selected_keyspace(worker, *client.state),
              *client.state,
              *worker.node.view,
              client.reply,
              worker.now_ms};
    if (!run_bounded(call, room.bytes)) drop_large_reply(client, spec, mark, room);
    client.refresh_bounds();
    if (client.state->tracking.on) worker.node.tracking.ran(*client.state, spec, args, false);
    account(worker, client, spec, args, timing, mark, errors_before);
    apply_reply_mode(client, mark);
    return Outcome::done;
}

}  // namespace torc
