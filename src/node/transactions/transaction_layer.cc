#include "node/transactions/transaction_layer.h"

#include "node/local/dispatch/locked_keys.h"
#include "node/transactions/cross_shard_transaction.h"

namespace torc {

TransactionLayer::TransactionLayer(WorkerCore& worker, PeerLayer& peers, const CommandRules& rules,
                                   Forwarder& forwarder, LeaderlessRouters& leaderless)
    : sender_(peers, forwarder),
      waits_(worker, peers.clock, sender_),
      server_(worker, peers, waits_),
      sweeper_(worker, peers, sender_),
      executor_{worker, peers, rules, sender_},
      mover_(executor_),
      proposer_(executor_),
      router_(executor_, leaderless, proposer_) {
    peers.handover.delay_while([this] { return delays_handover(); });
}

/// A lock table can't follow its keys to another level or group, and a node that stops owes its replies.
bool TransactionLayer::delays_handover() {
    const Topology& topology = executor_.peers.plans.topology();
    const RingState& ring = topology.ring->state();
    if (!ring.pauses_commands() && topology.handover != HandoverStage::closing) return false;
    return executor_.attempts() != 0 || (ring.level_switch && sweeper_.finds_any_table());
}

void TransactionLayer::on_timer() {
    sender_.on_timer();
    waits_.on_timer();
    sweeper_.on_timer();
    mover_.on_timer();
    proposer_.on_timer();
    for (const auto& [client, transaction] : executor_.transactions) transaction->on_timer();
    // Forwarded commands must wait for a lock, and not time out. Steps give up in time by themselves.
    constexpr int64_t kLongWaitMs = 500;
    if (executor_.peers.paused.longest_wait_ms(PauseReason::key_lock, kMaxLockWaitMs) > kLongWaitMs)
        executor_.peers.cluster.loops.note_waiting_forwards();
}

void TransactionLayer::stop() {
    sender_.stop();
    waits_.stop();
    mover_.stop();
    for (ClientCore* const client : executor_.worker.clients) client->cluster.command.transaction = nullptr;
}

}  // namespace torc
