#include "node/leaderless/quorum/read_group.h"

#include <algorithm>
#include <utility>

#include "node/leaderless/quorum/due_replies.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {

ReadGroup::ReadGroup(PeerLayer& peers, std::shared_ptr<const ShardPlan> plan, Consistency level)
    : peers_(peers),
      plan_(std::move(plan)),
      quorum_(*plan_, {.level = level, .epoch = peers.plans.ring().epoch()}),
      born_ns_(peers.clock.now_ns()) {
    const auto ask = [&](size_t place) {
        quorum_.count(place);
        targets_.push_back(plan_->replicas[place].id);
    };
    for (size_t i = 0; i < plan_->owners; ++i)
        if (holds_lease(plan_->replicas[i])) ask(i);
    for (size_t i = 0; i < plan_->owners && !quorum_.met(); ++i)
        if (!quorum_.counted(i)) ask(i);
}

bool ReadGroup::holds_lease(const Replica& replica) const {
    return !replica.self && peers_.grantor.must_wait_for(replica.id, born_ns_ / 1'000'000);
}

bool ReadGroup::is_of_older_ring() const {
    return quorum_.is_outdated(peers_.plans.newest_epoch());
}

bool ReadGroup::suits(const ShardPlan& plan, Args args) {
    size_t bytes = 0;
    for (const std::string_view word : args) bytes += word.size();
    return plan.all_near && bytes <= kMostBytes;
}

bool ReadGroup::can_ask() const {
    return quorum_.suffices() && targets_.size() <= kMostTargets &&
           std::ranges::all_of(targets_,
                               [this](NodeId node) { return peers_.links.dialled(node) != nullptr; });
}

/// All owners being near and well, how many must have answered depends on the level and their number alone.
bool ReadGroup::takes(const ShardPlan& plan, Consistency level) const {
    size_t asked = 0;
    for (const Replica& replica : plan.replicas) {
        if (bit_of(replica.id) != 0)
            ++asked;
        else if (holds_lease(replica))
            return false;
    }
    return reads_.size() < OpTable::kParts && level == quorum_.level() && plan.owners == plan_->owners &&
           asked == targets_.size();
}

void ReadGroup::add(ClientCore& client, ShardId shard, Args args, std::string_view key, uint64_t digest,
                    uint64_t reply, std::optional<uint64_t> other_writes) {
    if (clients_.empty() || clients_.back() != client.replies) clients_.push_back(client.replies);
    // All reads share the deadline, so a forwarded one that is late must not cut it further.
    if (client.cluster.request.deadline_ms != 0)
        deadline_ms = born_ns_ / 1'000'000 + peers_.clock.request_timeout_ms() * 3 / 4;
    peers_.hedging.begun();
    Read read;
    read.reply = reply;
    read.digest = digest;
    read.merges = peers_.cluster.cells[shard].merges.load(std::memory_order_relaxed);
    read.command = static_cast<uint32_t>(commands_.bytes().size());
    read.shard = shard;
    read.client = static_cast<uint8_t>(clients_.size() - 1);
    read.resp3 = client.reply.protocol() == 3;
    read.other_writes = other_writes;
    ReadUnderWay::begin(&client, read.shard_to_guard());
    commands_.add(args);
    append_message(messages_, ReadMessage{number + reads_.size(), false, {key}, digest});
    read.key = static_cast<uint32_t>(messages_.size() - sizeof digest - key.size());
    read.key_size = static_cast<uint32_t>(key.size());
    reads_.push_back(read);
    missing_ += static_cast<uint32_t>(targets_.size());
}

bool ReadGroup::send() {
    sent_ = true;
    boost::container::small_vector<NodeId, 2> lost;
    for (const NodeId node : targets_)
        if (!peers_.links.send_messages(node, messages_)) lost.push_back(node);
    bool over = false;
    for (const NodeId node : lost) over = on_peer_lost(node);
    return over;
}

uint8_t ReadGroup::bit_of(NodeId node) const {
    const auto target = std::ranges::find(targets_, node);
    return target == targets_.end() ? 0 : static_cast<uint8_t>(1u << (target - targets_.begin()));
}

template <class What>
void ReadGroup::go_alone(Read& read, What what) {
    boost::container::small_vector<DigestOp::Sent, 2> sent;
    for (const NodeId node : targets_) sent.push_back({node, (read.heard & bit_of(node)) == 0});
    DigestOp::Read own;
    own.shard = read.shard;
    own.level = quorum_.level();
    own.resp3 = read.resp3;
    own.other_writes = read.other_writes;
    own.keys.push_back(messages_.substr(read.key, read.key_size));
    own.digest = read.digest;
    own.merges = read.merges;
    size_t at = read.command;
    own.command.add(commands_.take(at));
    own.begun_ns = born_ns_;
    const std::shared_ptr<ReplyQueue>& replies = clients_[read.client];
    auto op = std::make_unique<DigestOp>(peers_, std::move(own), replies, read.reply);
    ReadUnderWay::end(replies->client(), read.shard_to_guard());  // the operation has its own
    DigestOp& alone =
        peers_.ops.add(std::move(op), std::max<int64_t>(deadline_ms - peers_.clock.now_ms(), 1));
    alone.go_on(sent);
    read.alone = alone.number;
    peers_.ops.step(read.alone, what);
}

bool ReadGroup::on_ack(NodeId from, const AckMessage& ack) {
    const uint8_t bit = bit_of(from);
    const size_t first = OpTable::part(ack.op), end = first + ack.more + 1;
    if (bit == 0 || ack.status != BusStatus::done || end > reads_.size()) return false;
    DueReplies due(peers_.times, false, quorum_.level(), peers_.clock.now_ns() - born_ns_);
    const bool must_recount = is_of_older_ring();
    uint32_t answered = 0;
    for (size_t i = first; i < end; ++i) {
        Read& read = reads_[i];
        if ((read.heard & bit) != 0) continue;
        if (must_recount && read.alone == 0) go_alone(read, [](BusOp&) { return false; });
        read.heard |= bit;
        --missing_;
        if (read.alone != 0) {
            peers_.ops.step(read.alone, [from](BusOp& op) { return op.on_ack(from, {op.number}); });
            continue;
        }
        ++answered;
        if (read.heard != all()) continue;
        ReplyQueue& replies = *clients_[read.client];
        ReadUnderWay::end(replies.client(), read.shard_to_guard());
        due.add(replies, read.reply);
    }
    due.complete();
    peers_.hedging.answered(peers_.clock.now_ns() - born_ns_, answered);
    return missing_ == 0;
}

bool ReadGroup::on_read_reply(NodeId from, const ReadReply& reply) {
    const uint8_t bit = bit_of(from);
    const size_t place = OpTable::part(reply.op);
    if (bit == 0 || place >= reads_.size() || (reads_[place].heard & bit) != 0) return false;
    Read& read = reads_[place];
    if (reply.status == BusStatus::done && reply.digest == read.digest) return on_ack(from, {reply.op});
    const auto tell = [from, &reply](BusOp& op) { return op.on_read_reply(from, reply); };
    if (read.alone != 0)
        peers_.ops.step(read.alone, tell);
    else
        go_alone(read, tell);
    read.heard |= bit;
    return --missing_ == 0;
}

bool ReadGroup::on_peer_lost(NodeId peer) {
    const uint8_t bit = bit_of(peer);
    if (bit == 0 || !sent_) return false;
    for (Read& read : reads_) {
        if ((read.heard & bit) != 0) continue;
        if (read.alone == 0) go_alone(read, [peer](BusOp& op) { return op.on_peer_lost(peer); });
        read.heard |= bit;
        --missing_;
    }
    return missing_ == 0;
}

/// Those that wait for a suspect ask another one; of those that are only slow as many as may be hedged.
bool ReadGroup::on_tick(int64_t now_ms) {
    if (!sent_) return false;
    const Hedging& hedging = peers_.hedging;
    const bool slow = now_ms - born_ns_ / 1'000'000 >= hedging.after_ms();
    // A replica that was asked only for its lease isn't needed once that has ended.
    const bool outlasts_leases = now_ms - born_ns_ / 1'000'000 >= ReadLeases::kRenewMs;
    uint8_t suspects = 0;
    for (const NodeId node : targets_)
        if (!answers(peers_, node) || (outlasts_leases && targets_.size() > 1)) suspects |= bit_of(node);
    for (Read& read : reads_) {
        const bool waits_in_vain = (suspects & ~read.heard) != 0;
        if (read.alone == 0 && read.heard != all() && (waits_in_vain || is_of_older_ring() || (slow && hedging.may())))
            go_alone(read, [now_ms](BusOp& op) { return op.on_tick(now_ms); });
    }
    return false;
}

bool ReadGroup::on_deadline() {
    for (Read& read : reads_)
        if (read.alone == 0 && read.heard != all())
            go_alone(read, [](BusOp& op) { return op.on_deadline(); });
    return true;
}

}  // namespace torc
