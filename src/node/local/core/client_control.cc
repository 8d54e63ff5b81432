#include "node/local/core/client_control.h"

#include <algorithm>

#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "engine/store.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

/// Counts `remaining` down when the worker is between two commands. A slow script runs tasks in its middle.
void confirm_pause(WorkerCore& worker, std::shared_ptr<std::atomic<size_t>> remaining,
                   std::shared_ptr<WakeHandle> asker) {
    worker.host.post([&worker, remaining = std::move(remaining), asker = std::move(asker)] {
        if (worker.scripting != nullptr) return confirm_pause(worker, remaining, asker);
        if (remaining->fetch_sub(1) == 1) asker->wake();
    });
}

UnblockResult unblock_client(const ClientCore& client, Unblock how) {
    BlockStatus& status = client.state->block_status;
    if (!status.is_blocked()) return UnblockResult::not_blocked;
    if (status.is_retrying()) return UnblockResult::try_again;
    NodeCore& node = client.worker.node;
    if (const std::shared_ptr<KeyWait> wait = node.key_waits.wait_of(*client.handle)) {
        // The wait ends now, because a push may run before the client's thread does.
        if (!wait->take(KeyWait::State::ended)) return UnblockResult::try_again;
        node.key_waits.remove(*wait);
    } else if (const CommandSpec* const command = client.state->last_command.load();
               node.cluster == nullptr && command != nullptr && may_wait_for_elements(*command)) {
        return UnblockResult::not_blocked;  // a push has just served it
    }
    const UnblockResult result = status.unblock(how);
    client.handle->wake();
    return result;
}

}  // namespace

UnblockResult ClientControl::unblock(uint64_t id, Unblock how) {
    UnblockResult result = UnblockResult::not_blocked;
    node_.clients.visit(id, [&](const ClientCore& client) { result = unblock_client(client, how); });
    return result;
}

void ClientControl::pause(ClientState& asker, Clients::Pause what, int64_t until_ms) {
    node_.pause.pause(until_ms, what == Clients::Pause::all, node_.environment.clock.wall_ms());
    ClientCore& client = node_.clients.core_of(asker);
    std::lock_guard guard(node_.workers_mutex);
    auto remaining = std::make_shared<std::atomic<size_t>>(node_.workers.size());
    client.hold = remaining;
    for (WorkerCore* worker : node_.workers) confirm_pause(*worker, remaining, client.handle);
}

void ClientControl::unpause() {
    node_.pause.unpause();
}

bool ClientControl::run_on_peers(const ClientState& state, Args words, std::string_view reply) {
    ClientCore& client = node_.clients.core_of(state);
    return client.worker.coordinator != nullptr && client.feeder == nullptr &&
           client.worker.coordinator->run_on_peers(client, words, std::string(reply));
}

std::optional<size_t> ClientControl::publish_after_commit(const ClientState& client, ChannelKind kind,
                                                          std::string_view channel, std::string_view text) {
    // Beyond this, a script's messages overtake its events rather than take more memory.
    constexpr size_t kMaxHeldBytes = size_t{64} << 20;
    WorkerCore& worker = node_.clients.core_of(client).worker;
    RunningCommand& run = worker.run;
    const bool may_be_undone =
        run.is_linearizable || worker.workspace_run != nullptr || worker.savepoint.is_open();
    if (may_be_undone || (!run.news.events.empty() && run.news.message_bytes < kMaxHeldBytes)) {
        run.news.add_message(kind, channel, text);
        return worker.node.channels.receivers(client, kind, channel);
    }
    for (const CommandEvents::Message& earlier : run.news.messages) {
        worker.node.channels.publish(earlier.kind, earlier.channel, earlier.text);
        if (node_.cluster != nullptr)
            worker.node.view->cluster()->publish(earlier.kind, earlier.channel, earlier.text);
    }
    run.news.drop_messages();
    return std::nullopt;
}

int64_t ClientControl::writes_replicated(const ClientState& client) const {
    if (node_.cluster == nullptr) return node_.followers.count_at(node_.clients.core_of(client).change_end);
    const auto& writes = node_.clients.core_of(client).cluster.writes;
    return writes == nullptr ? live_replicas() : writes->least();
}

int64_t ClientControl::replicas_synced(const ClientState& client) const {
    if (node_.cluster == nullptr)
        return node_.followers.count_synced_at(node_.clients.core_of(client).change_end);
    const auto& writes = node_.clients.core_of(client).cluster.writes;
    return writes == nullptr ? live_replicas() : writes->least_synced();
}

int64_t ClientControl::live_replicas() const {
    const std::shared_ptr<const Topology> topology = node_.cluster->topology();
    const auto owners = static_cast<int64_t>(topology->ring->owners(0).size());
    const auto live = std::ranges::count_if(topology->peers, [&](const Peer& peer) {
        return peer.usable() && topology->ring->is_member(peer.id);
    });
    return std::clamp<int64_t>(live, 0, std::max<int64_t>(owners - 1, 0));
}

bool ClientControl::writes_synced(const ClientState& client) const {
    return node_.store->is_durable(client.last_write_lsn);
}

}  // namespace torc
