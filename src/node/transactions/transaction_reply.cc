#include "node/transactions/transaction_reply.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "commands/transactions.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/dispatch/effects.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/local/scripting/script_run.h"

namespace torc {

void publish_result(WorkerCore& worker, WorkspaceResult& result) {
    for (const auto& [level, text] : std::exchange(result.log_lines, {})) log_of_script(level, text);
    if (result.events.events.empty() && result.events.messages.empty()) return;
    const CommandEvents events = std::exchange(result.events, {});
    relay_to_peers(worker, events);
    worker.node.notifier.deliver(events);
}

/// The earlier events come from the keys' coordinators or leaders, and so will the later ones. So the
/// executor waits until all nodes have the former, and then until they have its own.
TransactionAttempt::BeforeApply publish_in_order(WorkerCore& worker, std::shared_ptr<WorkspaceResult> result,
                                                 const CommitRecord& record) {
    bool has_receiver = false;
    worker.node.notifier.for_each_channel_of(result->events, [&](ChannelKind kind, std::string_view channel) {
        has_receiver = has_receiver || worker.node.channels.has_receiver(kind, channel);
    });
    if (!has_receiver) return nullptr;
    std::vector<NodeId> owners;
    for (const ShardChanges& changes : record)
        for (const NodeId owner : worker.coordinator->topology().ring->owners(changes.shard))
            if (!std::ranges::contains(owners, owner)) owners.push_back(owner);
    return [&worker, result = std::move(result), owners = std::move(owners)](std::function<void()> apply) {
        worker.coordinator->flush_messages(owners, [&worker, result, apply = std::move(apply)] {
            publish_result(worker, *result);
            worker.coordinator->flush_messages({worker.node.cluster->self}, apply);
        });
    };
}

Outcome reply_with_result(ClientCore& client, const Prepared& command, WorkspaceResult& result) {
    const CommandSpec& spec = *command.spec;
    const size_t mark = client.reply.position();
    if (runs_queue(spec)) end_transaction(*client.worker.node.transactions, *client.state);
    TrackingTable::end_command(*client.state, spec);
    if (client.feeder != nullptr) {
        if (client.trace != nullptr) client.trace->contents = std::move(result.trace.contents);
        client.reply.raw(result.reply);
    } else {
        client.reply_is_pending = true;
        const bool is_muted = client.state->reply_mode != ReplyMode::on;
        const uint64_t number = client.cluster.routed_reply =
            client.replies->push_pending({}, 0, 0, is_muted);
        account_routed(client, command);
        std::string trace;
        result.trace.contents.encode(trace);
        account_trace(client, number, trace);
        client.replies->complete(number, result.reply);
    }
    client.state->db.store(result.db);
    finish_early_reply(client, mark);
    return Outcome::done;
}

}  // namespace torc
