#include "node/local/dispatch/script_retry.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "commands/functions.h"
#include "commands/node_view.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {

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
           (client.cluster.attempt.is_behind || worker.coordinator->mode().reaches_other_slots() ||
            worker.node.cluster->has_lock_tables());
}

bool may_meet_damage(const WorkerCore& worker) {
    return worker.coordinator != nullptr && !worker.run.store.is_all_in_memory() &&
           worker.coordinator->topology().ring->owners(0).size() > 1;
}

bool needs_savepoint(const WorkerCore& worker, const ClientCore& client, const CommandSpec& spec) {
    return worker.locks.is_optimistic() ||
           (may_lack_keys(worker, client) && holds_for_any(client, spec, runs_lua)) ||
           ((runs_queue(spec) || runs_lua(spec)) && may_meet_damage(worker));
}

bool record_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    if ((spec.flags & kPublishes) != 0)  // the message waits for the commit
        return worker.run.news.message_bytes + CommandEvents::size_of_message(args[1], args[2]) <=
               worker.savepoint.max_bytes();
    if (worker.run.cells != nullptr && !has_effects(spec)) return true;  // on a cluster, reads change nothing
    return !holds_for_any_key(worker, client, spec, args, [&](DbId db, std::string_view key) {
        return !worker.savepoint.add_key(db, key, (spec.flags & (kWrite | kMayReplicate)) != 0);
    });
}

void note_inner_command(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec, Args args) {
    if (!worker.savepoint.is_open() || runs_lua(spec) || worker.locks.is_optimistic()) return;
    if (!is_irreversible(spec)) {
        if (record_inner_command(worker, client, spec, args)) return;
        if (is_transaction_without_script(*client.state)) return worker.savepoint.keep();
        // The savepoint is full, so a later key of another slot would leave the script half done.
        if (!client.cluster.attempt.is_behind) {
            if (!worker.coordinator->mode().may_switch)
                return worker.savepoint.keep();  // nor would it fit into a workspace
            worker.node.cluster->switch_request.make("script");
        }
        throw ScriptRunsAgain{};
    }
    worker.savepoint.keep();
}

bool may_run_again(const WorkerCore& worker) {
    return worker.workspace_run != nullptr || worker.savepoint.is_open();
}

void take_back_function_calls(WorkerCore& worker) {
    if (std::exchange(worker.has_called_function, false)) worker.node.view->functions().restore_variables();
}

bool takes_back_for_damage(WorkerCore& worker, ClientCore& client, const std::vector<std::string>& names) {
    if (names.empty() || !may_meet_damage(worker) || worker.workspace_run != nullptr ||
        !worker.savepoint.is_open())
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

Obstacle prepare_next_run(WorkerCore& worker, ClientCore& client, const Prepared& command) {
    take_back_function_calls(worker);
    if (runs_queue(*command.spec) && client.state->watch != nullptr)
        watch_again(worker.run, client.state->watch);
    if (client.needs_script_lock) return Obstacle::route;
    const ClusterClient::Attempt attempt = std::exchange(client.cluster.attempt, {});
    ClusterClient::Command& state = client.cluster.command;
    if (!attempt.met_damage) {
        (attempt.is_behind ? state.needs_catch_up : state.needs_all_slots) = true;
        return Obstacle::route;
    }
    if (!state.was_damaged) return Obstacle::damage;
    // A repair hasn't helped, so the disk probably fails to read.
    const ShardId shard = shard_of(key_slot(*state.damaged_keys->begin()));
    if (waits_for_better_disk(worker, client, shard, DiskState::unreadable)) return Obstacle::paused;
    return refuse_attempt(worker, client, command, kUnreadableKey);
}

}  // namespace torc
