#include "node/routing/flush_part.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "bus/bus_op.h"

namespace torc {
namespace {

/// Gives the reply at its deadline, which is extended whenever that of any forwarded command is.
class HeldReply final : public BusOp {
  public:
    HeldReply(BusExecutor::Sink done, std::string_view reply, NodeId self)
        : done_(std::move(done)), reply_(reply), self_(self) {}

    bool on_deadline() override {
        done_(reply_);
        return true;
    }
    bool may_hold_cells() const override { return false; }
    NodeId forwarded_to() const override { return self_; }

  private:
    BusExecutor::Sink done_;
    const std::string reply_;
    const NodeId self_;
};

class FlushPart : public std::enable_shared_from_this<FlushPart> {
  public:
    FlushPart(PeerLayer& peers, Forwarder& forwarder, ForwardedRequest&& part)
        : peers_(peers), forwarder_(forwarder), part_(std::move(part)), deadline_ms_(timeout_from_now()) {}

    void send_attempt() {
        ForwardedRequest attempt;
        attempt.copy_client_fields(part_);
        attempt.commands = part_.commands;
        attempt.shard = part_.shard;
        attempt.write = attempt.gives_up_on_suspect = true;
        attempt.done = [self = shared_from_this()](std::string_view reply) { self->on_reply(reply); };
        forwarder_.send(std::move(attempt));
    }

  private:
    int64_t timeout_from_now() const { return peers_.clock.now_ms() + peers_.clock.request_timeout_ms(); }

    void on_reply(std::string_view reply) {
        const int64_t now_ms = peers_.clock.now_ms();
        if (reply.starts_with("-INDOUBT") && now_ms < deadline_ms_) {
            held_until_ms_ = timeout_from_now();
            return send_attempt();
        }
        if (!held_until_ms_) return part_.done(reply);
        if (reply.starts_with('-'))
            return part_.done(
                "-INDOUBT write may have been applied (an earlier attempt was never answered)\r\n");
        peers_.ops.add(std::make_unique<HeldReply>(std::move(part_.done), reply, peers_.cluster.self),
                       *held_until_ms_ - now_ms);
    }

    PeerLayer& peers_;
    Forwarder& forwarder_;
    ForwardedRequest part_;
    const int64_t deadline_ms_;
    std::optional<int64_t> held_until_ms_;  // set by an attempt in doubt
};

}  // namespace

void send_flush_part(PeerLayer& peers, Forwarder& forwarder, ForwardedRequest&& part) {
    std::make_shared<FlushPart>(peers, forwarder, std::move(part))->send_attempt();
}

}  // namespace torc
