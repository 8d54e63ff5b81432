#include "node/local/dispatch/script_retry.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "commands/cluster_view.h"
#include "commands/command_table.h"
#include "commands/node_view.h"
#include "keyspace/cells/cell_store.h"
#include "node/local/core/command_databases.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {

struct HeldMessages {
    struct Message {
        ChannelKind kind;
        std::string channel, text;
    };
    std::vector<Message> messages;
    size_t bytes = 0;  // at most CellUndo::max_bytes()
};
/// The messages of the script that this thread runs.
thread_local HeldMessages held_messages;

bool hold_message(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    held_messages.bytes += sizeof(HeldMessages::Message) + args[1].size() + args[2].size();
    if (held_messages.bytes > worker.run.cells->undo.max_bytes()) return false;
    // Only a shard channel is routed like a key.
    const ChannelKind kind = spec.keys.empty() ? ChannelKind::channel : ChannelKind::shard;
    held_messages.messages.push_back({kind, std::string(args[1]), std::string(args[2])});
    client.reply.integer(static_cast<int64_t>(worker.node.channels.receivers(*client.state, kind, args[1])));
    return true;
}

/// Returns false beyond CellUndo::max_bytes().
bool note_keys(WorkerCore& worker, const ClientState& client, const CommandSpec& spec, Args args) {
    if (!has_effects(spec)) return true;
    std::vector<KeyPosition> keys;
    if (!find_keys(spec, args, keys)) return true;  // the command reports the error, and changes nothing
    for (const DbId db : databases_of(worker, client, spec, args)) {
        for (const KeyPosition& key : keys) {
            const CellName name = worker.run.databases.name_of(db, args[static_cast<size_t>(key.index)]);
            if (!worker.run.cells->undo.note(name.view(), worker.now_ms)) return false;
        }
    }
    return true;
}

/// A script may hold as much memory for its undo as for its reply. The restored cells share one log frame.
size_t max_undo_bytes(const LiveSettings& live) {
    constexpr size_t kMinBytes = size_t{64} << 20;
    return std::clamp(static_cast<size_t>(live.max_reply_bytes.load()), kMinBytes,
                      kSizeLimits.collection_bytes);
}

/// The transaction's own writes have spoiled its WATCH, which held when it began. Its keys were locked since.
void watch_again(NodeCore& node, const std::shared_ptr<WatchState>& watch) {
    watch->dirty.store(false);
    for (const WatchState::Key& key : watch->keys) {
        const ShardId shard = make_key_ref(key.name, node.store->hash_seed()).shard();
        node.watches.add(shard, key.table_db, key.name, key.expired, watch);
    }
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

void prepare_retry(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec) {
    if (holds_for_any(client, spec, runs_lua) &&
        (client.cluster.attempt.is_behind || worker.coordinator->may_switch()))
        worker.run.cells->undo.begin(max_undo_bytes(worker.node.config.live));
}

bool note_inner_command(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args) {
    if (!worker.run.cells->undo.is_recording() || runs_lua(spec)) return false;
    if (!is_irreversible(spec)) {
        const bool publishes = (spec.flags & kPublishes) != 0;
        if (publishes ? hold_message(worker, client, spec, args)
                      : note_keys(worker, *client.state, spec, args))
            return publishes;
        // The record is full, so a later key of another slot would leave the script half done.
        if (!client.cluster.attempt.is_behind) worker.node.cluster->switch_request.make("script");
        if (can_take_back_script(worker)) throw ScriptRunsAgain{};
    }
    keep_script(worker, client);
    return false;
}

void keep_script(WorkerCore& worker, const ClientCore& client) {
    CellUndo& undo = worker.run.cells->undo;
    if (!undo.is_recording()) return;
    undo.end();
    const HeldMessages held = std::exchange(held_messages, {});
    for (const HeldMessages::Message& message : held.messages) {
        worker.node.channels.publish(message.kind, message.channel, message.text);
        worker.node.view->cluster()->publish(*client.state, message.kind, message.channel, message.text);
    }
}

bool can_take_back_script(WorkerCore& worker) {
    worker.keyspaces[0]->finish();  // pending changes become cells
    const CellUndo& undo = worker.run.cells->undo;
    return undo.is_recording() && undo.can_roll_back();
}

void take_back_script(WorkerCore& worker, ClientCore& client, const CommandSpec& spec) {
    RunningCommand& run = worker.run;
    run.cells->undo.roll_back(run.batch, worker.now_ms);
    held_messages = {};
    run.changes.clear();
    run.patched_changes.clear();
    run.long_contexts.clear();
    run.ready.clear();
    run.news.clear();
    worker.effects.clear();
    if (runs_queue(spec) && client.state->watch != nullptr) watch_again(worker.node, client.state->watch);
    if (std::exchange(client.cluster.attempt, {}).is_behind)
        client.cluster.command.needs_catch_up = true;
    else
        client.cluster.command.needs_all_slots = true;
}

}  // namespace torc
