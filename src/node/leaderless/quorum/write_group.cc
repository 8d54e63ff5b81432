#include "node/leaderless/quorum/write_group.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "base/prefetch.h"
#include "bus/write_receipt.h"
#include "node/leaderless/quorum/due_replies.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {

WriteGroup::WriteGroup(PeerLayer& peers, Reconciler& reconciler, const ShardPlan& plan,
                       const WriteOp::Terms& terms, const WriteGroupSize& expected, SlowReplicas& slow)
    : peers_(peers),
      reconciler_(reconciler),
      slow_(slow),
      terms_(terms),
      quorum_(plan, terms.level, true),
      epoch_(peers.plans.topology().ring->epoch()),
      born_ns_(peers.clock.now_ns()),
      lease_mark_(peers.grantor.begin_write()),
      pauses_(peers.fencing.pauses()),
      doubts_(peers.fencing.times_fenced()) {
    const auto with_margin = [](size_t size) { return std::min(size + size / 4, kMostBytes); };
    writes_.reserve(with_margin(expected.writes));
    messages_.reserve(with_margin(expected.message_bytes));
    kept_.reserve(with_margin(expected.kept_bytes));
    quorum_.count(static_cast<size_t>(plan.self));
    is_met_at_once_ = quorum_.met();
    for (size_t i = 0; i < plan.replicas.size(); ++i)
        if (!plan.replicas[i].self) targets_.push_back({plan.replicas[i].id, i, 0});
}

bool WriteGroup::suits(const ShardPlan& plan, size_t bytes) {
    return plan.all_here && plan.replicas.size() <= kMostTargets + 1 && bytes <= kMostBytes / 4 &&
           !mutant("ack-counted-when-sent");
}

bool WriteGroup::takes(const ShardPlan& plan, const WriteOp::Terms& terms, size_t bytes) const {
    if (writes_.size() == OpTable::kParts || messages_.size() + bytes > kMostBytes ||
        kept_.size() > kMostKept || !(terms == terms_) || plan.replicas.size() != targets_.size() + 1)
        return false;
    // The same nodes in any order: what a level asks for depends on nothing else.
    return std::ranges::all_of(plan.replicas, [this](const Replica& replica) {
        return replica.self || std::ranges::find(targets_, replica.id, &Target::node) != targets_.end();
    });
}

bool WriteGroup::all_speak(const PeerLayer& peers, const ShardPlan& plan, uint16_t version) {
    return std::ranges::all_of(plan.replicas, [&](const Replica& replica) {
        return replica.self || peers.links.version_of(replica.id) >= version;
    });
}

bool WriteGroup::carries_receipts_for(NodeId origin) {
    if (std::ranges::find(targets_, origin, &Target::node) == targets_.end()) return false;
    if (!takes_receipts_)
        takes_receipts_ = std::ranges::all_of(targets_, [this](const Target& target) {
            return peers_.links.version_of(target.node) >= bus_since::kReceipts;
        });
    return *takes_receipts_;
}

void WriteGroup::add(ClientCore& client, ShardId shard, std::string_view changes,
                     std::optional<std::string_view> seen, std::string_view receipt, uint64_t reply) {
    append_message(messages_, MergeMessage{next_number(), MergeReason::write, changes, seen, receipt});
    add_write(client, shard, changes.size(), reply);
}

void WriteGroup::add_patched(ClientCore& client, ShardId shard, std::string_view patched,
                             std::string_view whole, uint64_t reply) {
    append_message(messages_, PatchMessage{next_number(), patched});
    add_write(client, shard, patched.size(), reply);
    writes_.back().kept_begin = static_cast<uint32_t>(kept_.size());
    writes_.back().kept_size = static_cast<uint32_t>(whole.size());
    kept_.append(whole);
    prefetch_for_append(kept_.data() + kept_.size(), whole.size());
    ClusterCounters::add(peers_.cluster.counters.patches_sent, targets_.size());
}

void WriteGroup::add_write(ClientCore& client, ShardId shard, size_t bytes, uint64_t reply) {
    ClusterClient& state = client.cluster;
    // The node that has forwarded the write is awake anyway, and needs its receipt.
    for (Target& target : targets_) target.is_awaited |= target.node == state.request.source.origin;
    const bool goes_on = !clients_.empty() && clients_.back().replies == client.replies &&
                         clients_.back().writes == state.writes &&
                         state.writes->latest() == clients_.back().acks.get();
    if (!goes_on) {
        clients_.push_back({client.replies, state.writes, std::make_shared<ReplicaAcks>()});
        state.writes->add(clients_.back().acks);
    }
    for (size_t i = 0; i < targets_.size(); ++i) ++clients_.back().missing[i];
    missing_ += static_cast<uint32_t>(targets_.size());
    Write write;
    write.reply = reply;
    write.end = static_cast<uint32_t>(messages_.size());
    write.begin = write.end - static_cast<uint32_t>(bytes);
    write.shard = shard;
    write.client = static_cast<uint8_t>(clients_.size() - 1);
    write.answered = is_met_at_once();
    write.is_blind = state.attempt.is_blind;
    writes_.push_back(write);
    prefetch_for_append(messages_.data() + messages_.size(), bytes + kMessageHead);
}

/// Writes at level `one` have no second copy yet, and a node that stops hands all its writes over.
void WriteGroup::choose_awaited() {
    const bool awaits_all = is_met_at_once_ || peers_.plans.topology().handover != HandoverStage::none ||
                            peers_.clock.now_ms() < slow_.until_ms;
    uint8_t awaited = 0;
    for (Target& target : targets_) {
        target.is_awaited |= awaits_all || peers_.grantor.must_wait_for(target.node, born_ns_ / 1'000'000);
        if (target.is_awaited) awaited |= bit_of(target);
    }
    for (Target& target : targets_) {
        if (is_met_by(awaited)) return;
        target.is_awaited = true;
        awaited |= bit_of(target);
    }
}

bool WriteGroup::send() {
    sent_ = true;
    choose_awaited();
    boost::container::small_vector<NodeId, 2> lost;
    for (Target& target : targets_) {
        target.share = peers_.windows.reserve(target.node, messages_.size() + kept_.size());
        const bool is_sent = target.share != nullptr &&
                             (target.is_awaited ? peers_.links.send_messages(target.node, messages_)
                                                : peers_.links.send_coalesced(target.node, messages_));
        if (!is_sent) lost.push_back(target.node);
    }
    bool over = false;
    for (const NodeId node : lost) over = on_peer_lost(node);
    return over;
}

bool WriteGroup::is_met_by(uint8_t acked) const {
    Quorum quorum = quorum_;
    for (const Target& target : targets_)
        if ((acked & bit_of(target)) != 0) quorum.count(target.place);
    return quorum.met();
}

bool WriteGroup::waits_for_lease_holder(uint8_t acked) const {
    return std::ranges::any_of(targets_, [&](const Target& target) {
        return (acked & bit_of(target)) == 0 && peers_.grantor.must_wait_for(target.node, born_ns_ / 1'000'000);
    });
}

bool WriteGroup::is_of_older_ring() const {
    return epoch_ != peers_.plans.topology().ring->epoch();
}

void WriteGroup::covered(From& from, const Target& target) {
    if (--from.missing[static_cast<size_t>(&target - targets_.data())] != 0) return;
    // Without a link it has been asked for none of them, and there's nothing to be synced.
    from.acks->replicas.push_back({.node = target.node, .link = target.link, .synced = target.link == 0});
}

std::string WriteGroup::changes_of(const Write& write) const {
    if (write.kept_size != 0) return kept_.substr(write.kept_begin, write.kept_size);
    return messages_.substr(write.begin, write.end - write.begin);
}

/// From its message, which begins where that of the write before ends.
std::optional<std::string> WriteGroup::seen_of(const Write& write) const {
    if (write.kept_size != 0) return std::nullopt;
    const size_t body = (&write == writes_.data() ? 0 : (&write - 1)->end) + kMessageHead;
    return std::optional<std::string>(decode_merge(std::string_view(messages_).substr(body, write.end - body))->seen);
}

template <class What>
void WriteGroup::go_alone(Write& write, What what) {
    From& from = clients_[write.client];
    auto acks = std::make_shared<ReplicaAcks>();
    boost::container::small_vector<WriteOp::Sent, 2> sent;
    for (const Target& target : targets_) {
        const bool waiting = (write.heard & bit_of(target)) == 0;
        sent.push_back({target.node, waiting});
        if (waiting)
            covered(from, target);
        else
            acks->replicas.push_back({.node = target.node, .link = target.link});
    }
    from.writes->add(acks);
    auto op =
        std::make_unique<WriteOp>(peers_, reconciler_, write.shard, terms_.for_write(write.is_blind),
                                  changes_of(write), std::move(acks), ReplyTicket(from.replies, write.reply),
                                  WriteOp::Begun{born_ns_, pauses_, doubts_, seen_of(write), lease_mark_});
    WriteOp& alone =
        peers_.ops.add(std::move(op), std::max<int64_t>(deadline_ms - peers_.clock.now_ms(), 1));
    alone.go_on(epoch_, write.answered, sent);
    write.alone = alone.number;
    peers_.ops.step(write.alone, what);
}

bool WriteGroup::on_ack(NodeId from, const AckMessage& ack) {
    const auto target = std::ranges::find(targets_, from, &Target::node);
    const size_t first = OpTable::part(ack.op), end = first + ack.more + 1;
    if (target == targets_.end() || end > writes_.size()) return false;
    target->link = peers_.ops.answering_link();
    const bool done = ack.status == BusStatus::done, older = is_of_older_ring() || doubts_ != peers_.fencing.times_fenced();
    uint8_t looked_at = 0;  // most have been heard of by the same replicas
    bool is_met = is_met_at_once();
    const int64_t now_ns = peers_.clock.now_ns();
    if (first == 0 && target->is_awaited)
        peers_.grantor.note_lag(from, born_ns_, first_met_ns_ == 0 ? 0 : now_ns - first_met_ns_);
    if (!target->is_awaited && first_met_ns_ == 0) slow_.note_overtaken(born_ns_, now_ns);
    DueReplies due(peers_.times, true, terms_.level, now_ns - born_ns_);
    for (size_t i = first; i < end; ++i) {
        Write& write = writes_[i];
        const uint8_t bit = bit_of(*target);
        if ((write.heard & bit) != 0) continue;
        const auto tell = [&](BusOp& op) { return op.on_ack(from, {op.number, ack.status}); };
        if (write.alone != 0)
            peers_.ops.step(write.alone, tell);
        else if (!done || (!write.answered && older))
            go_alone(write, tell);
        else
            covered(clients_[write.client], *target);
        write.heard |= bit;
        --missing_;
        ++target->answers;
        if (write.alone != 0 || write.answered) continue;
        if (std::exchange(looked_at, write.heard) != write.heard) {
            is_met = is_met_by(write.heard);
            if (is_met && first_met_ns_ == 0) first_met_ns_ = now_ns;
            is_met = is_met && !waits_for_lease_holder(write.heard);
        }
        write.answered = is_met;
        if (is_met) due.add(*clients_[write.client].replies, write.reply);
    }
    if (target->answers == writes_.size()) WriteWindows::note_answer(target->share);
    due.complete();
    return missing_ == 0;
}

/// Even an answered write wants its N copies.
bool WriteGroup::on_peer_lost(NodeId peer) {
    const auto target = std::ranges::find(targets_, peer, &Target::node);
    if (target == targets_.end() || !sent_) return false;
    target->share = nullptr;
    for (Write& write : writes_) {
        if ((write.heard & bit_of(*target)) != 0) continue;
        if (write.alone == 0) go_alone(write, [peer](BusOp& op) { return op.on_peer_lost(peer); });
        write.heard |= bit_of(*target);
        --missing_;
    }
    return missing_ == 0;
}

bool WriteGroup::on_tick(int64_t now_ms) {
    if (!sent_) return false;
    const bool is_overdue = now_ms - born_ns_ / 1'000'000 >= WriteOp::kSilenceMs || is_of_older_ring();
    for (Write& write : writes_) {
        if (write.answered || write.alone != 0) continue;
        if (is_overdue || (is_met_by(write.heard) && !waits_for_lease_holder(write.heard)))
            go_alone(write, [now_ms](BusOp& op) { return op.on_tick(now_ms); });
    }
    return false;
}

bool WriteGroup::delays_handover(int64_t since_ns) const {
    return born_ns_ <= since_ns && std::ranges::any_of(writes_, [](const Write& write) {
               return !write.answered && write.alone == 0;
           });
}

bool WriteGroup::on_deadline() {
    for (Write& write : writes_) {
        if (!write.answered && write.alone == 0) go_alone(write, [](BusOp& op) { return op.on_deadline(); });
        for (const Target& target : targets_)
            if ((write.heard & bit_of(target)) == 0)
                peers_.grantor.note_miss(target.node, write.shard, born_ns_ / 1'000'000);
    }
    return true;
}

}  // namespace torc
