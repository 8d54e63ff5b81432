#include "node/transactions/blocked_command.h"

#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/workspace/fetched_data.h"
#include "node/local/dispatch/serve_waits.h"
#include "node/transactions/remote_waits.h"

namespace torc {

BlockedCommand::BlockedCommand(ExecutorParts& parts, const ClientCore& client, const CommandSpec& spec,
                               Args args, Block block)
    : parts_(parts),
      spec_(spec),
      port_(parts.sender.port(Consistency::local_quorum)),
      id_{parts.peers.cluster.self, parts.peers.cluster.transactions->running.next_number()},
      description_(RemoteWaits::describe(spec, queue_of_wait(spec, args, block))),
      deadline_ms_(block.deadline_ms) {
    words_ = std::move(block.words);
    if (words_.empty()) words_.assign(args.begin(), args.end());
    args_.assign(words_.begin(), words_.end());
    registration_ = parts.peers.cluster.transactions->running.add(
        id_.number, [is_called = is_called_, handle = client.handle] {
            is_called->store(true);
            handle->wake();
        });
}

BlockedCommand::~BlockedCommand() {
    const auto start = [port = port_](ShardStep step, std::function<void(bool)> finished) {
        step.kind = StepKind::end_wait;
        port->send(step, [finished = std::move(finished)](const StepReply&) { finished(true); });
    };
    for_each_step(std::move(steps_), start, [] {});
}

void BlockedCommand::report(ClientCore& client) const {
    PackedCommands resolved;
    if ((spec_.flags & kWrite) == 0) {
        resolved.add(words_);
        // The client's own words may begin with TORC.WITH, or with another name of the command.
        if (client.retry.size() >= words_.size())
            std::copy_backward(words_.begin() + 1, words_.end(), client.retry.end());
    }
    parts_.peers.runner.report_blocked(client, resolved.bytes());
}

void BlockedCommand::hide_other_types(Workspace& workspace, DbId db) const {
    if (reads_in_group(spec_)) return;
    const RingState& ring = workspace.terms().ring.state();
    const auto hide = [&](std::string_view name) { workspace.hide_unless(name, awaited_type(spec_)); };
    for (const KeyPosition& key : parts_.rules.key_positions(spec_, args_))
        if ((key.flags & kKeyInsert) == 0)
            ring.colocation.for_each_name(ring.databases.stored(db), args_[static_cast<size_t>(key.index)],
                                          hide);
}

void BlockedCommand::enqueue(std::vector<StepKey> keys, bool is_linearizable,
                             std::function<void(bool)> done) {
    is_called_->store(false);
    renew_at_ms_ = port_->now_ms() + RemoteWaits::kRenewalMs;
    topology_version_ = parts_.peers.plans.topology().version;
    steps_ = steps_by_shard(StepKind::read, std::move(keys));
    for (ShardStep& step : steps_) {
        step.is_linearizable = is_linearizable;
        step.attempt = id_;
        step.ring_epoch = parts_.peers.plans.ring().epoch();
        step.payload = description_;
    }
    const auto has_all = std::make_shared<bool>(true);
    const auto start = [port = port_, has_all](const ShardStep& step, std::function<void(bool)> finished) {
        port->send(step, [has_all, finished = std::move(finished)](const StepReply& reply) {
            *has_all &= reply.status == StepStatus::done;
            finished(*has_all);
        });
    };
    for_each_step(steps_, start, [has_all, is_called = is_called_, done = std::move(done)] {
        if (!*has_all) is_called->store(true);
        done(*has_all);
    });
}

bool BlockedCommand::is_enqueued() const {
    return !is_called_->load() && port_->now_ms() < renew_at_ms_ &&
           topology_version_ == parts_.peers.plans.topology().version &&
           (again_ms_ == 0 || parts_.worker.now_ms < again_ms_);
}

}  // namespace torc
