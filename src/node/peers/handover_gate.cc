#include "node/peers/handover_gate.h"

#include <algorithm>

#include "node/local/clients/client_core.h"

namespace torc {
namespace {

/// An unreachable replica can hold a claim up for long. The writes then run after a quorum read.
constexpr int64_t kClaimTimeoutMs = 500;

/// A blocked command has taken nothing, and needs no reply.
bool is_owed_a_reply(const ClientCore* client) {
    if (client->feeder != nullptr) return false;
    const BlockStatus& status = client->state->block_status;
    if (client->cluster.command.transaction != nullptr && (!status.is_blocked() || status.is_retrying()))
        return true;
    return client->output.size() > client->sendable() ||
           (!client->replies->empty() && !client->cluster.waits_elsewhere);
}

}  // namespace

HandoverGate::HandoverGate(ClusterCore& cluster, const ShardPlans& plans, const PendingOps& ops,
                           const LoopClock& clock, const std::vector<ClientCore*>& clients,
                           PausedClients& paused)
    : cluster_(cluster),
      plans_(plans),
      ops_(ops),
      clock_(clock),
      clients_(clients),
      paused_(paused),
      seen_version_(plans.topology().version),
      next_version_(seen_version_) {
    cluster_.worker_sees(this, seen_version_);
}

void HandoverGate::advance() {
    const Topology& topology = plans_.topology();
    while (seen_version_ != topology.version) {
        if (next_version_ == seen_version_) {
            next_version_ = topology.version;
            next_since_ns_ = clock_.now_ns();
            earlier_marks_.emplace_back(std::exchange(split_command_mark_, std::make_shared<bool>()));
        }
        std::erase_if(earlier_marks_, [](const std::weak_ptr<void>& mark) { return mark.expired(); });
        if (!has_finished()) break;
        seen_version_ = next_version_;
        cluster_.worker_sees(this, seen_version_);
    }
    std::erase_if(claim_deadlines_ms_, [this](const auto& claim) { return !is_claiming(claim.first); });
}

bool HandoverGate::has_finished() const {
    if (ops_.any_delays_handover(next_since_ns_) || has_other_work_()) return false;
    const RingState& ring = plans_.ring().state();
    if ((ring.next_swap || ring.colocation.is_changing()) && !earlier_marks_.empty()) return false;
    if (ring.next_swap && split_command_mark_.use_count() > 1) return false;
    return plans_.topology().handover != HandoverStage::closing ||
           (!ops_.any_delays_handover(INT64_MAX) && std::ranges::none_of(clients_, is_owed_a_reply));
}

bool HandoverGate::must_wait_for_swap(const ClientCore& client) const {
    const RingState& ring = plans_.ring().state();
    return ring.next_swap && (client.feeder == nullptr || cluster_.swaps.draining_epoch.load() != ring.epoch);
}

bool HandoverGate::holds_during_step_down(ClientCore& client, bool write, bool uses_data) {
    const HandoverStage stage = plans_.topology().handover;
    const bool holds = (stage == HandoverStage::finishing_writes && write) ||
                       (stage == HandoverStage::closing && uses_data && client.feeder == nullptr);
    return holds && paused_.pause(client, PauseReason::handover,
                                  [this, stage] { return plans_.topology().handover != stage; });
}

bool HandoverGate::holds_until_taken(ClientCore& client, ShardId shard) {
    const auto is_over = [this, shard] {
        if (!is_claiming(shard) || plans_.topology().handover != HandoverStage::none) return true;
        // All writes share the deadline, so that a pipeline doesn't wait once for each.
        const int64_t now_ms = clock_.now_ms();
        return now_ms >= claim_deadlines_ms_.try_emplace(shard, now_ms + kClaimTimeoutMs).first->second;
    };
    return !is_over() && paused_.pause(client, PauseReason::handover, is_over);
}

}  // namespace torc
