#include "node/leaderless/quorum/write_finisher.h"

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "node/peers/peer_layer.h"
#include "repl/cell/unseen_writes.h"

namespace torc {

BusStatus judge_resent_write(const PeerLayer& peers, const WriteAuthor& author, const ShardSet& shards,
                             std::string_view seen, std::string_view merged) {
    if (merged.starts_with('-') || !peers.fencing.backs(author.node, shards)) return BusStatus::refused;
    // This replica may back a later run of that node, which has fetched before this write arrived.
    const Peer* const peer = peers.plans.topology().peer(author.node);
    if (peers.own_copy.uses_backing() && (peer == nullptr || peer->actor != author.actor))
        return BusStatus::refused;
    const uint64_t fenced_in = peers.cluster.doubted.doubted_in(author.node);
    if (fenced_in != 0 && fenced_in >= author.incarnation) return BusStatus::refused;
    const auto is_rival = [&author](const Dot& dot) { return dot.actor != author.actor; };
    return std::ranges::any_of(uncovered_writes(raw_reply(merged).value_or(""), seen), is_rival)
               ? BusStatus::concurrent
               : BusStatus::done;
}

WriteFinisher::WriteFinisher(PeerLayer& peers, uint64_t op, const Baseline& baseline,
                             const MergeMessage& merge)
    : peers_(peers), baseline_(baseline), deadline_ms_(peers.clock.now_ms() + kTimeoutMs) {
    const WriteReceipt receipt = *decode_write_receipt(merge.receipt);
    std::string_view changes = merge.changes;
    const auto first = next_change(changes);
    if (!first || is_outdated()) return;
    const auto plan = plan_ =
        peers.plans.shared_plan(shard_of(key_slot(first->key)), peers.plans.copies_of(merge.changes));
    // `local_quorum` must mean the same replicas here as on the coordinator.
    const auto coordinator = std::ranges::find(plan->replicas, baseline.coordinator, &Replica::id);
    if (coordinator == plan->replicas.end() || !coordinator->local) return;

    has_begun_ = true;
    quorum_ = Quorum(*plan, receipt.level, true);
    const WriteAuthor author{baseline.coordinator, receipt.actor, baseline.incarnation};
    const std::string author_bytes = encode_write_author(author);
    const MergeMessage resent{op, MergeReason::write, merge.changes, merge.seen, {}, author_bytes};
    for (size_t place = 0; place < plan->replicas.size(); ++place) {
        const Replica& replica = plan->replicas[place];
        if (replica.id == baseline.coordinator || !replica.usable) continue;
        if (replica.self)
            merge_here(resent, author);
        else if (peers.links.version_of(replica.id) < bus_since::kReceipts ||
                 !peers.links.send(replica.id, resent))
            continue;
        awaited_.push_back({replica.id, place});
    }
}

/// This node has usually merged the write already. The command's reply also waits for the log (invariant 13).
void WriteFinisher::merge_here(const MergeMessage& merge, const WriteAuthor& author) {
    std::vector<std::string_view> words = {"merge"};
    for (std::string_view rest = merge.changes; const auto change = next_change(rest);)
        words.insert(words.end(), {change->key, change->cell});
    auto answer = [&peers = peers_, op = merge.op, author, shards = ShardPlans::shards_of(merge.changes),
                   seen = std::string(merge.seen.value_or(""))](std::string_view merged) {
        const AckMessage ack{op, judge_resent_write(peers, author, shards, seen, merged)};
        peers.ops.step(op, [&](BusOp& waiting) { return waiting.on_ack(peers.cluster.self, ack); });
    };
    peers_.runner.run(peers_.local.evicts() ? &kMergeAnywayCommand : &kMergeCommand, words, {},
                      std::move(answer));
}

void WriteFinisher::on_answer(NodeId from, BusStatus status) {
    const auto replica = std::ranges::find(awaited_, from, &Awaited::node);
    if (replica == awaited_.end()) return;
    if (status == BusStatus::done) quorum_.count(replica->place);
    awaited_.erase(replica);
}

/// Acknowledgements count under one ring only (invariant 15), and not after a pause of this node.
bool WriteFinisher::is_outdated() const {
    return peers_.plans.newest_epoch() != baseline_.epoch || peers_.fencing.pauses() != baseline_.pauses;
}

/// The coordinator has the write, or has lost its leases together with it.
bool WriteFinisher::waits_for_lease_holder() const {
    Quorum merged = quorum_;
    merged.count(static_cast<size_t>(std::ranges::find(plan_->replicas, baseline_.coordinator, &Replica::id) -
                                     plan_->replicas.begin()));
    return peers_.grantor.must_wait_for_any(*plan_, merged, deadline_ms_ - kTimeoutMs);
}

WriteFinisher::State WriteFinisher::state() const {
    if (!has_begun_ || is_outdated()) return State::failed;
    if (quorum_.met() && !waits_for_lease_holder()) return State::finished;
    Quorum at_best = quorum_;
    for (const Awaited& replica : awaited_) at_best.count(replica.place);
    return at_best.met() && peers_.clock.now_ms() < deadline_ms_ ? State::waiting : State::failed;
}

}  // namespace torc
