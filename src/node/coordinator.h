// One worker's part of the cluster (docs/internals/replication.md). The coordinator owns the classes that do
// the work, runs them in each loop iteration, and passes on the calls of the dispatcher and the links:
//
//   a client's command --> Router --+--> runs here --> Replicator --> the other replicas
//                                   +--> Forwarder --> the coordinating node
//                                   +--> LinearizableLayer --> the leader of the keys' group
//                                   +--> TransactionLayer --> the coordinators of several shards
//   a peer's request   --> ReplicaServer
//   a peer's answer    --> PendingOps
//   the timer          --> ShardSync (repair, handoff, expiry, tombstones)
//
// Thread rule: the worker's thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "bus/bus.h"
#include "keyspace/cells/cell_store.h"
#include "node/leaderless/cleanup/evictor.h"
#include "node/leaderless/quorum/replicator.h"
#include "node/leaderless/repair/shard_sync.h"
#include "node/leaderless/transfer/reconciler.h"
#include "node/linearizable/groups/group_layer.h"
#include "node/linearizable/groups/uncommitted_events.h"
#include "node/local/core/cluster_hooks.h"
#include "node/message_flush.h"
#include "node/peers/peer_layer.h"
#include "node/replica/replica_server.h"
#include "node/router.h"
#include "node/routing/walk_admission.h"

namespace torc {

class LinearizableLayer;
class SearchRouter;
class TransactionLayer;

class Coordinator final : public ClusterHooks, public BusUser {
  public:
    explicit Coordinator(WorkerCore& worker);
    ~Coordinator() override;

    /// Ends all operations, links and executors. It must be called before the destructor, while the worker
    /// still points here: an executor's connection calls forget() when it ends.
    void stop();

    PeerLayer& peers() { return peers_; }
    Reconciler& reconciler() { return reconciler_; }
    ShardSync& sync() { return sync_; }
    MessageFlush& messages() { return messages_; }

    // ---- ClusterHooks
    void begin_turn() override;
    void end_turn() override;
    void send_frames() override;
    void on_timer() override;

    bool holds_answers() const override { return server_.answers().holds_any(); }
    bool has_new_answers() const override { return server_.answers().has_new(); }
    bool has_synced_answers() const override { return server_.answers().has_synced(); }
    void release_answers(Lsn durable) override { server_.answers().release(durable); }
    void refuse_answers() override { server_.answers().refuse_all(); }

    void prefetch_plan(ShardId shard) const override { peers_.plans.prefetch(shard); }
    Routed route(ClientCore& client, const Prepared& command, Args args, std::string& error) override {
        keep_time_current();
        client.cluster.begin_routing();
        const RouteInput in{client, command, args, error};
        return messages_.holds(in) ? Routed::wait : router_.route(in);
    }
    void ran(ClientCore& client, const Prepared& command, Args args, size_t mark, Lsn lsn, Lsn own) override;
    bool begin_entry(const ClientCore& client) override { return groups_.writer.begin(client); }
    Lsn commit_entry(ClientCore& client, const Prepared& command) override;
    void cancel_entry() override { groups_.writer.cancel(); }
    void tell_blocked(const ClientCore& client) override { peers_.runner.report_blocked_here(client); }
    void send_trace(const TraceRoute& route, std::string_view bytes) override {
        peers_.runner.send_trace(route, bytes);
    }
    uint64_t least_sequence(ShardId shard) override {
        return worker_.run.is_linearizable ? 0 : peers_.plans.min_stream_sequence(shard);
    }
    bool run_on_peers(ClientCore& client, Args words, std::string reply) override {
        return forwarder_.run_on_peers(client, words, reply);
    }

    std::optional<std::string_view> forwarded_script(const ClientCore& client,
                                                     const std::string& name) override {
        return peers_.scripts.find(client.cluster.request.sender.link, name);
    }

    void relay_events(const CommandEvents& command) override { peers_.relay_events(command); }
    void flush_messages(const std::vector<NodeId>& publishers, std::function<void()> done) override {
        messages_.flush(publishers, std::move(done));
    }
    void report_changes(std::span<const KeyChange> changes, const CommandSender& sender) override {
        peers_.invalidations.report(changes, sender);
    }

    ModeTraits mode() const override { return usable_mode(peers_); }
    std::string_view several_slots_remedy() const override {
        return leaderless_.coordinator_switch().remedy();
    }
    std::string_view refusal_of_walk(const ClientCore& client, const CommandSpec& spec, Args args) override {
        return refusal_of_own_walk(peers_, client, spec, args);
    }

    void confirm_subscriptions(ClientCore& client, size_t mark) override {
        if (peers_.subscribers.holds_reply(client)) SubscriberSync::queue_held_reply(client, mark);
    }
    void release_held(ClientCore& client) override { forwarder_.release_held(client); }
    void end_watch(ClientCore& client) override;
    void forget(ClientCore& client) override;
    void ask_synced(const WriteAcks& writes) override { replicator_.ask_synced(writes); }

    bool has_others(ShardId shard) override { return peers_.plans.has_others(shard); }
    bool may_ask_others(const ClientCore& client, ShardId shard) override {
        return !client.cluster.command.was_damaged && has_others(shard);
    }
    void ask_others(ClientCore& client, const Prepared& command, Args args) override;
    void restore(const std::string& key) override { peers_.runner.restore(key); }
    void check_pages(std::string_view key) override {
        groups_.writer.note_damage();
        peers_.runner.check_pages(key);
    }

    const Topology& topology() const override { return peers_.plans.topology(); }
    const Peer* knows_strings_only() const override {
        return peers_.links.peer_older_than(bus_since::kCollections);
    }
    EvictionChoice& eviction_choice() override { return evictor_; }

    // ---- BusUser
    void on_link_up(BusLink& socket) override;
    void on_link_down(BusLink& socket) override;
    void on_frame(BusLink& socket, std::string_view payload) override;

  private:
    /// After a slow command, the rest of the iteration must not judge deadlines by the time at its start.
    void keep_time_current() {
        if (__builtin_expect(activity_->take_overdue(), 0)) read_clocks();
    }
    void read_clocks();
    void hold_events();
    bool serve_frame(PeerLink& link, BusFrameReader& reader);
    bool on_message(const Sender& from, const ArrivedMessage& arrived);

    WorkerCore& worker_;
    const MakeExecutor make_executor_;
    const std::shared_ptr<LoopActivity::Counter> activity_;
    PeerLayer peers_;
    std::shared_ptr<const RingTable> adopted_ring_ = peers_.plans.topology().ring;
    GroupLayer groups_;
    UncommittedEvents uncommitted_events_{worker_.node, peers_,
                                          groups_.views};  // empty on all workers but the first
    MessageFlush messages_{worker_, peers_};
    CellStore cells_;
    Reconciler reconciler_;
    CommandPacker packer_;
    Batches batches_;
    Replicator replicator_;
    Evictor evictor_;
    ShardSync sync_;
    CommandRules rules_;
    Forwarder forwarder_;
    LeaderlessRouters leaderless_;
    const std::unique_ptr<LinearizableLayer> linearizable_;
    const std::unique_ptr<TransactionLayer> transactions_;
    const std::unique_ptr<SearchRouter> search_;
    Router router_;
    ReplicaServer server_;
    std::vector<ArrivedMessage> arrived_;  // scratch: the next messages of the frame
    bool has_new_acks_ = false;            // a client may WAIT for them
    bool has_new_ring_ = false;            // pending operations may wait for it
};

/// The worker must be one of a clustered node.
inline Coordinator& coordinator_of(const WorkerCore& worker) {
    return static_cast<Coordinator&>(*worker.coordinator);
}

}  // namespace torc
