#include "node/peers/message_relay.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/memory/allocation.h"
#include "node/local/core/node_core.h"
#include "node/peers/kept_message_bytes.h"

namespace torc {
namespace {

constexpr size_t kMessageBytesPerAck = size_t{1} << 20;

/// Counts its memory for as long as any backlog has it.
class CountedMessage : public KeptMessage {
  public:
    explicit CountedMessage(KeptMessage message) : KeptMessage(std::move(message)) {
        kept_message_bytes += memory();
    }
    ~CountedMessage() { kept_message_bytes -= memory(); }
    CountedMessage(const CountedMessage&) = delete;
    CountedMessage& operator=(const CountedMessage&) = delete;

  private:
    /// With the shared pointer's counts, and its place in one backlog.
    uint64_t memory() const {
        return 4 * sizeof(void*) + bytes() - text.size() + allocation_size(text.size());
    }
};

bool gets_messages(const Peer* peer) {
    return peer != nullptr && peer->liveness != Liveness::left;
}

/// An older peer doesn't mark its events, so their channels have to tell.
bool is_keyspace_event(const PeerLink& link, const PublishMessage& message) {
    if (link.version() >= bus_since::kMarkedEvents || message.to_shard_channel) return message.is_event;
    return message.channel.starts_with("__key") || message.channel.starts_with("__subkey");
}

void append_without_numbers(PeerLinks& links, PeerLink& link, const MessageBatch& batch) {
    if (link.version() < bus_since::kPublish) return;
    for (MessageBatch::Entry entry : batch.entries) {
        entry.message.is_event &= link.version() >= bus_since::kMarkedEvents;
        append_message(links.frame_of(link), entry.message);
    }
}

}  // namespace

class MessageRelay::AckRequest final : public BusOp {
  public:
    AckRequest(MessageRelay& relay, NodeId peer, MessageBacklog::Position position)
        : relay_(relay), peer_(peer), position_(position) {}

    bool on_ack(NodeId /*from*/, const AckMessage& /*ack*/) override {
        if (Receiver* const to = receiver()) to->backlog.acknowledge(position_);
        relay_.has_work_ = true;
        return true;
    }
    bool on_peer_lost(NodeId peer) override {
        relay_.has_work_ = true;
        return peer == peer_;
    }
    /// A late answer would find no operation, so the request is repeated.
    bool on_deadline() override {
        if (Receiver* const to = receiver()) to->asked = to->backlog.acknowledged();
        return true;
    }
    bool may_hold_cells() const override { return false; }

  private:
    Receiver* receiver() const {
        const auto found = relay_.receivers_.find(peer_);
        return found == relay_.receivers_.end() ? nullptr : &found->second;
    }

    MessageRelay& relay_;
    const NodeId peer_;
    const MessageBacklog::Position position_;
};

std::shared_ptr<const KeptMessage> MessageRelay::keep(const PublishMessage& message, bool is_lost) {
    has_work_ = true;
    last_number_ = std::max(last_number_ + 1, clock_.now_ns());
    return std::make_shared<CountedMessage>(KeptMessage{last_number_, message.to_shard_channel,
                                                        message.is_event, std::string(message.channel),
                                                        std::string(message.text), is_lost});
}

void MessageRelay::push_to_all(const std::shared_ptr<const KeptMessage>& message) {
    for (const Peer& peer : plans_.topology().peers)
        if (gets_messages(&peer)) receivers_[peer.id].backlog.push(message);
}

void MessageRelay::send_to_all(const PublishMessage& message) {
    push_to_all(keep(message));
}

void MessageRelay::report_loss(const MessageBatch::Channel& channel) {
    push_to_all(keep({channel.is_shard_channel, channel.name, {}}, true));
    node_.peer_messages.disconnect_subscribers(node_.cluster->self, {.channels = {channel}});
}

void MessageRelay::send(const PublishMessage& message, std::span<const NodeId> peers) {
    if (peers.empty()) return;
    const auto kept = keep(message);
    for (const NodeId peer : peers) receivers_[peer].backlog.push(kept);
}

void MessageRelay::when_delivered(int64_t timeout_ms, std::function<void()> done) {
    waits_.push_back({last_number_, clock_.now_ms() + timeout_ms, std::move(done)});
    has_work_ = true;
}

void MessageRelay::on_timer() {
    std::erase_if(receivers_,
                  [this](const auto& entry) { return !gets_messages(plans_.topology().peer(entry.first)); });
    has_work_ = has_ticked_ = !receivers_.empty() || !waits_.empty();
}

void MessageRelay::do_work() {
    has_work_ = false;
    const bool asks_all = std::exchange(has_ticked_, false) || !waits_.empty();
    for (auto& [peer, to] : receivers_) {
        if (to.backlog.empty()) continue;
        PeerLink* const link = links_.dialled(peer);
        if (link != nullptr) {
            send_backlog(*link, to);
            if (asks_all) ask_for_ack(*link, to);
        }
        trim(to, link != nullptr);
    }
    end_waits();
}

void MessageRelay::send_backlog(PeerLink& link, Receiver& to) {
    const bool has_numbers = link.version() >= bus_since::kMessageAcks;
    if (std::exchange(to.link, link.number) != link.number) {
        if (!has_numbers) to.backlog.acknowledge(to.backlog.sent());
        to.backlog.rewind();
        to.asked = to.backlog.acknowledged();
    }
    while (to.backlog.may_send()) {
        MessageBatch batch{node_.cluster->actor, clock_.now_ns()};
        to.backlog.take(batch);
        if (has_numbers)
            append_message(links_.frame_of(link), batch);
        else
            append_without_numbers(links_, link, batch);
        if (to.backlog.sent().bytes - to.asked.bytes >= kMessageBytesPerAck) ask_for_ack(link, to);
    }
}

void MessageRelay::ask_for_ack(PeerLink& link, Receiver& to) {
    constexpr int64_t kAckTimeoutMs = 10'000;
    if (to.asked.bytes == to.backlog.sent().bytes) return;
    to.asked = to.backlog.sent();
    if (link.version() < bus_since::kSubscribers) return to.backlog.acknowledge(to.asked);
    const BusOp& request = ops_.add(std::make_unique<AckRequest>(*this, link.peer, to.asked), kAckTimeoutMs);
    append_message(links_.frame_of(link), FlushMessage{request.number, false});
}

void MessageRelay::trim(Receiver& to, bool has_link) const {
    const auto output_limit = static_cast<size_t>(node_.config.live.output_pubsub.hard_bytes.load());
    // An absent peer that is going to disconnect all its subscribers needs no messages.
    const bool is_in_vain = !has_link && to.backlog.has_unnamed_gap();
    to.backlog.trim(clock_.now_ns() - kMaxKeptMs * 1'000'000,
                    is_in_vain ? 0 : std::max(kMaxKeptBytes, 2 * output_limit));
}

bool MessageRelay::is_awaited(NodeId peer, const Receiver& to, int64_t number) const {
    if (!to.backlog.awaits_up_to(number) || to.backlog.awaits_up_to(to.late_for)) return false;
    const Peer* const known = plans_.topology().peer(peer);
    return known != nullptr && known->liveness == Liveness::alive && links_.dialled(peer) != nullptr;
}

void MessageRelay::end_waits() {
    while (!waits_.empty()) {
        const Wait& first = waits_.front();
        for (auto& [peer, to] : receivers_) {
            if (!is_awaited(peer, to, first.number)) continue;
            if (clock_.now_ms() < first.deadline_ms) return;
            to.late_for = first.number;
        }
        const std::function<void()> done = std::move(waits_.front().done);
        waits_.pop_front();
        done();
    }
}

bool MessageRelay::on_message(const PeerLink& link, std::string_view body) {
    if (is_message_batch(body)) {
        const auto batch = decode_message_batch(body);
        if (batch) node_.peer_messages.deliver(link.peer, *batch, clock_.now_ns());
        return batch.has_value();
    }
    auto message = decode_publish(body);
    if (!message) return false;
    message->is_event = is_keyspace_event(link, *message);
    node_.peer_messages.deliver(link.peer, *message);
    return true;
}

}  // namespace torc
