#include "node/local/dispatch/script_retry.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "commands/functions.h"
#include "commands/node_view.h"
#include "keyspace/cells/cell_store.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {

/// True if the messages that wait for the commit stay within the record's limit with this PUBLISH.
bool has_room_for_message(const RunningCommand& run, Args args) {
    return run.news.message_bytes + CommandEvents::size_of_message(args[1], args[2]) <=
           (run.cells != nullptr ? run.cells->undo.max_bytes() : RecordUndo::kMaxBytes);
}

bool record_key(WorkerCore& worker, const CommandSpec& spec, DbId db, std::string_view key) {
    const RunningCommand& run = worker.run;
    if (run.cells != nullptr) return run.cells->undo.note(run.name_of(db, key).view(), worker.now_ms);
    return worker.undo.note(run.store.physical_db(db), make_key_ref(key, run.store.hash_seed()),
                            (spec.flags & (kWrite | kMayReplicate)) != 0, worker.now_ms);
}

/// A script may hold as much memory for its undo as for its reply. The restored cells share one log frame.
size_t max_undo_bytes(const LiveSettings& live) {
    constexpr size_t kMinBytes = size_t{64} << 20;
    return std::clamp(static_cast<size_t>(live.max_reply_bytes.load()), kMinBytes,
                      kSizeLimits.collection_bytes);
}

bool is_transaction_without_script(const ClientState& client) {
    const auto is_script = [](const QueuedCommand& queued) { return runs_lua(*queued.spec); };
    return !client.queue.empty() && std::ranges::none_of(client.queue, is_script);
}

/// The transaction's own writes have spoiled its WATCH, which held when it began. Its keys were locked since.
void watch_again(RunningCommand& run, const std::shared_ptr<WatchState>& watch) {
    watch->dirty.store(false);
    for (const WatchState::Key& key : watch->keys)
        run.watches.add(run.shard_of_key(key.name), key.table_db, key.name, key.expired, watch);
}

}  // namespace

bool is_irreversible(const CommandSpec& spec) {
    if (!spec.keys.empty() || runs_lua(spec) || (spec.flags & kPublishes) != 0) return false;
    if (has_effects(spec) || (walks_keys(spec) && (spec.flags & kFast) == 0)) return true;
    return (spec.flags & kNoScript) != 0 && (spec.flags & (kAdmin | kChangesConnection)) != 0;
}

bool has_irreversible_script(const ClientState& client) {
    bool is_past_undo = false;
    for (const QueuedCommand& queued : client.queue) {
        if (is_past_undo && runs_lua(*queued.spec)) return !client.multi_failed;
        is_past_undo |= is_irreversible(*queued.spec);
    }
    return false;
}

bool may_lack_keys(const WorkerCore& worker, const ClientCore& client) {
    return worker.coordinator != nullptr &&
           (client.cluster.attempt.is_behind || worker.coordinator->reaches_other_slots() ||
            worker.node.cluster->has_lock_tables());
}

bool may_meet_damage(const WorkerCore& worker) {
    return worker.coordinator != nullptr && !worker.run.store.is_all_in_memory() &&
           worker.coordinator->topology().ring->owners(0).size() > 1;
}

bool prepare_retry(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec) {
    const bool may_retry = worker.locks.is_optimistic() ||
                           (may_lack_keys(worker, client) && holds_for_any(client, spec, runs_lua)) ||
                           ((runs_queue(spec) || runs_lua(spec)) && may_meet_damage(worker));
    if (!may_retry) return false;
    if (worker.run.cells != nullptr) worker.run.cells->undo.begin(max_undo_bytes(worker.node.config.live));
    return true;
}

bool record_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    if ((spec.flags & kPublishes) != 0) return has_room_for_message(worker.run, args);
    if (worker.run.cells != nullptr && !has_effects(spec)) return true;  // on a cluster, reads change nothing
    return !holds_for_any_key(worker, client, spec, args, [&](DbId db, std::string_view key) {
        return !record_key(worker, spec, db, key);
    });
}

void note_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    if (!worker.run.cells->undo.is_recording() || runs_lua(spec) || worker.locks.is_optimistic()) return;
    if (!is_irreversible(spec)) {
        if (record_inner_command(worker, client, spec, args)) return;
        if (is_transaction_without_script(*client.state)) return keep_script(worker);
        // The record is full, so a later key of another slot would leave the script half done.
        if (!client.cluster.attempt.is_behind) {
            if (!worker.coordinator->may_switch())
                return keep_script(worker);  // nor would it fit into a workspace
            worker.node.cluster->switch_request.make("script");
        }
        if (can_take_back_script(worker)) throw ScriptRunsAgain{};
    }
    keep_script(worker);
}

bool may_run_again(const WorkerCore& worker) {
    return worker.workspace_run != nullptr ||
           (worker.run.cells != nullptr && worker.run.cells->undo.is_recording());
}

void take_back_function_calls(WorkerCore& worker) {
    if (std::exchange(worker.has_called_function, false)) worker.node.view->functions().restore_variables();
}

void keep_script(WorkerCore& worker) {
    worker.has_called_function = false;
    if (worker.run.cells == nullptr) return worker.undo.clear();
    if (CellUndo& undo = worker.run.cells->undo; undo.is_recording()) undo.end();
}

bool can_take_back_script(WorkerCore& worker) {
    if (worker.run.cells == nullptr) return worker.locks.is_optimistic();
    worker.keyspaces[0]->finish();  // pending changes become cells
    return worker.run.cells->undo.is_recording();
}

bool takes_back_for_damage(WorkerCore& worker, ClientCore& client, const std::vector<std::string>& names) {
    if (names.empty() || !may_meet_damage(worker) || worker.workspace_run != nullptr ||
        !can_take_back_script(worker))
        return false;
    auto& damaged = client.cluster.command.damaged_keys;
    if (damaged == nullptr) damaged = std::make_unique<std::set<std::string>>();
    const size_t known = damaged->size();
    damaged->insert(names.begin(), names.end());
    client.cluster.command.was_damaged = damaged->size() == known;
    client.cluster.attempt.met_damage = true;
    return true;
}

std::vector<std::string> cell_names_of(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec,
                                       Args args) {
    std::vector<std::string> names;
    if (worker.run.cells == nullptr) return names;
    holds_for_any_key(worker, client, spec, args, [&](DbId db, std::string_view key) {
        names.emplace_back(worker.run.name_of(db, key).view());
        return false;
    });
    return names;
}

void take_back_changes(WorkerCore& worker) {
    RunningCommand& run = worker.run;
    if (run.cells != nullptr)
        run.cells->undo.roll_back(run.batch, worker.now_ms);
    else
        worker.undo.roll_back(run.batch, run.pages);
    run.changes.clear();
    run.patched_changes.clear();
    run.long_contexts.clear();
    run.ready.clear();
    run.news.clear();
    worker.effects.clear();
}

void take_back_script(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    take_back_changes(worker);
    take_back_function_calls(worker);
    if (runs_queue(spec) && client.state->watch != nullptr) watch_again(worker.run, client.state->watch);
    if (client.needs_script_lock) return;
    const ClusterClient::Attempt attempt = std::exchange(client.cluster.attempt, {});
    if (attempt.met_damage) return;
    if (attempt.is_behind)
        client.cluster.command.needs_catch_up = true;
    else
        client.cluster.command.needs_all_slots = true;
}

}  // namespace torc
