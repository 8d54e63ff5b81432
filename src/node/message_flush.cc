#include "node/message_flush.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include "node/coordinator.h"
#include "node/local/dispatch/command_keys.h"

namespace torc {
namespace {

class MessageFlushOp final : public BusOp {
  public:
    MessageFlushOp(PeerLayer& peers, std::function<void()> done) : peers_(peers), done_(std::move(done)) {}

    /// Returns true if there is nobody to wait for.
    bool start(const std::vector<NodeId>& nodes) {
        for (const NodeId node : nodes)
            if (is_alive(node) && peers_.links.version_of(node) >= bus_since::kSubscribers &&
                peers_.links.send(node, FlushMessage{number, true}))
                awaited_.push_back(node);
        return awaited_.empty() && on_deadline();
    }
    bool on_ack(NodeId from, const AckMessage& /*ack*/) override { return on_peer_lost(from); }
    bool on_peer_lost(NodeId peer) override {
        std::erase(awaited_, peer);
        return awaited_.empty() && on_deadline();
    }
    /// The deadline isn't extended for a busy peer.
    bool on_tick(int64_t now_ms) override {
        std::erase_if(awaited_, [this](NodeId node) { return !is_alive(node); });
        return (awaited_.empty() || now_ms >= deadline_ms) && on_deadline();
    }
    bool on_deadline() override {
        done_();
        return true;
    }
    bool may_hold_cells() const override { return false; }

  private:
    bool is_alive(NodeId node) const {
        const Peer* const peer = peers_.plans.topology().peer(node);
        return peer != nullptr && peer->liveness == Liveness::alive;
    }

    PeerLayer& peers_;
    const std::function<void()> done_;
    std::vector<NodeId> awaited_;
};

Publisher publisher_of(const RouteInput& in) {
    const auto has = [&](auto predicate) { return holds_for_any(in.client, in.spec(), predicate); };
    if (has(runs_lua)) return Publisher::coordinator;
    if (!has([](const CommandSpec& spec) { return (spec.flags & kPubsub) != 0; })) return Publisher::none;
    const auto uses_key = [](const CommandSpec& spec) {
        return !spec.keys.empty() && (spec.flags & kPubsub) == 0;
    };
    return has(uses_key) ? Publisher::coordinator : Publisher::own_node;
}

}  // namespace

bool MessageFlush::try_hold(const RouteInput& in) {
    const RingTable& ring = peers_.plans.ring();
    if (!in.is_from_client() || in.client.state->source_epoch != 0 || !ring.traits().has_one_coordinator)
        return false;
    const Publisher next = publisher_of(in);
    Publisher& last = in.client.cluster.last_publisher;
    if (last == Publisher::none) last = next;
    if (next == Publisher::none || next == last) return false;
    // A leader publishes a script's messages only after their commit.
    if (!ring.has_levels() && coordinator_of(peers_.plans.plan(0)) == peers_.cluster.self) return false;
    in.client.pause = Pause::replies;
    ReplyQueue& replies = *in.client.replies;
    if (!replies.empty()) return true;

    const uint64_t slot = replies.next_number();
    replies.hold(slot);
    replies.push_ready({}, 0, 0, 0);
    const Done resume = [ticket = ReplyTicket(in.client.replies, slot)] { ticket.release(); };
    std::vector<NodeId> publishers = {peers_.cluster.self};
    if (std::exchange(last, next) == Publisher::coordinator)
        publishers.insert(publishers.end(), ring.owners(0).begin(), ring.owners(0).end());
    flush(publishers, resume);
    return true;
}

void MessageFlush::flush(const std::vector<NodeId>& publishers, Done done) {
    if (!std::ranges::contains(publishers, peers_.cluster.self)) return ask(publishers, std::move(done));
    ask(publishers, [this, done = std::move(done)] { flush_own(done); });
}

void MessageFlush::on_message(PeerLink& link, const FlushMessage& message) {
    const Done acknowledge = [this, number = link.number, op = message.op] {
        if (std::string* const frame = peers_.links.frame_of(number))
            append_message(*frame, AckMessage{op, BusStatus::done, {}});
    };
    message.onward ? flush_own(acknowledge) : acknowledge();
}

void MessageFlush::flush_own(Done done) {
    flushing_.emplace(++last_flush_, std::move(done));
    const Done finish = [&node = worker_.node, asker = &worker_, number = last_flush_] {
        const std::lock_guard guard(node.workers_mutex);
        if (std::ranges::count(node.workers, asker) == 0) return;
        asker->host.post([asker, number] {
            if (asker->coordinator != nullptr)
                coordinator_of(*asker).messages().flushing_.extract(number).mapped()();
        });
    };
    worker_.node.post_to_first_worker(
        [finish](WorkerCore& first) { coordinator_of(first).messages().requests_.push_back(finish); });
}

void MessageFlush::serve_requests() {
    peers_.messages.when_delivered(confirm_timeout_ms(peers_.clock),
                                   [requests = std::exchange(requests_, {})] {
                                       for (const Done& done : requests) done();
                                   });
}

void MessageFlush::ask(const std::vector<NodeId>& nodes, Done done) {
    auto& op = peers_.ops.add(std::make_unique<MessageFlushOp>(peers_, std::move(done)),
                              confirm_timeout_ms(peers_.clock));
    if (op.start(nodes)) peers_.ops.remove(op.number);
}

}  // namespace torc
