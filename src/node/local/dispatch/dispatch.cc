// The path of a command: check it, lock and load its keys, run its row, commit its changes. The steps stand
// in that order, and run_locked() and dispatch() at the end join them.
//
// The steps that every command takes are inlined, so that they cost no calls. With kShort, they leave out
// what the short path has excluded (short_path.h).
#include "node/local/dispatch/dispatch.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "base/debug_check.h"
#include "bus/size_limits.h"
#include "commands/call.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "commands/search/index_changes.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/cross_shard_command.h"
#include "node/local/clients/reply_room.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/spec_cache.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/blind_writes.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/effects.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/local/dispatch/gates.h"
#include "node/local/dispatch/late_commands.h"
#include "node/local/dispatch/locked_keys.h"
#include "node/local/dispatch/migration.h"
#include "node/local/dispatch/obstacles.h"
#include "node/local/dispatch/optimistic_script.h"
#include "node/local/dispatch/refusals.h"
#include "node/local/dispatch/reserved_keys.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/dispatch/serve_waits.h"
#include "node/local/dispatch/short_path.h"
#include "node/local/dispatch/transaction.h"
#include "node/local/pubsub/notifier.h"

namespace torc {
namespace {

// ---- check. A step that returns an Outcome has ended the dispatch; otherwise the command goes on.

Outcome resume_cross_shard(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    if (runs_queue(*command.spec) && has_late_commands(client, *command.spec))
        return begin_late_commands(worker, client, command);
    const std::shared_ptr<CrossShardCommand> transaction = client.cluster.command.transaction;
    return transaction->resume(command);
}

/// Checks the arity and the gates.
[[gnu::always_inline]] inline std::optional<Outcome> check_command(WorkerCore& worker, ClientCore& client,
                                                                   const Prepared& command,
                                                                   const GateInput& asked) {
    const auto refused = [&](std::string_view text) { return refuse_early(worker, client, command, text); };
    if (__builtin_expect(!arity_fits(asked.spec, asked.args.size()), 0))
        return refused(errors::wrong_arity(full_name(command)));
    client.state->last_command.store(&asked.spec, std::memory_order_relaxed);
    client.state->last_container.store(command.container, std::memory_order_relaxed);

    std::string why;
    const bool meanwhile = worker.scripting != nullptr;
    if (__builtin_expect(meanwhile, 0) && waits_for_flush(asked)) {
        worker.paused.pause(client, PauseReason::flush, [&worker] { return worker.scripting == nullptr; });
        return Outcome::again;
    }
    if (__builtin_expect(!(meanwhile ? may_run_meanwhile(asked, why) : may_run(asked, why)), 0))
        return refused(why);
    return std::nullopt;
}

bool log_has_room(const WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    if (!holds_for_any(client, spec, may_change_data) || !worker.run.store.log_enabled()) return true;
    // What a script adds isn't known, and it can't wait once it runs. A failing log refuses its writes.
    const bool has_script = holds_for_any(client, spec, runs_script);
    const uint64_t added = data_added(*client.state, spec, args) + (has_script ? 1 : 0);
    const Log::Growth growth = added == 0 ? Log::Growth::free : worker.node.log_growth(added + worker.batch.byte_size());
    const bool is_failing = worker.node.log_is_failing();
    // On a cluster the router then finds another coordinator.
    if (__builtin_expect(is_failing || growth == Log::Growth::refused, 0)) worker.node.disk_health->note_refusal(added);
    if (is_failing) return true;
    if (!worker.run.store.log().has_room()) return false;
    if (growth != Log::Growth::waits) return true;
    if (worker.node.maintenance_wanted) worker.node.maintenance_wanted();
    return false;
}

/// Only clients wait. Another node's command would run into its timeout.
[[gnu::cold]] bool waits_for_indexing(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    if (client.feeder != nullptr || !(runs_queue(spec) || may_change_data(spec))) return false;
    const std::shared_ptr<const IndexSet> indexes = worker.node.indexer->current();
    const auto is_covered = [&](DbId db, std::string_view key) { return db == 0 && indexes->covers(key); };
    if (!runs_queue(spec)) return holds_for_any_key(worker, client, spec, args, is_covered);
    return std::ranges::any_of(client.state->queue, [&](const QueuedCommand& queued) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        return waits_for_indexing(worker, client, *queued.spec, words);
    });
}

/// Holds the command back for CLIENT PAUSE, a migration, the backlog of search indexes, the preparations of an
/// EXEC, or a full log.
[[gnu::always_inline]] inline std::optional<Outcome> check_pauses(WorkerCore& worker, ClientCore& client,
                                                                  const Prepared& command, Args args,
                                                                  const GateInput& asked) {
    const CommandSpec& spec = *command.spec;
    if ((__builtin_expect(worker.node.pause.holds(true, worker.now_ms), 0) && is_paused(asked)) ||
        (__builtin_expect(worker.node.migrating.holds_any(worker.now_ms), 0) &&
         waits_for_migration(worker, *client.state, spec, args)) ||
        (__builtin_expect(worker.node.indexer->lags(), 0) && waits_for_indexing(worker, client, spec, args)))
        return pause_for(client, Pause::client_pause);
    if (__builtin_expect((spec.flags & (kMigrates | kMayDeleteDocuments | kRunsQueue)) != 0, 0)) {
        if (!prepare_queue(*worker.node.view, *client.state)) return pause_for(client, Pause::client_pause);
        if (has_late_commands(client, spec) || (client.feeder == nullptr && deletes_documents(*client.state, spec, args)))
            return begin_late_commands(worker, client, command);
    }
    if (__builtin_expect(!log_has_room(worker, client, spec, args), 0)) return pause_for(client, Pause::room);
    return std::nullopt;
}

/// On a cluster: decides where the command runs. Returns nothing if it runs here.
std::optional<Outcome> route(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    if (__builtin_expect(client.cluster.awaits_trace, 0) && !client.replies->empty())
        return pause_for(client, Pause::replies);
    const size_t mark = client.reply.position();
    client.cluster.awaits_trace = false;
    client.cluster.routed_reply = client.replies->next_number();
    place_key(worker, command);
    std::string error;
    switch (worker.coordinator->route(client, command, args, error)) {
        case Routed::here:
            return std::nullopt;
        case Routed::elsewhere:
        case Routed::answered:
            if (client.feeder == nullptr) account_routed(client, command);
            break;
        case Routed::wait:
            return client.cluster.command.transaction != nullptr ? resume_cross_shard(worker, client, command)
                                                                 : Outcome::again;
        case Routed::refused:
            refuse_command(worker, client, command, error);
            break;
    }
    finish_early_reply(client, mark);
    return Outcome::done;
}

// ---- lock

bool needs_no_locks(const CommandSpec& spec) {
    return spec.keys.empty() && spec.get_keys == nullptr && (spec.flags & (kLocksAll | kRunsCommands)) == 0;
}

/// While writes are paused nothing expires, and on a node that follows another one that one alone says when a key is
/// gone. False: what comes here was sent by one that isn't followed any more.
bool aim_expiry(WorkerCore& worker, const ClientState& client) {
    const uint64_t epoch = worker.node.follow.epoch();
    worker.run.keeps_expired = epoch != 0 || worker.node.pause.holds(true, worker.now_ms);
    // On a cluster most of what the source sends runs on other nodes, which go by their clocks.
    worker.run.sees_expired = (client.source_epoch != 0 && worker.coordinator == nullptr) ||
                              worker.node.replays_commands.load(std::memory_order_relaxed);
    return client.source_epoch == 0 || client.source_epoch == epoch;
}

/// Locks the shards of the command's keys. Returns false if somebody else holds one. Sets `other_dbs` if the
/// keys may be looked at in other databases than the client's.
[[gnu::always_inline]] inline bool lock_keys(WorkerCore& worker, ClientCore& client, const Prepared& command,
                                             Args args, bool& other_dbs) {
    RunningCommand& run = worker.run;
    run.forget_keys();
    if (__builtin_expect(command.one_key, 1)) {
        if (__builtin_expect(!worker.locks.try_take_one(command.key.shard()), 0)) return false;
        run.known.push_back(command.key);
        if (run.cells != nullptr && __builtin_expect(!is_stored_as_given(worker, *client.state, command), 0))
            use_cell_names(worker, *client.state, *command.spec, args);
        return true;
    }
    worker.locks.release();
    if (needs_no_locks(*command.spec)) {
        worker.plan.clear();
        return true;
    }
    other_dbs = make_plan(worker, client, *command.spec, args);
    if (run.cells != nullptr) use_cell_names(worker, *client.state, *command.spec, args);
    if (!worker.locks.try_take(worker.plan, may_run_optimistically(worker, client, *command.spec))) return false;
    client.needs_script_lock = false;
    return true;
}

/// Takes the locks, and installs what has been read from disk for the command. Without an obstacle, all its
/// keys are then in memory or absent.
template <bool kShort>
[[gnu::always_inline]] inline Obstacle lock_and_load(WorkerCore& worker, ClientCore& client,
                                                     const Prepared& command, Args args,
                                                     const Timing& timing) {
    const CommandSpec& spec = *command.spec;
    RunningCommand& run = worker.run;
    bool other_dbs = false;
    if (__builtin_expect(!lock_keys(worker, client, command, args, other_dbs), 0)) return Obstacle::lock;
    const bool has_moved_pages = __builtin_expect(run.store.has_moved_pages(), 0);
    if (has_moved_pages && !lock_fetched_pages(worker, client.fetch)) return Obstacle::lock;

    if (!kShort && __builtin_expect(!aim_expiry(worker, *client.state), 0))
        return refuse_attempt(worker, client, command,
                              "ERR This node no longer replicates from that primary");
    run.now_ms = worker.now_ms;
    run.touch = !client.state->no_touch.load(std::memory_order_relaxed) || (spec.flags & kAlwaysTouches) != 0;
    if (!kShort && !client.fetch.idle())
        if (const Obstacle met = take_fetched(worker, client, command, timing); met != Obstacle::none)
            return met;
    const bool is_resident =
        kShort ? run.look_up(stored_db(worker, *client.state), command.key).state != Lookup::State::cold
               : run.known.empty();
    if (!is_resident && !keys_are_resident(worker, client, other_dbs)) {
        want_later_keys(worker, client, command);
        return Obstacle::disk;
    }
    if (!kShort && !command.one_key && want_exact_counts(worker, client, spec)) return Obstacle::disk;
    if (has_moved_pages && !lock_page_homes(worker, client, other_dbs)) return Obstacle::lock;
    return Obstacle::none;
}

/// Checks that no transaction or blocked client has a claim on the locked keys, and that this node may still
/// decide about them. On a leader it begins the command's entry.
[[gnu::always_inline]] inline Obstacle claim_keys(WorkerCore& worker, ClientCore& client,
                                                  const Prepared& command, Args args) {
    const CommandSpec& spec = *command.spec;
    CellStore* const cells = worker.run.cells;
    if (cells != nullptr && (cells->cluster().has_lock_tables() || &spec == &kFlushShardCommand))
        if (const Obstacle met = check_key_locks(worker, client, command); met != Obstacle::none) return met;
    if (__builtin_expect(worker.node.key_waits.has_reservations(), 0) &&
        pause_for_reserved_keys(worker, client, spec, args))
        return Obstacle::paused;
    if (__builtin_expect(client.cluster.entry.is_set(), 0) && !worker.coordinator->begin_entry(client))
        return Obstacle::route;
    const ClusterClient::Attempt& attempt = client.cluster.attempt;
    if (__builtin_expect(attempt.adds_blindly || attempt.may_miss_renewals, 0) &&
        finds_unmergeable_key(worker, client))
        return Obstacle::route;
    return Obstacle::none;
}

[[maybe_unused]] bool holds_locks_of_keys(const RunningCommand& run) {
    return std::ranges::all_of(run.known, [&run](const KeyRef& key) { return run.locks.holds(key.shard()); });
}

// ---- run

/// Followers are told what some writes did from their replies (SPOP), so a client's own limit must not cut
/// those.
bool followers_need_reply(const WorkerCore& worker, const CommandSpec& spec) {
    return (worker.node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kFollowed) != 0 &&
           (spec.flags & kWrite) != 0;
}

/// Calls the command's function with its reply bounded by `room`, and notes its effects for those who listen.
template <bool kShort>
[[gnu::always_inline]] inline void call_function(WorkerCore& worker, ClientCore& client, Call& call,
                                                 ReplyRoom room) {
    const CommandSpec& spec = call.spec;
    const Args& args = call.args;
    const size_t mark = client.reply.position();
    if (!kShort && __builtin_expect((spec.flags & kInternal) != 0, 0)) room = {};
    const bool is_followed = __builtin_expect(followers_need_reply(worker, spec), 0);
    const bool is_whole =
        run_bounded(call, is_followed ? std::max(room.bytes, client.bounds.reply_bytes) : room.bytes);
    // A cell that was edited changes at the end.
    if (!kShort && __builtin_expect(worker.run.cells != nullptr && worker.run.news.any_wish(), 0))
        worker.keyspaces[0]->finish();
    if (__builtin_expect(worker.run.news.any_wish(), 0))
        note_effects(worker, {spec, args, client.output.view().substr(mark), call.expiry_now_ms, call.keys});
    if (__builtin_expect(!is_whole, 0) && is_followed &&
        worker.run.news.changes.size() > worker.run.news.settled)
        worker.node.followers.break_off();
    if (__builtin_expect(!is_whole, 0) || (is_followed && client.reply.position() - mark > room.bytes))
        drop_large_reply(client, spec, mark, room);
    if (!kShort && __builtin_expect(spec.keys.empty(), 0))
        client.refresh_bounds();  // AUTH, SUBSCRIBE, CONFIG SET ...
    if (__builtin_expect(!worker.run.news.changes.empty(), 0))
        name_events(spec, args, worker.now_ms, worker.run.news);
    if (!kShort && __builtin_expect(client.state->tracking.on.load(std::memory_order_relaxed), 0))
        worker.node.tracking.ran(*client.state, spec, args, inside_exec());
}

/// Runs a row of the command table, under its locks. `is_own_name`: the command has one key, which is stored
/// under the name that the client gave.
template <bool kShort>
[[gnu::always_inline]] inline void run_row(WorkerCore& worker, ClientCore& client, const CommandSpec& spec,
                                           Args args, ReplyRoom room, bool is_own_name = false) {
    StoreKeyspace& stored = stored_keyspace(worker, *client.state);
    stored.begin();
    // The keys of internal commands are cell names already.
    Keyspace& keys =
        is_own_name || (spec.flags & kInternal) != 0 ? stored : selected_keyspace(worker, *client.state);
    if (!kShort && __builtin_expect(worker.run.siblings.may_ask(), 0) &&
        answers_with_siblings(worker, keys, spec, args, client.reply))
        return;
    int64_t longest = worker.node.config.live.proto_max_bulk_bytes.load(std::memory_order_relaxed);
    int64_t largest = longest;
    uint64_t least_sequence = 0;
    if (!kShort && worker.coordinator != nullptr) {
        if (std::string why; !fits_one_cell(worker, selected_db(*client.state), spec, args, why))
            return client.reply.error(why);
        if (spec.keys.empty() || (spec.flags & kLocksScan) != 0)  // the cursor of CLUSTERSCAN counts as a key
            worker.run.walked_shards = client.cluster.request.walked_shards;
        const SizeLimits& limits = *worker.run.cells->size_limits;
        longest = std::min(longest, static_cast<int64_t>(limits.command_bytes));
        largest = std::min(longest, static_cast<int64_t>(limits.collection_bytes));
        if ((spec.categories & kCatStream) != 0 && !worker.run.known.empty())
            least_sequence = worker.coordinator->least_sequence(worker.run.known.front().shard());
    }
    Call call{spec,         args,          keys,    *client.state, *worker.node.view,
              client.reply, worker.now_ms, longest, largest,       least_sequence};
    call.expiry_now_ms = worker.run.expiry_now_ms();
    call.max_entry_bytes = worker.node.config.live.max_entry_bytes.load(std::memory_order_relaxed);
    if (const ClusterClient::Attempt& attempt = client.cluster.attempt;
        !kShort && __builtin_expect(attempt.adds_blindly || attempt.overwrites_blindly, 0))
        mark_blind_write(worker, attempt, call);
    call_function<kShort>(worker, client, call, room);
}

/// Runs the row, whose reply begins at `mark`. A page or key that it can't use interrupts it.
template <bool kShort>
[[gnu::always_inline]] inline Obstacle run_command(WorkerCore& worker, ClientCore& client,
                                                   const Prepared& command, Args args, size_t mark) {
    const bool is_own_name =
        kShort || (command.one_key && is_stored_as_given(worker, *client.state, command));
    client.reply_begin = mark;
    try {
        run_row<kShort>(worker, client, *command.spec, args, room_of_reply(client), is_own_name);
    } catch (const PageIsCold&) {
        return meet_cold_page(worker, client, mark);
    } catch (const PageIsDamaged&) {
        return meet_damaged_page(worker, client, *command.spec, mark);
    } catch (const KeyRefused& refused) {
        client.reply.rewind(mark);
        refuse_key(worker, client, refused);
    }
    if (kShort || __builtin_expect(!worker.run.is_linearizable, 1)) return Obstacle::none;
    // A pop that blocks on a leader must wait in a session, which can move to the next leader.
    if (client.feeder != nullptr || client.state->block.kind != Block::Kind::elements) return Obstacle::none;
    client.state->block = {};
    worker.savepoint.roll_back_command();
    client.cluster.command.finds_no_element = true;
    return Obstacle::route;
}

[[gnu::always_inline]] inline Lsn commit(WorkerCore& worker, ClientCore& client, const Prepared& command);

/// Runs a command that uses keys which it doesn't name, such as SCAN, EXEC or a script.
[[gnu::noinline]] Obstacle run_walk(WorkerCore& worker, ClientCore& client, const Prepared& command,
                                    Args args, size_t mark) {
    const CommandSpec& spec = *command.spec;
    begin_walk(worker, client, spec);
    std::optional<HeldAccounting> held;
    if (needs_savepoint(worker, client, spec)) {
        worker.savepoint.begin();
        if (client.feeder == nullptr) held.emplace(client, spec, args);
    }
    if (runs_lua(spec)) show_to_monitors(worker, client, spec, args);  // ahead of its commands
    const unsigned db = client.state->db.load(std::memory_order_relaxed);
    try {
        const Obstacle obstacle = run_command<false>(worker, client, command, args, mark);
        worker.savepoint.keep();
        worker.has_called_function = false;
        if (obstacle != Obstacle::none)
            worker.run.walk = {};
        else if (held)
            held->keep();
        return obstacle;
    } catch (const ScriptRunsAgain&) {
        held.reset();
        worker.savepoint.roll_back();
        (void)commit(worker, client, command);
        worker.run.walk = {};
        client.state->db.store(db);
        client.reply.rewind(mark);
        return prepare_next_run(worker, client, command);
    }
}

// ---- commit

/// Appends the batch to the log. Returns the log position that the reply waits for; 0 also while the changes
/// wait for the next command's.
[[gnu::always_inline]] inline Lsn commit(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    // One branch: most commands leave nothing of either.
    const bool nothing_left =
        (static_cast<int>(worker.run.edited.empty()) & static_cast<int>(worker.run.pages.empty())) != 0;
    if (__builtin_expect(!nothing_left || worker.run.cells != nullptr, 0)) {
        worker.keyspaces[0]->finish();
        if (worker.run.is_linearizable) return worker.coordinator->commit_entry(client, command);
    }
    if (worker.batch.empty()) return 0;
    if (__builtin_expect(command.has_neighbour || worker.frame.is_open(), 0))
        return worker.frame.add_command(client, command.has_neighbour);
    return worker.run.store.commit(worker.batch);
}

[[gnu::always_inline]] inline Lsn seen_lsn(const WorkerCore& worker, const Prepared& command) {
    if ((command.spec->flags & kWalksShards) != 0)
        return worker.run.store.log().last_lsn();
    if (command.one_key) return worker.run.store.shard_lsn(command.key.shard());
    Lsn highest = 0;
    for (const ShardId shard : worker.plan.shards()) {
        if (shard == Store::kUndeclaredKeys) return worker.run.store.log().last_lsn();
        highest = std::max(highest, worker.run.store.shard_lsn(shard));
    }
    return highest;
}

/// Passes the committed changes on to replicas and listeners, and registers a client that blocks. `appended`
/// is the result of commit(). Returns the log position that the reply has to wait for.
template <bool kShort>
[[gnu::always_inline]] inline Lsn publish_changes(WorkerCore& worker, ClientCore& client,
                                                  const Prepared& command, Args args, Lsn appended) {
    RunningCommand& run = worker.run;
    run.pages.cold.fetch = nullptr;  // also where no end_fetch() follows: the client may go
    if (__builtin_expect(run.news.any_wish(), 0))
        if (const uint64_t end = publish_effects(worker); end != 0) client.change_end = end;
    if (__builtin_expect(!run.news.changes.empty() || (!kShort && !run.news.messages.empty()), 0))
        publish_news(worker, client);
    if (__builtin_expect(client.state->block.kind == Block::Kind::elements, 0))
        begin_key_wait(worker, client, *command.spec, args);
    const Lsn seen = std::max(appended, seen_lsn(worker, command));
    if (appended != 0) client.state->last_write_lsn = appended;
    // A leader's reply waits for the logs of a majority, of which its own need not be one.
    if (!kShort && __builtin_expect(client.cluster.entry.is_set(), 0) && client.feeder == nullptr) return seen;
    client.seen_lsn = std::max(client.seen_lsn, seen);
    if (appended != 0) client.own_lsn = appended;
    return seen;
}

// ---- all steps together

/// Locks, runs and commits a command that has passed its checks.
template <bool kShort>
[[gnu::always_inline]] inline Outcome run_locked(WorkerCore& worker, ClientCore& client, const Prepared& command,
                                                 Args args) {
    const CommandSpec& spec = *command.spec;
    RunningCommand& run = worker.run;
    TORC_CHECK(kShort || worker.scripting == nullptr);
    const Timing timing{kShort ? worker.short_path.ticks : Stopwatch::ticks(), false,
                        !kShort && client.waits_until.has_value()};
    Obstacle obstacle = lock_and_load<kShort>(worker, client, command, args, timing);
    if (!kShort && obstacle == Obstacle::none) obstacle = claim_keys(worker, client, command, args);
    if (obstacle != Obstacle::none) return end_attempt(worker, client, command, obstacle);
    TORC_DEBUG_CHECK(holds_locks_of_keys(run) && !worker.savepoint.is_open() && !run.pages.has_changes());

    if (__builtin_expect(command.same_key != 0, 0)) prefetch_pages(worker, command);
    if (__builtin_expect(worker.frame.is_open(), 0))
        run.store.go_on(worker.batch);
    else
        run.store.begin(worker.batch, worker.now_ms);
    const bool walks = !kShort && (spec.flags & (kWalksShards | kRunsCommands)) != 0;
    const size_t mark = client.reply.position();
    const uint64_t errors_before = client.reply.errors();
    obstacle = __builtin_expect(walks, 0) ? run_walk(worker, client, command, args, mark)
                                          : run_command<kShort>(worker, client, command, args, mark);
    if (obstacle != Obstacle::none) return end_attempt(worker, client, command, obstacle);

    const Lsn appended = commit(worker, client, command);
    TORC_DEBUG_CHECK(!worker.savepoint.is_open() && !run.is_linearizable && !run.pages.has_changes());
    const Lsn seen = publish_changes<kShort>(worker, client, command, args, appended);
    if (__builtin_expect(walks, 0)) obstacle = end_walk(worker, client, mark);
    if (obstacle != Obstacle::none) return end_attempt(worker, client, command, obstacle);

    if (__builtin_expect(!client.fetch.idle(), 0)) end_fetch(worker, client);
    if (!kShort && !runs_lua(spec) && (spec.flags & kMonitorAfter) == 0)
        show_to_monitors(worker, client, spec, args);  // only now is it sure not to start again
    worker.short_path.ticks = account(worker, client, spec, args, timing, mark, errors_before, command.end);
    if (!kShort) apply_reply_mode(client, answers_by_pushes(spec) ? client.reply.position() : mark);
    if (!kShort && __builtin_expect(worker.coordinator != nullptr, 0)) {
        worker.coordinator->ran(client, command, args, mark, seen, appended);
        if (__builtin_expect(!run.ready.empty() || client.called_wait != nullptr, 0))
            call_under_locks(worker, client, spec);
    }
    if (!kShort && !command.one_key) worker.locks.release();
    if (__builtin_expect(!run.ready.empty() || !run.ready_dbs.empty(), 0)) {
        serve_waits(worker);
        worker.short_path.close();  // or that time would count for the next command
    }
    return Outcome::done;
}

Outcome done_or_blocked(ClientCore& client) {
    if (__builtin_expect(client.state->block.kind == Block::Kind::none, 1)) return Outcome::done;
    client.pause = Pause::block;
    return Outcome::blocked;
}

[[gnu::noinline]] Outcome dispatch_through_gates(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    worker.short_path.close();
    if (__builtin_expect(client.late != nullptr, 0)) return resume_late_commands(worker, client);
    const Args args = words_of(worker, command);
    ClientState& state = *client.state;
    if (__builtin_expect(command.spec == nullptr, 0)) return refuse_unknown(worker, client, command);
    const CommandSpec& spec = *command.spec;
    // What may run is asked of the command behind it.
    if (__builtin_expect((spec.flags & kSetsLevels) != 0, 0) && state.authenticated)
        return dispatch_with(worker, client, command);
    if (__builtin_expect(client.cluster.command.transaction != nullptr, 0))
        return resume_cross_shard(worker, client, command);

    const GateInput asked{worker.node, worker, state, spec, args};
    if (const auto ended = check_command(worker, client, command, asked)) return *ended;
    std::vector<std::string_view> words;
    const bool named_anew = worker.node.renamed.any() && worker.coordinator != nullptr && state.user != kPeerUser;
    const Args usual = named_anew ? worker.node.renamed.usual_words(*command.container, args, words) : args;
    if (__builtin_expect(state.in_multi && (spec.flags & kControl) == 0, 0)) {
        const size_t mark = client.reply.position();
        queue_command(worker, client, command, usual);
        finish_early_reply(client, mark);
        return Outcome::done;
    }
    if (const auto ended = check_pauses(worker, client, command, args, asked)) return *ended;
    const bool meanwhile = worker.scripting != nullptr;
    if (__builtin_expect(worker.coordinator != nullptr, 0) && !meanwhile) {
        client.reply_is_muted = state.reply_mode != ReplyMode::on;
        const bool caches = state.tracking.on.load(std::memory_order_relaxed);
        if (__builtin_expect(caches, 0)) worker.node.tracking.routes(state, spec, args, client.replies->empty());
        const auto ended = route(worker, client, command, usual);
        if (__builtin_expect(caches, 0) && ended == Outcome::done) TrackingTable::end_command(state, spec);
        if (ended) return *ended;
    }
    if (__builtin_expect((spec.flags & kEndsMonitor) != 0, 0) && state.monitor) {
        worker.node.monitors.remove(client.inbox.get());
        client.inbox->take();  // no line may follow the reply
    }
    const Outcome outcome =
        meanwhile ? run_meanwhile(worker, client, spec, args) : run_locked<false>(worker, client, command, args);
    if (outcome != Outcome::done) return outcome;
    if ((spec.flags & kMonitorAfter) != 0) show_to_monitors(worker, client, spec, args);
    if (!client.reply_is_pending) ++client.unmarked_replies;
    return done_or_blocked(client);
}

}  // namespace

Outcome dispatch(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const Args args = words_of(worker, command);
    if (!takes_short_path(worker, client, command, args)) return dispatch_through_gates(worker, client, command);
    client.state->last_command.store(command.spec, std::memory_order_relaxed);
    client.state->last_container.store(command.container, std::memory_order_relaxed);
    const Outcome outcome = run_locked<true>(worker, client, command, args);
    if (outcome != Outcome::done) return outcome;
    ++client.unmarked_replies;
    return done_or_blocked(client);
}

Outcome refuse_early(WorkerCore& worker, ClientCore& client, const Prepared& command, std::string_view text) {
    const size_t mark = client.reply.position();
    refuse_command(worker, client, command, text);
    finish_early_reply(client, mark);
    return Outcome::done;
}

void release_batch(WorkerCore& worker) {
    worker.short_path.close();
    if (__builtin_expect(worker.scripting == nullptr, 1)) worker.locks.release();
}

void run_row_under_locks(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                         ReplyRoom room) {
    run_row<false>(worker, client, spec, args, room);
}

}  // namespace torc
