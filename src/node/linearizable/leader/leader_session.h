// The leader's side of one attempt of a stream (node/linearizable/origin/command_stream.h). The session runs
// the commands in order, all in the term that the attempt names, and answers those that ran before from their
// receipts.
//
// A blocked command takes no elements here. When there may be some, or its time is up, the origin is called
// and sends the command again if its client still waits. So every reply, a timeout's too, comes from a
// command that has just run, and no element is popped for a client that has left.
//
// Thread rule: the worker's thread. A session must not be destroyed from within its executor's command.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/entries/position_records.h"
#include "node/linearizable/leader/leader_directory.h"
#include "node/linearizable/leader/linearizable_client.h"
#include "node/linearizable/leader/receipts.h"
#include "node/linearizable/leader/session_replies.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/gates.h"
#include "node/peers/bus_executor.h"
#include "node/routing/route_input.h"

namespace torc {

/// The executors on which a leader runs the commands of other connections. A session borrows one, and keeps
/// it only while its command has to wait or keys are watched. So one executor serves nearly all commands.
class ExecutorPool {
  public:
    explicit ExecutorPool(MakeExecutor make_executor) : make_executor_(std::move(make_executor)) {}

    std::unique_ptr<BusExecutor> take(LeaderSession& session) {
        if (idle_.empty()) idle_.push_back(make_executor_());
        std::unique_ptr<BusExecutor> executor = std::move(idle_.back());
        idle_.pop_back();
        linearizable_state(executor->client()).session = &session;
        return executor;
    }
    /// The executor must be idle, and keep nothing of its last connection.
    void give_back(std::unique_ptr<BusExecutor> executor) {
        executor->client().cluster.linearizable->session = nullptr;
        if (idle_.size() < kMaxIdle) idle_.push_back(std::move(executor));
    }
    void clear() { idle_.clear(); }

  private:
    static constexpr size_t kMaxIdle = 64;

    const MakeExecutor make_executor_;
    std::vector<std::unique_ptr<BusExecutor>> idle_;
};

class LeaderSession {
  public:
    /// The objects that all sessions of a worker share.
    struct Shared {
        WorkerCore& worker;
        PeerLayer& peers;
        LeaderDirectory& leaders;
        LeaderLinks& links;
        ExecutorPool executors;
        ReceiptIndex receipts;
        std::vector<LeaderSession*> active = {};  // sessions that need advance() in each loop iteration
        bool needs_poll = false;                  // one of them has work that no group's progress announces
        CommandBody body = {};                    // scratch
    };

    LeaderSession(Shared& shared, LinkNumber link, uint64_t attempt, const AttemptBegin& begin);
    ~LeaderSession();

    LinkNumber link() const { return link_; }
    uint64_t attempt() const { return attempt_; }

    /// Takes a request other than `begin` and `cancel`, which was decoded from `message`. Returns false if it
    /// is malformed.
    bool take(const LeaderRequest& request, std::string_view message);

    enum class State : uint8_t { idle, active, over };
    /// Sends the replies that may leave, and runs the commands that may run. The caller must remove the
    /// session from Shared::active unless the result is `active`, and destroy it if that is `over`.
    State advance();
    /// Adds the session to Shared::active.
    void activate();
    bool has_term_ended() const;

    // ---- for the command on the session's executor
    Routed route(const RouteInput& in);
    /// See EntryWriter::Receipts.
    void write_receipts(std::string_view reply, std::string& into);
    void ran(ClientCore& client, const Awaited& awaited);

  private:
    bool is_serving() const;
    bool may_start() const;
    void run_queued();
    bool try_to_start(const LeaderRequest& request);
    bool answers_from_receipt(uint64_t number);
    bool may_write(uint64_t number);
    void execute(const CommandBody& body);
    void collect_reply();
    void on_reply(std::string_view reply);
    void on_blocked(ClientCore& client);
    void release_executor();
    Awaited no_condition() const { return {begin_.group, begin_.term}; }

    Shared& shared_;
    const LinkNumber link_;
    const uint64_t attempt_;
    const AttemptBegin begin_;

    Buffer queue_;  // requests that haven't started, each behind its length as a u32
    SessionReplies replies_;
    ReceiptWriter receipts_;
    bool has_looked_up_ = false;
    std::optional<ReceiptIndex::ByNumber> found_;  // nothing: the backlog is too short
    uint64_t first_without_effect_ = 0;

    /// The command that has started, until it has its reply.
    struct Running {
        CommandHead head;
        Awaited awaited;
        bool writes = false;          // the entry of a read, which may cache a result, has no receipts
        bool is_blocked = false;      // the origin was told so
        bool waits_to_serve = false;  // its executor is paused until this node serves
        std::shared_ptr<ReplicaAcks> replicas = nullptr;  // of a WAIT: those that have `awaited.number`
    };
    std::optional<Running> running_;
    std::unique_ptr<BusExecutor> executor_;
    bool is_executor_spoiled_ = false;  // a transaction may have changed its connection's settings
    bool has_timed_out_ = false;        // the blocked command's next run is its last

    bool is_active_ = false;
    bool is_starting_ = false;
    bool asked_for_receipt_ = false;
    bool is_closing_ = false;
    bool needs_one_group_ = false;
};

/// The checks that the gates (node/local/dispatch/gates.h) leave to the node on which a write runs.
/// Returns Routed::here unless the command writes, and this node lacks memory or the group can't log it. A
/// leader that can't log it hands over, and the command waits for that.
inline Routed admit_on_leader(const WorkerCore& worker, const RouteInput& in, GroupId group) {
    if (!holds_for_any(in.client, in.spec(), may_change_data)) return Routed::here;
    if (__builtin_expect(worker.out_of_memory, 0)) return in.refuse(kOutOfMemory);
    const NodeCore& node = worker.node;
    const ShardId shard = first_shard_of(group);
    const uint64_t bytes = data_added(*in.client.state, in.spec(), in.args);
    const bool lacks_room = bytes != 0 && ReplicaDisks(*worker.run.topology, *node.cluster).lacks_room(shard);
    if (__builtin_expect(bytes == 0 ? !node.log_is_failing() : !node.log_refuses_data(bytes), 1))
        return lacks_room ? in.refuse(kReplicasLackRoom) : Routed::here;
    if (!lacks_room && waits_for_better_disk(worker, in.client, shard, node.cluster->disk))
        return Routed::wait;
    return in.refuse(log_refusal(node));
}

}  // namespace torc
