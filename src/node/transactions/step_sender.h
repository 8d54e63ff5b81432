// Takes the steps of transactions to their shards' coordinators, as forwarded commands. The coordinator of a
// linearizable shard is usually its leader, and otherwise passes the step on.
//
// A step shares its session only with pipelined steps of the same attempt and kind, so an unlock never queues
// behind a step that waits for it.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/forwarder.h"
#include "transaction/step_port.h"

namespace torc {

class StepSender {
  public:
    StepSender(PeerLayer& peers, Forwarder& forwarder) : peers_(peers), forwarder_(forwarder) {}

    /// With a client, changes are applied in its own sessions, where WAIT and NOLOOP find them. The port must
    /// not be used after the sender's end.
    SharedStepPort port(Consistency level, const ClientCore* client = nullptr);

    enum class Ping : uint8_t { running, ended, unanswered };
    /// Asks the executor about an attempt, or wakes its blocked command. `done` is called later.
    void ping(const AttemptId& attempt, std::function<void(Ping)> done);

    void on_timer();
    /// Nothing is sent, and no callback runs, from now on.
    void stop();

  private:
    class Port;
    class Session;

    StepPort::OnReply after_sync(ShardId shard, StepPort::OnReply on_reply);
    using OnSync = std::function<void(bool is_synced)>;  // called once, and then empty
    void ask_to_sync(NodeId replica, const std::shared_ptr<OnSync>& pending);
    void give_up_when_down(NodeId replica, const std::shared_ptr<OnSync>& pending);
    /// Without a session of the request or the caller, it takes a new one.
    void send(ForwardedRequest request, std::function<void(std::string_view)> on_reply,
              std::shared_ptr<Session> session = nullptr);

    PeerLayer& peers_;
    Forwarder& forwarder_;
    const std::shared_ptr<std::vector<uint64_t>> idle_sessions_ = std::make_shared<std::vector<uint64_t>>();
    uint64_t next_session_ = uint64_t{1} << 60;  // above all clients' ids
    std::vector<std::function<void()>> after_pause_;
    bool is_stopped_ = false;
};

}  // namespace torc
