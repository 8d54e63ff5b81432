#include "node/local/dispatch/migration.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/config/consistency.h"
#include "commands/command_table.h"
#include "commands/db_argument.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/reply_room.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/gates.h"
#include "resp/number.h"
#include "resp/reply_reader.h"

namespace torc {

struct PendingMigration {
    std::vector<QueuedCommand> commands;  // the MIGRATE, or the transaction's whole queue
    bool is_transaction = false;
    DbId db = 0;             // when the command arrived
    std::string exec_reply;  // without the MIGRATEs
    std::shared_ptr<MigrationJob> job = std::make_shared<MigrationJob>();
    bool has_started = false;
};

namespace {
namespace migration_cc {

bool migrates(const QueuedCommand& queued) {
    return (queued.spec->flags & kMigrates) != 0;
}

std::vector<std::string_view> views_of(const QueuedCommand& queued) {
    return {queued.words.begin(), queued.words.end()};
}

template <class Test>
bool any_key(const CommandSpec& spec, Args args, const Test& test) {
    std::vector<KeyPosition> positions;
    find_keys(spec, args, positions);
    return std::ranges::any_of(
        positions, [&](const KeyPosition& key) { return test(args[static_cast<size_t>(key.index)]); });
}

/// The first command that may change a key which an earlier MIGRATE sends, or read one which it deletes.
const QueuedCommand* find_overtaking(const std::vector<QueuedCommand>& queue) {
    std::set<std::string, std::less<>> sent, deleted;
    for (const QueuedCommand& queued : queue) {
        const CommandSpec& spec = *queued.spec;
        const auto args = views_of(queued);
        if (migrates(queued)) {
            const MigrateRequest request = parse_migrate(args).value_or(MigrateRequest{});
            sent.insert(request.keys.begin(), request.keys.end());
            if (!request.copies) deleted.insert(request.keys.begin(), request.keys.end());
            continue;
        }
        const auto& guarded = may_change_data(spec) ? sent : deleted;
        if (guarded.empty()) continue;
        if (spans_keyspace(spec) || runs_script(spec) ||
            any_key(spec, args, [&](std::string_view key) { return guarded.contains(key); }))
            return &queued;
    }
    return nullptr;
}

/// Empty if the command can run.
std::string why_refused(const WorkerCore& worker, const ClientState& client) {
    if (!worker.node.start_migration) return "ERR this server can't migrate keys";
    if (worker.node.cluster != nullptr && !worker.node.cluster->databases_enabled.load())
        return "ERR MIGRATE needs a release that has it on every node of the cluster";
    if (const QueuedCommand* const later = find_overtaking(client.queue))
        return fmt::format(
            "ERR {} may use a key of an earlier MIGRATE, which runs only after the transaction's other "
            "commands",
            upper_case(later->spec->name));
    return {};
}

Outcome wait(ClientCore& client) {
    client.pause = Pause::replies;
    return Outcome::again;
}

/// Runs EXEC without the MIGRATEs, and keeps its reply from the client. The reply may come later.
Outcome run_others(WorkerCore& worker, ClientCore& client, const Prepared& exec, PendingMigration& pending) {
    ClientState& state = *client.state;
    pending.commands = state.queue;
    std::erase_if(state.queue, migrates);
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

void start_job(WorkerCore& worker, ClientCore& client, PendingMigration& pending) {
    ExecReplies others(pending.exec_reply);
    DbId db = pending.db;
    for (const QueuedCommand& queued : pending.commands) {
        if (!migrates(queued)) {
            if (others.next().starts_with('+') && selects_database(*queued.spec))
                db = static_cast<DbId>(parse_integer(queued.words[1]).value_or(db));
            continue;
        }
        const auto args = views_of(queued);
        show_to_monitors(worker, *client.state, *queued.spec, args);
        MigrationJob::Move& move = pending.job->moves.emplace_back();
        move.db = db;
        std::string why;
        auto request = parse_migrate(args);
        if (!is_still_permitted({worker.node, worker, *client.state, *queued.spec, args}, why) || !request)
            move.reply = fmt::format("-{}\r\n", why.empty() ? request.error() : why);
        else
            move.request = std::move(*request);
    }
    pending.has_started = true;
    worker.node.start_migration(pending.job);
}

void reply_with_moves(WorkerCore& worker, ClientCore& client, const PendingMigration& pending) {
    ExecReplies others(pending.exec_reply);
    auto move = pending.job->moves.begin();
    if (pending.is_transaction) client.reply.array(pending.commands.size());
    for (const QueuedCommand& queued : pending.commands) {
        if (!migrates(queued)) {
            client.reply.raw(others.next());
            continue;
        }
        const std::string_view reply = (move++)->reply;
        const size_t mark = client.reply.position();
        const uint64_t errors_before = client.reply.errors();
        if (reply.starts_with('-'))
            client.reply.error(reply.substr(1, reply.size() - 3));
        else
            client.reply.raw(reply);
        account(worker, client, *queued.spec, views_of(queued), {Stopwatch::ticks()}, mark, errors_before);
    }
    // Another connection has made the deletions, but this one's WAIT and WAITAOF have to cover them.
    client.state->last_write_lsn = worker.node.store->log().last_lsn();
    client.change_end = std::max(client.change_end, worker.node.followers.facts().offset);
}

}  // namespace migration_cc
}  // namespace

bool has_migration(const ClientCore& client, const CommandSpec& spec) {
    if (client.feeder != nullptr) return false;
    if (!runs_queue(spec)) return (spec.flags & kMigrates) != 0;
    return !client.state->multi_failed && std::ranges::any_of(client.state->queue, migration_cc::migrates);
}

Outcome begin_migration(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    using namespace migration_cc;
    if (!client.replies->empty()) return wait(client);
    if (const std::string why = why_refused(worker, *client.state); !why.empty())
        return refuse_early(worker, client, command, why);
    const auto pending = std::make_shared<PendingMigration>();
    pending->is_transaction = runs_queue(*command.spec);
    pending->db = static_cast<DbId>(client.state->db.load());
    pending->job->client = client.handle;
    if (client.cluster.request.write_level != ForwardMessage::kDefaultLevel)
        pending->job->write_level = name_of(static_cast<Consistency>(client.cluster.request.write_level));
    if (!pending->is_transaction) {
        const Args args = words_of(worker, command);
        pending->commands.push_back({command.spec, {args.begin(), args.end()}});
    } else if (const Outcome outcome = run_others(worker, client, command, *pending);
               outcome != Outcome::done) {
        return outcome;
    }
    client.migration = pending;
    return resume_migration(worker, client);
}

Outcome resume_migration(WorkerCore& worker, ClientCore& client) {
    using namespace migration_cc;
    if (!client.replies->empty()) return wait(client);
    PendingMigration& pending = *client.migration;
    const size_t mark = client.reply.position();
    if (pending.is_transaction && !ExecReplies(pending.exec_reply).has_run()) {
        client.reply.raw(pending.exec_reply);
    } else {
        if (!pending.has_started) start_job(worker, client, pending);
        if (!pending.job->is_done.load()) return wait(client);
        reply_with_moves(worker, client, pending);
    }
    client.migration = nullptr;
    finish_early_reply(client, mark);
    return Outcome::done;
}

bool waits_for_migration(const WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                         Args args) {
    using namespace migration_cc;
    if (runs_queue(spec))
        return std::ranges::any_of(client.queue, [&](const QueuedCommand& queued) {
            return waits_for_migration(worker, client, *queued.spec, views_of(queued));
        });
    if (!may_change_data(spec) || (spec.flags & (kPassesHolds | kInternal)) != 0) return false;
    return any_key(spec, args,
                   [&](std::string_view key) { return worker.node.migrating.holds(key, worker.now_ms); });
}

}  // namespace torc
