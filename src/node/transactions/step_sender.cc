#include "node/transactions/step_sender.h"

#include "base/cluster_errors.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/step_commands.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

/// The timeout of the WAIT between two parts, and the timeouts in a row after which the executor sends none.
constexpr int64_t kReplicaWaitMs = 500;
constexpr unsigned kMaxWaitsInVain = 16;

/// For an internal command, which no statistics count, so it needs no trace.
ForwardedRequest request_of(const std::vector<std::string_view>& words) {
    ForwardedRequest request;
    request.commands.add(words);
    request.trace = {};
    return request;
}

/// Many attempts may carry large values at once. The protocol allows for a step that others overtake.
bool must_wait_for_link(PeerLayer& peers, const ForwardedRequest& request) {
    // Clients' commands wait at less, so they can't keep a step out while its keys are locked.
    constexpr size_t kMaxBacklogBytes = size_t{28} << 20;
    if (request.commands.bytes().size() < kLargeMessageBytes || request.node != 0) return false;
    const PeerLink* const link = peers.links.dialled(remote_coordinator_of(peers.plans.plan(request.shard)));
    return link != nullptr && link->socket->backlog_bytes() >= kMaxBacklogBytes;
}

StepReply step_reply_of(std::string_view reply) {
    if (const auto bytes = raw_reply(reply))
        return decode_step_reply(*bytes).value_or(
            StepReply{StepStatus::in_doubt, "ERR malformed reply from a node"});
    const std::string_view error = reply.empty() ? reply : reply.substr(1, reply.find('\r') - 1);
    if (error == kStepConflict) return {StepStatus::conflict};
    // A step that meets a damaged page, and can't be taken back, has made its earlier changes.
    const bool may_have_run = has_error_code(error, kInDoubt) || error.starts_with("CORRUPT");
    return {may_have_run ? StepStatus::in_doubt : StepStatus::failed, std::string(error)};
}

}  // namespace

/// The number of a session, which is used again once its last request has ended.
class StepSender::Session {
  public:
    explicit Session(StepSender& sender) : idle_(sender.idle_sessions_) {
        if (idle_->empty()) idle_->push_back(sender.next_session_++);
        id = idle_->back();
        idle_->pop_back();
    }
    ~Session() {
        if (!may_be_busy) idle_->push_back(id);
    }
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;

    uint64_t id = 0;
    bool may_be_busy = false;  // with a request that has failed

  private:
    const std::shared_ptr<std::vector<uint64_t>> idle_;
};

class StepSender::Port final : public StepPort, public std::enable_shared_from_this<Port> {
  public:
    Port(StepSender& sender, Consistency level, const ClientCore* client)
        : sender_(sender), level_(level), client_(client != nullptr ? client->replies : nullptr) {}

    void send(const ShardStep& step, OnReply on_reply) override {
        const CommandSpec& command = command_of_step(step.kind);
        const std::string bytes = encode_step(step);
        const std::string table =
            lock_table_name(step.shard, step.is_linearizable, sender_.peers_.cluster.datacenter);
        std::vector<std::string_view> words = {command.name, bytes, table};
        for (const StepKey& key : step.keys) words.emplace_back(key.name);

        ForwardedRequest request = request_of(words);
        request.shard = step.shard;
        request.write = (command.flags & kWrite) != 0;
        request.gives_up_on_suspect = step.is_linearizable || step.kind != StepKind::apply;
        request.read_level = request.write_level = static_cast<uint8_t>(level_);
        request.is_on_path = is_pipelined(step);  // so that this node uses the session too
        const NodeId target = remote_target_of(step);
        if (step.is_linearizable && target == 0) request.node = sender_.peers_.cluster.self;
        if (step.kind == StepKind::apply && !step.keys.empty()) {
            use_clients_session(request, target);
            if (!step.is_linearizable && request.session != 0)
                on_reply = paced(request, target, std::move(on_reply));
            if (step.moves_keys && step.shard != step.primary)
                on_reply = sender_.after_sync(step.shard, std::move(on_reply));
        }
        auto session = request.session == 0 && is_pipelined(step) ? shared_session(step) : nullptr;
        sender_.send(
            std::move(request),
            [self = shared_from_this(), on_reply = std::move(on_reply)](std::string_view raw) {
                StepReply reply = step_reply_of(raw);
                if (reply.status == StepStatus::in_doubt)
                    self->client_ = nullptr;  // its session may be stuck
                on_reply(std::move(reply));
            },
            std::move(session));
    }
    void after_pause(std::function<void()> task) override {
        if (!sender_.is_stopped_) sender_.after_pause_.push_back(std::move(task));
    }
    int64_t now_ms() const override { return sender_.peers_.clock.now_ms(); }

  private:
    /// Returns 0 for this node. It can pass a linearizable step to the group's leader itself, which needn't
    /// wait until gossip suspects a dead coordinator.
    NodeId remote_target_of(const ShardStep& step) const {
        PeerLayer& peers = sender_.peers_;
        const NodeId coordinator = remote_coordinator_of(peers.plans.plan(step.shard));
        return step.is_linearizable && peers.links.dialled(coordinator) == nullptr ? 0 : coordinator;
    }

    /// After each part of a large value, waits a moment for the replicas beyond the quorum. One that fell far
    /// behind would hold the whole difference in memory while it is repaired.
    OnReply paced(const ForwardedRequest& apply, NodeId target, OnReply on_reply) {
        return [self = shared_from_this(), shard = apply.shard, session = apply.session,
                writes = apply.writes, target, on_reply = std::move(on_reply)](const StepReply& reply) {
            if (reply.cursor == 0 || self->waits_in_vain_ >= kMaxWaitsInVain) return on_reply(reply);
            ForwardedRequest wait;
            wait.node = target != 0 ? target : self->sender_.peers_.cluster.self;
            wait.session = session;
            wait.writes = writes;
            self->wait_for_replicas(std::move(wait), shard, [on_reply, reply] { on_reply(reply); });
        };
    }

    void wait_for_replicas(ForwardedRequest wait, ShardId shard, std::function<void()> then) {
        PeerLayer& peers = sender_.peers_;
        const auto is_awaited = [&](const Replica& replica) {
            return replica.alive && replica.id != wait.node;
        };
        const std::string count =
            std::to_string(std::ranges::count_if(peers.plans.plan(shard).replicas, is_awaited));
        const std::string timeout = std::to_string(kReplicaWaitMs);
        wait.commands.add({"wait", count, timeout});
        wait.deadline_ms = now_ms() + kReplicaWaitMs + peers.clock.request_timeout_ms();
        sender_.send(std::move(wait), [self = shared_from_this(), began_ms = now_ms(),
                                       then = std::move(then)](std::string_view) {
            self->waits_in_vain_ = self->now_ms() - began_ms >= kReplicaWaitMs ? self->waits_in_vain_ + 1 : 0;
            then();
        });
    }

    std::shared_ptr<Session> shared_session(const ShardStep& step) {
        std::shared_ptr<Session> session = last_session_.lock();
        const std::pair use(step.attempt, step.kind);
        if (std::exchange(last_use_, use) != use || session == nullptr || session->may_be_busy)
            last_session_ = session = std::make_shared<Session>(sender_);
        return session;
    }

    void use_clients_session(ForwardedRequest& request, NodeId target) const {
        ClientCore* const client = client_ != nullptr ? client_->client() : nullptr;
        if (client == nullptr) return;
        request.session = client->state->id;
        ClusterClient& state = client->cluster;
        if (target == 0) {
            if (state.writes == nullptr) state.writes = std::make_shared<WriteAcks>();
            request.writes = state.writes;
            return;
        }
        for (std::vector<NodeId>* const nodes : {&state.wrote_at, &state.sessions_at})
            if (std::ranges::count(*nodes, target) == 0) nodes->push_back(target);
    }

    StepSender& sender_;
    const Consistency level_;
    std::shared_ptr<ReplyQueue> client_;
    std::weak_ptr<Session> last_session_;
    std::pair<AttemptId, StepKind> last_use_;  // of that
    unsigned waits_in_vain_ = 0;               // in a row
};

SharedStepPort StepSender::port(Consistency level, const ClientCore* client) {
    return std::make_shared<Port>(*this, level, client);
}

void StepSender::send(ForwardedRequest request, std::function<void(std::string_view)> on_reply,
                      std::shared_ptr<Session> session) {
    if (is_stopped_) return;
    if (__builtin_expect(must_wait_for_link(peers_, request), 0)) {
        after_pause_.emplace_back([this, waiting = std::make_shared<ForwardedRequest>(std::move(request)),
                                   on_reply = std::move(on_reply), session = std::move(session)] {
            send(std::move(*waiting), on_reply, session);
        });
        return;
    }
    if (request.session == 0) {
        if (session == nullptr) session = std::make_shared<Session>(*this);
        request.session = session->id;
    }
    request.resendable = !request.write;
    request.done = [this, session = std::move(session),
                    on_reply = std::move(on_reply)](std::string_view reply) mutable {
        if (const auto ended = std::exchange(session, nullptr))
            ended->may_be_busy |= !reply.starts_with('+') && reply.find(kStepConflict) != 1;
        if (!is_stopped_) on_reply(reply);
    };
    forwarder_.send(std::move(request));
}

/// A moved key may have been on disk for long. A power loss must not keep its deletion and lose its new copy.
StepPort::OnReply StepSender::after_sync(ShardId shard, StepPort::OnReply on_reply) {
    return [this, shard, on_reply = std::move(on_reply)](const StepReply& reply) {
        // Any replica that is up may be one of those that have acknowledged the write.
        const ShardPlan& plan = peers_.plans.plan(shard);
        std::vector<NodeId> replicas;
        for (const Replica& replica : plan.replicas)
            if (replica.usable) replicas.push_back(replica.id);
        if (reply.is_failure() || replicas.empty()) return on_reply(reply);
        struct Tally {
            size_t awaited, synced;
        };
        const auto on_answer = [tally = std::make_shared<Tally>(replicas.size(), 0), owners = plan.owners,
                                on_reply, reply](bool is_synced) {
            tally->synced += is_synced ? 1 : 0;
            if (--tally->awaited == 0)
                on_reply(2 * tally->synced > owners ? reply : StepReply{StepStatus::in_doubt});
        };
        for (const NodeId replica : replicas) ask_to_sync(replica, std::make_shared<OnSync>(on_answer));
    };
}

void StepSender::ask_to_sync(NodeId replica, const std::shared_ptr<OnSync>& pending) {
    ForwardedRequest request = request_of({kSyncLogCommand.name});
    request.node = replica;
    request.deadline_ms = peers_.clock.now_ms() + kMaxLogSyncMs;
    send(std::move(request), [pending](std::string_view answer) {
        if (*pending) std::exchange(*pending, nullptr)(answer.starts_with('+'));
    });
    if (replica != peers_.cluster.self) give_up_when_down(replica, pending);
}

/// The long timeout of a sync is meant for slow disks. Commands on the moved keys are blocked until it ends.
void StepSender::give_up_when_down(NodeId replica, const std::shared_ptr<OnSync>& pending) {
    if (!*pending || is_stopped_) return;
    const Peer* const peer = peers_.plans.topology().peer(replica);
    if (peer == nullptr || !peer->usable()) return std::exchange(*pending, nullptr)(false);
    after_pause_.emplace_back([this, replica, pending] { give_up_when_down(replica, pending); });
}

void StepSender::ping(const AttemptId& attempt, std::function<void(Ping)> done) {
    constexpr int64_t kPingTimeoutMs = 500;
    const Peer* const peer = peers_.plans.topology().peer(attempt.node);
    if (attempt.node != peers_.cluster.self &&
        (peer == nullptr || !peer->usable() || peers_.links.dialled(attempt.node) == nullptr))
        return after_pause_.push_back([done = std::move(done)] { done(Ping::unanswered); });
    ForwardedRequest request = request_of({kPingAttemptCommand.name, std::to_string(attempt.number)});
    request.node = attempt.node;
    request.deadline_ms = peers_.clock.now_ms() + kPingTimeoutMs;
    send(std::move(request), [done = std::move(done)](std::string_view reply) {
        // The slow script that makes the node busy may be the attempt itself.
        done(reply == "+1" || reply.starts_with("-BUSY") ? Ping::running
             : reply == "+0"                             ? Ping::ended
                                                         : Ping::unanswered);
    });
}

void StepSender::on_timer() {
    for (const auto& task : std::exchange(after_pause_, {})) task();
}

void StepSender::stop() {
    is_stopped_ = true;
    after_pause_.clear();
}

}  // namespace torc
