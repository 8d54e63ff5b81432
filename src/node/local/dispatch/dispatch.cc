#include "node/local/dispatch/dispatch.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/io/log.h"
#include "bus/bus.h"
#include "bus/bus_message.h"
#include "bus/size_limits.h"
#include "commands/call.h"
#include "commands/cluster/cluster_scan.h"
#include "commands/cluster/torc_with.h"
#include "commands/node_view.h"
#include "commands/transactions.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/own_share.h"
#include "node/local/clients/cross_shard_command.h"
#include "node/local/clients/reply_room.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/spec_cache.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/effects.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/local/dispatch/gates.h"
#include "node/local/dispatch/late_commands.h"
#include "node/local/dispatch/locked_keys.h"
#include "node/local/dispatch/migration.h"
#include "node/local/dispatch/optimistic_script.h"
#include "node/local/dispatch/refusals.h"
#include "node/local/dispatch/reserved_keys.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/dispatch/serve_waits.h"
#include "node/local/dispatch/short_path.h"
#include "node/local/dispatch/transaction.h"
#include "node/local/dispatch/workspace_run.h"
#include "node/local/pubsub/notifier.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

// ---- what is only on disk

Outcome start_fetch(WorkerCore& worker, ClientCore& client) {
    if (worker.run.is_linearizable) worker.coordinator->cancel_entry();
    worker.run.pages.cold.fetch = nullptr;
    worker.locks.release();
    client.pause = Pause::fetch;
    client.fetch.start(worker.run.store, worker.host, [handle = client.handle] { handle->wake(); });
    return Outcome::again;
}

Outcome ask_others(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    worker.locks.release();
    worker.coordinator->ask_others(client, command, args);
    return Outcome::again;
}

/// Gives up the locks and the fetched records of a command that will be routed again.
Outcome abandon_attempt(WorkerCore& worker, ClientCore& client) {
    worker.run.pages.cold.fetch = nullptr;
    if (!client.fetch.idle()) end_fetch(worker, client);
    worker.locks.release();
    return Outcome::again;
}

/// For a command that can't run on this node after all.
Outcome route_again(WorkerCore& worker, ClientCore& client) {
    client.pause = Pause::retry;
    client.handle->wake();
    return abandon_attempt(worker, client);
}

/// For a write that may have missed other writes, under its locks. It would empty a key or drop a field that
/// looks expired, although other replicas may have renewed it. A blind addition would also rewrite a large
/// filter whole. The write must then be routed again, and read a majority first.
bool finds_unmergeable_key(WorkerCore& worker, ClientCore& client) {
    const bool adds_blindly = client.cluster.attempt.adds_blindly;
    const auto is_unmergeable = [&worker, adds_blindly](const KeyRef& key) {
        const Record* const record = worker.run.store.lookup(0, key).record;
        if (record == nullptr) return false;
        const CellView view = CellView::of_valid(record->value());
        const CellFacts facts = cell_facts(key.bytes, view);
        return (facts.has_expiry && facts.due_ms <= worker.now_ms) ||
               (adds_blindly && is_too_large_for_blind_value(view));
    };
    if (std::ranges::none_of(worker.run.known, is_unmergeable)) return false;
    client.cluster.attempt = {};
    client.cluster.command.needs_majority = true;
    return true;
}

/// A transaction of blind writes may have both kinds. Members without backing would take the marks that these
/// writes store for a TTL.
void mark_blind_write(WorkerCore& worker, const ClusterClient::Attempt& attempt, Call& call) {
    if (call.spec.blindness == nullptr || !worker.run.cells->cluster().promises.is_on()) return;
    const Blindness kind = call.spec.blindness(call.args);
    if (attempt.overwrites_blindly && kind == Blindness::overwrites)
        worker.run.blind = BlindWrite{.adds = false};
    if (attempt.adds_blindly && kind == Blindness::adds)
        call.blind = &worker.run.blind.emplace(BlindWrite{.at_ms = worker.now_ms});
}

/// For a command that has taken its locks, and has changed nothing.
Outcome refuse_attempt(WorkerCore& worker, ClientCore& client, const Prepared& command, std::string_view error) {
    abandon_attempt(worker, client);
    const size_t mark = client.reply.position();
    refuse_command(worker, client, command, error);
    apply_reply_mode(client, mark);
    return Outcome::done;
}

/// Returns nothing if no transaction has locked the command's keys.
std::optional<Outcome> hold_back_for_locks(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    const LockCheck check = check_key_locks(worker, client, *command.spec, args);
    if (check.is_paused) return abandon_attempt(worker, client);
    if (check.refusal.empty()) return std::nullopt;
    return refuse_attempt(worker, client, command, check.refusal);
}

Outcome resume_cross_shard(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    if (runs_queue(*command.spec) && has_late_commands(client, *command.spec))
        return begin_late_commands(worker, client, command);
    const std::shared_ptr<CrossShardCommand> transaction = client.cluster.command.transaction;
    return transaction->resume(command);
}

// ---- running. With kShort, these steps leave out what the short path has excluded (short_path.h).

thread_local bool queue_is_running = false;

/// Followers are told what some writes did from their replies (SPOP), so a client's own limit must not cut those.
bool followers_need_reply(const WorkerCore& worker, const CommandSpec& spec) {
    return (worker.node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kFollowed) != 0 &&
           (spec.flags & kWrite) != 0;
}

/// The row itself, under its locks; then the batch goes to the log. `is_own_name`: the command has one key,
/// which is stored under the name that the client gave.
template <bool kShort>
[[gnu::always_inline]] inline void run_row(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                                           ReplyRoom room, bool is_own_name = false) {
    StoreKeyspace& stored = stored_keyspace(worker, *client.state);
    stored.begin();
    // The keys of internal commands are cell names already.
    Keyspace& keys = is_own_name || (spec.flags & kInternal) != 0 ? stored : selected_keyspace(worker, *client.state);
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
    const size_t mark = client.reply.position();
    Call call{spec, args, keys, *client.state, *worker.node.view, client.reply, worker.now_ms, longest, largest,
              least_sequence};
    call.expiry_now_ms = worker.run.expiry_now_ms();
    call.max_entry_bytes = worker.node.config.live.max_entry_bytes.load(std::memory_order_relaxed);
    if (const ClusterClient::Attempt& attempt = client.cluster.attempt;
        !kShort && __builtin_expect(attempt.adds_blindly || attempt.overwrites_blindly, 0))
        mark_blind_write(worker, attempt, call);
    if (!kShort && __builtin_expect((spec.flags & kInternal) != 0, 0)) room = {};
    const bool is_followed = __builtin_expect(followers_need_reply(worker, spec), 0);
    const bool is_whole = run_bounded(call, is_followed ? std::max(room.bytes, client.bounds.reply_bytes) : room.bytes);
    // A cell that was edited changes at the end.
    if (!kShort && __builtin_expect(worker.run.cells != nullptr && worker.run.news.any_wish(), 0)) stored.finish();
    if (__builtin_expect(worker.run.news.any_wish(), 0))
        note_effects(worker, {spec, args, client.output.view().substr(mark), call.expiry_now_ms, keys});
    if (__builtin_expect(!is_whole, 0) && is_followed && worker.run.news.changes.size() > worker.run.news.settled)
        worker.node.followers.break_off();
    if (__builtin_expect(!is_whole, 0) || (is_followed && client.reply.position() - mark > room.bytes))
        drop_large_reply(client, spec, mark, room);
    if (!kShort && __builtin_expect(spec.keys.empty(), 0)) client.refresh_bounds();  // AUTH, SUBSCRIBE, CONFIG SET ...
    if (__builtin_expect(!worker.run.news.changes.empty(), 0))
        name_events(spec, args, worker.now_ms, worker.run.news);
    if (!kShort && __builtin_expect(client.state->tracking.on.load(std::memory_order_relaxed), 0))
        worker.node.tracking.ran(*client.state, spec, args, queue_is_running);
}

/// Returns what the reply waits for; 0 also while the changes wait for the next command's.
[[gnu::always_inline]] inline Lsn commit(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    // One branch: most commands leave nothing of either.
    const bool nothing_left = (static_cast<int>(worker.run.edited.empty()) & static_cast<int>(worker.run.pages.empty())) != 0;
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
    if ((command.spec->flags & (kLocksAll | kLocksScan | kLocksRandom)) != 0)
        return worker.run.store.log().last_lsn();
    if (command.one_key) return worker.run.store.shard_lsn(command.key.shard());
    Lsn highest = 0;
    for (const ShardId shard : worker.plan.shards()) {
        if (shard == Store::kUndeclaredKeys) return worker.run.store.log().last_lsn();
        highest = std::max(highest, worker.run.store.shard_lsn(shard));
    }
    return highest;
}

/// Somebody else holds a shard: the command waits for it. For a script that takes long it doesn't, as in Redis.
Outcome park(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    worker.run.pages.cold.fetch = nullptr;
    const bool locked_out = std::exchange(client.locked_out, false) && worker.node.running_script.takes_long();
    if (__builtin_expect(locked_out, 0)) {
        const size_t mark = client.reply.position();
        refuse_command(worker, client, command, worker.node.running_script.busy_error());
        apply_reply_mode(client, mark);
        return Outcome::done;
    }
    park_client(worker, client);
    return Outcome::again;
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

/// The changes of a script or transaction share one log frame, which counts its records in 32 bits. On a cluster
/// they also share one message. Each limit leaves room for the last write.
bool refuses_further_write(const WorkerCore& worker, const CommandSpec& spec, ReplyWriter& reply) {
    const size_t limit = worker.coordinator != nullptr ? kSizeLimits.command_bytes : size_t{32} << 30;
    if (std::max(worker.batch.byte_size(), worker.run.changes.size()) <= limit || (spec.flags & kWrite) == 0)
        return false;
    reply.error(fmt::format("ERR a script or transaction can't write more than {} GB", limit >> 30));
    return true;
}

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

// ---- the steps of run_locked(). Those that every command takes are inlined, so that they cost no calls.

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

/// Installs what has been read from disk since the command's last attempt.
Fetched take_fetched(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    const Fetched fetched = install_fetched(worker, client, command);
    worker.run.pages.cold.fetch = &client.fetch;
    worker.run.pages.luck = client.fetch.luck;
    if (fetched != Fetched::ready) end_fetch(worker, client);
    return fetched;
}

/// Prepares a command that looks at keys which it doesn't name, such as SCAN or a script.
void begin_walk(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    RunningCommand& run = worker.run;
    run.walk.cold_names = &client.fetch.names();
    run.walk.read_in_place = (spec.flags & kRunsCommands) != 0;
    // The seed stays for all attempts of one command: the key that RANDOMKEY drew may have to be read first.
    if (client.fetch.idle()) client.random = worker.rng.next();
    run.walk.random = client.random;
    run.walk.listing = client.fetch.take_listing();
    run.walk.steps = client.fetch.steps;
    run.walk.task_result = client.fetch.task_result();
    if (worker.coordinator == nullptr) return;
    // A forwarded command is one part of an answer for the whole cluster.
    run.walk.own_shards_only =
        client.feeder == nullptr && !has_tagged_cursor(spec) &&
        walks_own_share(*client.state, worker.node.config.live, *run.topology, worker.node.cluster->self);
    run.walk.serve_others = [&worker, &client] {
        (void)worker.serve_meanwhile(client);
        client.handle->wake();  // it has ignored its wake-ups meanwhile
    };
}

void end_walk(RunningCommand& run) {
    run.walk = {};
}

/// Takes back the reply of an unfinished walk, which runs again when it has what it lacked.
Outcome retry_walk(WorkerCore& worker, ClientCore& client, const Prepared& command, size_t mark) {
    RunningCommand::Walk walk = std::move(worker.run.walk);
    end_walk(worker.run);
    client.reply.rewind(mark);
    if (walk.lock_missed) return park(worker, client, command);
    for (const LogAddress address : walk.wanted) client.fetch.want_name(address);
    client.fetch.steps = std::move(walk.steps);
    client.fetch.want_task(std::move(walk.task));
    client.fetch.want_listing(std::move(walk.listing));
    return start_fetch(worker, client);
}

/// With `needs_disk` or `needs_replicas`, the command has changed nothing and written no reply.
enum class RowEnd : uint8_t { done, needs_disk, needs_replicas };

/// Runs the row, unless it needs pages that are on disk, or damaged and to be had from other replicas.
template <bool kShort>
[[gnu::always_inline]] inline RowEnd run_if_resident(WorkerCore& worker, ClientCore& client,
                                                     const Prepared& command, Args args, size_t mark) {
    RunningCommand& run = worker.run;
    const bool is_own_name =
        kShort || (command.one_key && is_stored_as_given(worker, *client.state, command));
    client.reply_begin = mark;
    try {
        run_row<kShort>(worker, client, *command.spec, args, room_of_reply(client), is_own_name);
    } catch (const PageIsCold&) {
        run.news.take_back();
        client.reply.rewind(mark);
        if (want_pages(worker, client)) return RowEnd::needs_disk;
        client.reply.error("OOM this command needs more of a value at once than 'maxmemory' allows");
    } catch (const PageIsDamaged&) {
        run.pages.drop();
        run.news.take_back();
        client.reply.rewind(mark);
        if (!worker.batch.is_touched() && may_wait_for_sound_pages(worker, client, *command.spec))
            return RowEnd::needs_replicas;
        refuse_for_damaged_page(worker, client);
    } catch (const KeyRefused& refused) {
        run.news.for_replicas.clear();
        client.reply.rewind(mark);
        refuse_key(worker, client, refused);
    }
    return RowEnd::done;
}

Outcome ask_others_for_pages(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    if (worker.run.is_linearizable) worker.coordinator->cancel_entry();
    end_fetch(worker, client);
    return ask_others(worker, client, command, args);
}

/// For a script or transaction that was taken back. If a repair hasn't helped, the disk probably fails to read.
Outcome recover_from_damage(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args) {
    const ClusterClient::Command& state = client.cluster.command;
    if (!state.was_damaged) return ask_others_for_pages(worker, client, command, args);
    const ShardId shard = shard_of(key_slot(*state.damaged_keys->begin()));
    if (waits_for_better_disk(worker, client, shard, DiskState::unreadable)) return abandon_attempt(worker, client);
    return refuse_attempt(worker, client, command, kUnreadableKey);
}

/// Takes back a script that needs keys which it can't use yet. It then waits for the router, the script lock or
/// the repair of those keys.
Outcome retry_script(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args, size_t mark,
                     unsigned db) {
    const bool met_damage = client.cluster.attempt.met_damage;
    queue_is_running = worker.run.pages.cold.read_in_place = false;
    take_back_script(worker, client, *command.spec);
    (void)commit(worker, client, command);
    end_walk(worker.run);
    client.state->db.store(db);
    client.reply.rewind(mark);
    return met_damage ? recover_from_damage(worker, client, command, args) : route_again(worker, client);
}

/// Takes back a pop that would block on its own connection. On a leader it must wait in a session, which can
/// move to the next leader.
Outcome block_in_session(WorkerCore& worker, ClientCore& client) {
    client.state->block = {};
    worker.run.news.take_back();
    worker.coordinator->cancel_entry();
    client.cluster.command.finds_no_element = true;
    return route_again(worker, client);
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

/// Locks, fetches, runs, commits and publishes. A command that lacks a lock or data ends in `again`.
template <bool kShort>
[[gnu::always_inline]] inline Outcome run_locked(WorkerCore& worker, ClientCore& client, const Prepared& command,
                                                 Args args) {
    const CommandSpec& spec = *command.spec;
    RunningCommand& run = worker.run;
    TORC_CHECK(kShort || worker.scripting == nullptr);
    const Timing timing{kShort ? worker.short_path.ticks : Stopwatch::ticks(), false,
                        !kShort && client.waits_until.has_value()};
    bool other_dbs = false;
    if (__builtin_expect(!lock_keys(worker, client, command, args, other_dbs), 0))
        return park(worker, client, command);
    const bool has_moved_pages = __builtin_expect(run.store.has_moved_pages(), 0);
    if (has_moved_pages && !lock_fetched_pages(worker, client.fetch)) return park(worker, client, command);

    const size_t mark = client.reply.position();
    const uint64_t errors_before = client.reply.errors();
    if (!kShort && __builtin_expect(!aim_expiry(worker, *client.state), 0)) {
        if (!client.fetch.idle()) end_fetch(worker, client);
        refuse_command(worker, client, command, "ERR This node no longer replicates from that primary");
        return Outcome::done;
    }
    run.now_ms = worker.now_ms;
    run.touch = !client.state->no_touch.load(std::memory_order_relaxed) || (spec.flags & kAlwaysTouches) != 0;
    if (!kShort && !client.fetch.idle()) {
        const Fetched fetched = take_fetched(worker, client, command);
        if (fetched == Fetched::damaged) return ask_others(worker, client, command, args);
        if (fetched == Fetched::paused) return Outcome::again;
        if (fetched == Fetched::refused) {
            if (runs_queue(spec)) end_transaction(*worker.node.transactions, *client.state);
            account(worker, client, spec, args, timing, mark, errors_before);
            return Outcome::done;
        }
    }
    const bool is_resident =
        kShort ? run.look_up(stored_db(worker, *client.state), command.key).state != Lookup::State::cold
               : run.known.empty();
    if (!is_resident && !keys_are_resident(worker, client, other_dbs)) {
        want_later_keys(worker, client, command);
        return start_fetch(worker, client);
    }
    if (!kShort && !command.one_key && want_exact_counts(worker, client, spec))
        return start_fetch(worker, client);
    if (has_moved_pages && !lock_page_homes(worker, client, other_dbs)) return park(worker, client, command);
    if (!kShort && run.cells != nullptr && (run.cells->cluster().has_lock_tables() || &spec == &kFlushShardCommand))
        if (const auto held_back = hold_back_for_locks(worker, client, command, args)) return *held_back;
    if (!kShort && __builtin_expect(worker.node.key_waits.has_reservations(), 0) &&
        pause_for_reserved_keys(worker, client, spec, args))
        return abandon_attempt(worker, client);
    if (!kShort && __builtin_expect(client.cluster.entry.is_set(), 0) && !worker.coordinator->begin_entry(client))
        return route_again(worker, client);
    if (!kShort &&
        __builtin_expect(client.cluster.attempt.adds_blindly || client.cluster.attempt.may_miss_renewals,
                         0) &&
        finds_unmergeable_key(worker, client))
        return route_again(worker, client);
    if (__builtin_expect(command.same_key != 0, 0)) prefetch_pages(worker, command);

    if (__builtin_expect(worker.frame.is_open(), 0))
        run.store.go_on(worker.batch);
    else
        run.store.begin(worker.batch, worker.now_ms);
    const bool walks = !kShort && (spec.flags & (kLocksAll | kLocksScan | kLocksRandom | kRunsCommands)) != 0;
    std::unique_ptr<HeldAccounting> held;
    if (__builtin_expect(walks, 0)) {
        begin_walk(worker, client, spec);
        if (prepare_retry(worker, client, spec) && client.feeder == nullptr)
            held = std::make_unique<HeldAccounting>(client, spec, args);
    }
    if (!kShort && runs_lua(spec)) show_to_monitors(worker, client, spec, args);  // ahead of its commands
    const unsigned db = client.state->db.load(std::memory_order_relaxed);
    try {
        const RowEnd end = run_if_resident<kShort>(worker, client, command, args, mark);
        if (__builtin_expect(end != RowEnd::done, 0)) {
            if (walks) end_walk(run);
            return end == RowEnd::needs_disk ? start_fetch(worker, client)
                                             : ask_others_for_pages(worker, client, command, args);
        }
    } catch (const ScriptRunsAgain&) {
        held.reset();
        return retry_script(worker, client, command, args, mark, db);
    }
    if (__builtin_expect(walks, 0)) {
        keep_script(worker);
        if (held != nullptr) std::exchange(held, nullptr)->keep();
    }
    if (!kShort && __builtin_expect(run.is_linearizable, 0) && client.feeder == nullptr &&
        client.state->block.kind == Block::Kind::elements)
        return block_in_session(worker, client);
    const Lsn appended = commit(worker, client, command);
    const Lsn seen = publish_changes<kShort>(worker, client, command, args, appended);

    if (__builtin_expect(walks, 0)) {
        if (run.walk.is_unfinished()) return retry_walk(worker, client, command, mark);
        end_walk(run);
    }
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

/// While a script takes long on this thread. The locks, the batch, the keyspace's cached look-up and the changes
/// noted for events and followers are the script's, so this must not go through run_row().
Outcome run_meanwhile(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    if (!client.replies->empty()) {  // they come from other nodes, after the script
        client.pause = Pause::replies;
        return Outcome::again;
    }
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

/// On a cluster: where it runs. Nothing when it's here, else how dispatch() ends.
std::optional<Outcome> route(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args,
                             size_t mark) {
    if (__builtin_expect(client.cluster.awaits_trace, 0) && !client.replies->empty()) {
        client.pause = Pause::replies;
        return Outcome::again;
    }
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
            return client.cluster.command.transaction != nullptr ? resume_cross_shard(worker, client, command) : Outcome::again;
        case Routed::refused:
            refuse_command(worker, client, command, error);
            break;
    }
    finish_early_reply(client, mark);
    return Outcome::done;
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
        const auto is_read = [&](const KeyRef& known) { return known.hash == read.hash && known.bytes == read.bytes; };
        if (std::ranges::none_of(run.known, is_read))
            client.trace->contents.add(TraceRecord::Kind::read, key.front().size(), 0, key);
    }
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
    const size_t mark = client.reply.position();
    const auto refused = [&](std::string_view text) { return refuse_early(worker, client, command, text); };
    if (__builtin_expect(command.spec == nullptr, 0)) {
        if (is_web_request(args)) {
            log_warning(
                "Closing {}: it sent an HTTP request. Somebody may be using a browser to reach this server",
                state.address);
            state.close_asap = true;
            return Outcome::done;
        }
        return refused(command.container == nullptr ? unknown_command(args)
                                                    : unknown_subcommand(*command.container, args));
    }
    const CommandSpec& spec = *command.spec;
    // What may run is asked of the command behind it.
    if (__builtin_expect((spec.flags & kSetsLevels) != 0, 0) && state.authenticated)
        return dispatch_with(worker, client, command);
    if (__builtin_expect(client.cluster.command.transaction != nullptr, 0))
        return resume_cross_shard(worker, client, command);
    if (__builtin_expect(!arity_fits(spec, args.size()), 0))
        return refused(fmt::format("ERR wrong number of arguments for '{}' command", full_name(command)));
    state.last_command.store(&spec, std::memory_order_relaxed);
    state.last_container.store(command.container, std::memory_order_relaxed);

    std::string why;
    const bool meanwhile = worker.scripting != nullptr;
    const GateInput asked{worker.node, worker, state, spec, args};
    if (__builtin_expect(meanwhile, 0) && waits_for_flush(asked)) {
        worker.paused.pause(client, PauseReason::flush, [&worker] { return worker.scripting == nullptr; });
        return Outcome::again;
    }
    if (__builtin_expect(!(meanwhile ? may_run_meanwhile(asked, why) : may_run(asked, why)), 0)) return refused(why);
    std::vector<std::string_view> words;
    const bool named_anew = worker.node.renamed.any() && worker.coordinator != nullptr && state.user != kPeerUser;
    const Args usual = named_anew ? worker.node.renamed.usual_words(*command.container, args, words) : args;
    if (__builtin_expect(state.in_multi && (spec.flags & kControl) == 0, 0)) {
        queue_command(worker, client, command, usual);
        finish_early_reply(client, mark);
        return Outcome::done;
    }
    if ((__builtin_expect(worker.node.pause.holds(true, worker.now_ms), 0) && is_paused(asked)) ||
        (__builtin_expect(worker.node.migrating.holds_any(worker.now_ms), 0) &&
         waits_for_migration(worker, state, spec, args))) {
        client.pause = Pause::client_pause;
        return Outcome::again;
    }
    if (__builtin_expect((spec.flags & (kMigrates | kRunsQueue)) != 0, 0)) {
        if (!prepare_queue(*worker.node.view, state)) {
            client.pause = Pause::client_pause;
            return Outcome::again;
        }
        if (has_late_commands(client, spec)) return begin_late_commands(worker, client, command);
    }
    if (__builtin_expect(!log_has_room(worker, client, spec, args), 0)) {
        client.pause = Pause::room;
        return Outcome::again;
    }
    if (__builtin_expect(worker.coordinator != nullptr, 0) && !meanwhile) {
        client.reply_is_muted = state.reply_mode != ReplyMode::on;
        const bool caches = state.tracking.on.load(std::memory_order_relaxed);
        if (__builtin_expect(caches, 0)) worker.node.tracking.routes(state, spec, args, client.replies->empty());
        const auto ended = route(worker, client, command, usual, mark);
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

void park_client(WorkerCore& worker, ClientCore& client) {
    const ShardId shard = worker.locks.blocked_by();
    client.pause = Pause::lock;
    client.parked_at = shard;
    // When the lock came free meanwhile, come back by way of the loop all the same: others have their turn.
    if (!client.handle->park(worker.run.store.shard_lock(shard))) client.handle->wake();
}

void release_batch(WorkerCore& worker) {
    worker.short_path.close();
    if (__builtin_expect(worker.scripting == nullptr, 1)) worker.locks.release();
}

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
    const bool was_running = std::exchange(queue_is_running, true);
    PageOverlay& pages = worker.run.pages;
    const bool read_in_place = std::exchange(pages.cold.read_in_place, true);
    pages.begin_step();
    pages.luck = 0;  // each draws anew
    // What a script is told isn't sent, so the limits of its client's output don't apply.
    const auto most_bytes = static_cast<size_t>(worker.node.config.live.max_reply_bytes.load());
    const ReplyRoom room = source.empty() ? room_of_reply(client) : ReplyRoom{most_bytes};
    const ReplyBound errors_fit(client.reply, SIZE_MAX);
    bool runs_again = false;
    try {
        if (worker.workspace_run != nullptr)
            run_row_in_workspace(client, spec, args, room);
        else if (!refuses_further_write(worker, spec, client.reply)) run_row<false>(worker, client, spec, args, room);
    } catch (const PageIsDamaged&) {
        pages.undo_step();
        worker.run.news.take_back();
        client.reply.rewind(mark);
        runs_again = takes_back_for_damage(worker, client, cell_names_of(worker, client, spec, args));
        if (!runs_again) refuse_for_damaged_page(worker, client);
    } catch (const KeyRefused& refused) {
        client.reply.rewind(mark);
        runs_again = refused.damaged && takes_back_for_damage(worker, client, {*refused.damaged});
        if (!runs_again) refuse_key(worker, client, refused);
    }
    pages.cold.read_in_place = read_in_place;
    drop_whole_strings();
    queue_is_running = was_running;
    if (runs_again) throw ScriptRunsAgain{};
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

}  // namespace torc
