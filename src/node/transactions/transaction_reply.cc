#include "node/transactions/transaction_reply.h"

#include "commands/transactions.h"
#include "node/local/dispatch/effects.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/local/scripting/script_run.h"

namespace torc {

void publish_result(WorkerCore& worker, const WorkspaceResult& result) {
    for (const auto& [level, text] : result.log_lines) log_of_script(level, text);
    if (result.events.events.empty() && result.events.messages.empty()) return;
    relay_to_peers(worker, result.events);
    worker.node.notifier.deliver(result.events);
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
