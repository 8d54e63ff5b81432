#include "node/local/dispatch/late_commands.h"

#include <algorithm>
#include <utility>

#include "base/config/consistency.h"
#include "commands/db_argument.h"
#include "node/local/clients/reply_room.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/migration.h"
#include "node/local/dispatch/script_retry.h"
#include "resp/number.h"
#include "resp/reply_reader.h"

namespace torc {

struct LateCommands {
    std::vector<QueuedCommand> commands;  // the MIGRATE, or the transaction's whole queue
    std::vector<bool> is_late;            // for each of them
    bool is_transaction = false;
    bool is_search = false;  // all commands are search commands, and run on the job's thread
    DbId db = 0;             // when the command arrived
    std::string exec_reply;  // without the late commands
    std::shared_ptr<MigrationJob> job = std::make_shared<MigrationJob>();
    bool has_started = false;
};

namespace {
namespace late_commands_cc {

/// True if the command concerns the node or the connection, and no data.
bool is_node_command(const CommandSpec& spec) {
    if (!spec.keys.empty() || spec.spread != Spread::none || spans_keyspace(spec)) return false;
    // PING, SELECT, PUBLISH and the like are the same on any node.
    return (spec.flags & (kFast | kWrite)) == 0 || (spec.flags & kChangesConnection) != 0 ||
           (spec.categories & kCatAdmin) != 0;
}

/// A node command keeps its place if the other commands may depend on it.
std::vector<bool> find_late(const std::vector<QueuedCommand>& queue, bool with_node_commands) {
    const auto is_scripting = [](const CommandSpec& spec) { return (spec.categories & kCatScripting) != 0; };
    const bool uses_scripts = std::ranges::any_of(queue, [&](const QueuedCommand& queued) {
        return is_scripting(*queued.spec) && !is_node_command(*queued.spec);
    });
    std::vector<bool> is_late(queue.size());
    bool others_follow = false;
    for (size_t i = queue.size(); i-- > 0;) {
        const CommandSpec& spec = *queue[i].spec;
        const bool keeps_place =
            (uses_scripts && is_scripting(spec)) || (others_follow && (spec.flags & kChangesConnection) != 0);
        is_late[i] = migrates(spec) || (with_node_commands && is_node_command(spec) && !keeps_place);
        others_follow |= !is_late[i];
    }
    return is_late;
}

bool has_node_commands(const std::vector<QueuedCommand>& queue) {
    const auto is_candidate = [](const QueuedCommand& queued) { return is_node_command(*queued.spec); };
    return std::ranges::any_of(queue, is_candidate) && find_late(queue, true) != find_late(queue, false);
}

bool node_commands_are_late(const ClientCore& client) {
    const ClusterHooks* const cluster = client.worker.coordinator.get();
    return cluster != nullptr &&
           (client.cluster.command.has_late_commands ||
            (has_irreversible_script(*client.state) && cluster->mode().reaches_other_slots()));
}

/// No node of a sharded ring has all documents, so each query needs its own routing.
bool runs_as_pipeline(const ClientCore& client) {
    const ClusterHooks* const cluster = client.worker.coordinator.get();
    const std::vector<QueuedCommand>& queue = client.state->queue;
    return cluster != nullptr && !queue.empty() &&
           std::ranges::all_of(queue,
                               [](const QueuedCommand& queued) {
                                   return searches(*queued.spec) &&
                                          queued.spec->spread != Spread::index_cursor;
                               }) &&
           (!cluster->mode().has_one_coordinator || cluster->mode().is_provisional);
}

/// Runs EXEC without the late commands, and keeps its reply from the client. The reply may come later.
Outcome run_others(WorkerCore& worker, ClientCore& client, const Prepared& exec, LateCommands& pending) {
    ClientState& state = *client.state;
    pending.is_late = pending.is_search ? std::vector<bool>(state.queue.size(), true)
                                        : find_late(state.queue, node_commands_are_late(client));
    pending.commands = std::exchange(state.queue, {});
    for (size_t i = 0; i < pending.commands.size(); ++i)
        if (!pending.is_late[i]) state.queue.push_back(pending.commands[i]);
    const size_t mark = client.reply.position();
    const uint32_t unmarked_replies = client.unmarked_replies;
    const ReplyMode mode = std::exchange(state.reply_mode, ReplyMode::on);
    client.replies->divert_next(&pending.exec_reply);
    const Outcome outcome = dispatch(worker, client, exec);
    state.reply_mode = mode;
    if (outcome != Outcome::done) {
        client.replies->divert_next(nullptr);
        state.queue = std::move(pending.commands);
        return outcome;
    }
    if (!std::exchange(client.reply_is_pending, false)) {
        client.replies->divert_next(nullptr);
        pending.exec_reply = client.output.view().substr(mark);
        client.reply.rewind(mark);
        client.unmarked_replies = unmarked_replies;
    }
    client.cluster.end_command();
    return Outcome::done;
}

/// Reads the replies of an EXEC that has run, one by one.
class ExecReplies {
  public:
    explicit ExecReplies(std::string_view reply) {
        ReplyReader reader(reply);
        const auto head = reader.next();
        has_run_ = head && head->kind == '*' && !head->is_null;
        rest_ = reply.substr(reader.position());
    }

    bool has_run() const { return has_run_; }
    std::string_view next() {
        const std::string_view reply = rest_.substr(0, reply_size(rest_));
        rest_.remove_prefix(reply.size());
        return reply;
    }

  private:
    std::string_view rest_;
    bool has_run_ = false;
};

void start_job(WorkerCore& worker, ClientCore& client, LateCommands& pending) {
    ExecReplies others(pending.exec_reply);
    DbId db = pending.db;
    for (size_t i = 0; i < pending.commands.size(); ++i) {
        const QueuedCommand& queued = pending.commands[i];
        if (migrates(*queued.spec) || pending.is_search)
            pending.job->moves.push_back(begin_move(worker, client, queued, db));
        if (!pending.is_late[i] && others.next().starts_with('+') && selects_database(*queued.spec))
            db = static_cast<DbId>(parse_integer(queued.words[1]).value_or(db));
    }
    pending.has_started = true;
    if (pending.job->moves.empty())
        pending.job->is_done.store(true);
    else
        worker.node.start_migration(pending.job);
}

void run_node_command(WorkerCore& worker, ClientCore& client, const QueuedCommand& queued) {
    release_batch(worker);
    worker.run.forget_keys();
    worker.run.now_ms = worker.now_ms;
    client.state->in_multi = true;  // so that it doesn't block
    run_queued(worker, client, queued);
    client.state->in_multi = false;
}

void run_and_reply(WorkerCore& worker, ClientCore& client, const LateCommands& pending) {
    ExecReplies others(pending.exec_reply);
    auto move = pending.job->moves.begin();
    client.reply_begin = client.reply.position();
    if (pending.is_transaction) client.reply.array(pending.commands.size());
    for (size_t i = 0; i < pending.commands.size(); ++i) {
        const QueuedCommand& queued = pending.commands[i];
        if (!pending.is_late[i])
            client.reply.raw(others.next());
        else if (migrates(*queued.spec) || pending.is_search)
            end_move(worker, client, queued, *move++);
        else
            run_node_command(worker, client, queued);
    }
}

}  // namespace late_commands_cc
}  // namespace

bool holds_back_node_commands(ClientCore& client) {
    using namespace late_commands_cc;
    if (client.feeder != nullptr || !has_node_commands(client.state->queue)) return false;
    client.cluster.command.has_late_commands = true;
    client.pause = Pause::retry;
    client.handle->wake();
    return true;
}

bool has_late_commands(const ClientCore& client, const CommandSpec& spec) {
    using namespace late_commands_cc;
    if (client.feeder != nullptr || (runs_queue(spec) && client.state->multi_failed)) return false;
    return holds_for_any(client, spec, migrates) || (runs_queue(spec) && runs_as_pipeline(client)) ||
           (node_commands_are_late(client) && has_node_commands(client.state->queue));
}

Outcome begin_late_commands(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    using namespace late_commands_cc;
    if (!client.replies->empty()) return pause_for(client, Pause::replies);
    if (holds_for_any(client, *command.spec, migrates))
        if (const std::string why = refusal_of_migration(worker, *client.state); !why.empty())
            return refuse_early(worker, client, command, why);
    const auto pending = std::make_shared<LateCommands>();
    pending->is_transaction = runs_queue(*command.spec);
    pending->is_search = pending->is_transaction ? runs_as_pipeline(client) : !migrates(*command.spec);
    if (pending->is_search && !worker.node.start_migration)
        return refuse_early(worker, client, command, "ERR this server has no thread for that command");
    pending->job->is_resp3 = client.reply.resp3();
    pending->db = static_cast<DbId>(client.state->db.load());
    pending->job->client = client.handle;
    if (client.cluster.request.write_level != ForwardMessage::kDefaultLevel)
        pending->job->write_level = name_of(static_cast<Consistency>(client.cluster.request.write_level));
    if (!pending->is_transaction) {
        const Args args = words_of(worker, command);
        pending->commands.push_back({command.spec, {args.begin(), args.end()}});
        pending->is_late = {true};
    } else if (const Outcome outcome = run_others(worker, client, command, *pending);
               outcome != Outcome::done) {
        return outcome;
    }
    client.late = pending;
    return resume_late_commands(worker, client);
}

Outcome resume_late_commands(WorkerCore& worker, ClientCore& client) {
    using namespace late_commands_cc;
    if (!client.replies->empty()) return pause_for(client, Pause::replies);
    if (worker.scripting != nullptr)  // the worker's locks and batch are in use
        return pause_for(client, Pause::client_pause);
    LateCommands& pending = *client.late;
    const size_t mark = client.reply.position();
    if (pending.is_transaction && !ExecReplies(pending.exec_reply).has_run()) {
        client.reply.raw(pending.exec_reply);
    } else {
        if (!pending.has_started) start_job(worker, client, pending);
        if (!pending.job->is_done.load()) return pause_for(client, Pause::replies);
        run_and_reply(worker, client, pending);
        if (worker.coordinator != nullptr && client.state->reply_mode == ReplyMode::on)
            worker.coordinator->confirm_subscriptions(client, mark);
    }
    client.late = nullptr;
    finish_early_reply(client, mark);
    return Outcome::done;
}

}  // namespace torc
