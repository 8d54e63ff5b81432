#include "node/leaderless/quorum/replicator.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <memory>
#include <optional>

#include "bus/bus_op.h"
#include "bus/write_receipt.h"
#include "commands/command_table.h"
#include "keyspace/cells/internal_commands.h"
#include "node/leaderless/quorum/digest_op.h"
#include "node/leaderless/quorum/read_group.h"
#include "node/leaderless/quorum/read_quorum.h"
#include "node/leaderless/quorum/write_group.h"
#include "node/local/clients/cluster_client.h"
#include "node/local/clients/key_waits.h"
#include "repl/cell/cell_delta.h"
#include "repl/cell/cell_trim.h"
#include "repl/cell/unseen_writes.h"

namespace torc {
namespace {

/// Asks a replica to answer once the writes that it has acknowledged are on its disk, for WAITAOF. Writes
/// that end meanwhile are ignored.
class SyncOp final : public BusOp {
  public:
    /// The writes that the replica has acknowledged on the link by which it is asked.
    using Writes = boost::container::small_vector<std::weak_ptr<ReplicaAcks>, 2>;

    SyncOp(NodeId node, Writes writes) : node_(node), writes_(std::move(writes)) {}

    bool on_ack(NodeId from, const AckMessage& ack) override {
        if (from != node_) return false;
        // After a refusal the replica may be asked again, since its log may recover.
        for_each([&](ReplicaAcks::Replica& replica) {
            (ack.status == BusStatus::done ? replica.synced : replica.asked) = ack.status == BusStatus::done;
        });
        return true;
    }
    /// The replica may come back without the write, so it isn't asked again.
    bool on_peer_lost(NodeId peer) override { return peer == node_; }
    bool on_deadline() override {
        for_each([](ReplicaAcks::Replica& replica) { replica.asked = false; });
        return true;
    }

  private:
    template <class Change>
    void for_each(Change change) {
        for (const std::weak_ptr<ReplicaAcks>& write : writes_) {
            const std::shared_ptr<ReplicaAcks> acks = write.lock();
            if (acks == nullptr) continue;
            const auto replica = std::ranges::find(acks->replicas, node_, &ReplicaAcks::Replica::node);
            if (replica != acks->replicas.end()) change(*replica);
        }
    }

    const NodeId node_;
    const Writes writes_;
};

/// True if the changes contain all that the command has read. Its reply may otherwise show a write that only
/// this node has, and perhaps not on disk (invariant 13).
bool changes_cover_reads(const CommandSpec& spec, const RunningCommand& run) {
    if ((spec.flags & (kWalksShards | kRunsCommands | kControl)) != 0) return false;
    return !run.known.empty() && std::ranges::all_of(run.known, [&run](const KeyRef& key) {
        for (std::string_view rest = run.changes; const auto change = next_change(rest);)
            if (change->key == key.bytes) return true;
        return false;
    });
}

/// Ends the wait of a command that is just blocking, in the loop's next iteration.
void time_out_soon(ClientCore& client, WorkerHost& host) {
    constexpr int64_t kLongAgoMs = 1;
    client.state->block.deadline_ms = kLongAgoMs;
    host.post([replies = client.replies] {
        ClientCore* const waiting = replies->client();
        if (waiting != nullptr && waiting->pause == Pause::block &&
            waiting->state->block.deadline_ms == kLongAgoMs)
            waiting->finish_block(true);
    });
}

uint64_t merges_in_shards_of(const std::vector<KeyRef>& keys, const ClusterCore& cluster) {
    uint64_t merges = 0;
    for (const KeyRef& key : keys)
        merges += cluster.cells[key.shard()].merges.load(std::memory_order_relaxed);
    return merges;
}

}  // namespace

void Replicator::ran(ClientCore& client, const Prepared& command, Args args, const Reply& reply) {
    RunningCommand& run = peers_.local.run();
    if (runs_queue(*command.spec)) run.known.clear();  // EXEC has freed the queue that holds their names
    if (__builtin_expect(!run.expired.empty(), 0)) delete_expired_keys();
    // A leader's command has become an entry already, or needs no other copy.
    if (run.changes.empty() && !is_first_reply_confirmed(client) && !client.cluster.entry.is_set())
        check_read(client, *command.spec, args, reply);
    client.cluster.attempt.joined = false;
    if (run.changes.empty()) return;
    std::string_view changes = run.changes;
    const SlotId slot = command.one_key ? command.key.slot : key_slot(next_change(changes)->key);
    wrote_ = true;
    if (is_replicated(*command.spec)) replicate(client, command, slot, reply);
    run.changes.clear();
    run.patched_changes.clear();
}

/// For the second run of a read. The first reply stands if it lacked nothing, and read repair has then
/// brought what it shows to the replicas. Any other reply may show a write that arrived during the repair.
bool Replicator::is_first_reply_confirmed(ClientCore& client) const {
    FirstRead* const first = client.cluster.request.first_read.get();
    if (first == nullptr || !client.cluster.attempt.joined) return false;
    const std::vector<KeyRef>& keys = peers_.local.run().known;
    // A merge into another key of the shard must not make a read fail that a write has passed.
    first->was_current = first->followed_repair ||
                         first->merges == merges_in_shards_of(keys, peers_.cluster) ||
                         (first->other_writes && first->other_writes == hash_of_other_writes(keys.front()));
    // An XREAD whose entries were deleted since must not wait for others.
    if (first->was_current && client.key_wait != nullptr) time_out_soon(client, peers_.local.host());
    return first->was_current && !client.cluster.attempt.repair_was_lost;
}

uint64_t Replicator::hash_of_other_writes(const KeyRef& key) const {
    const std::string_view cell = peers_.local.cells().cell(key.bytes);
    std::string dots;
    if (!cell.empty()) append_seen_writes(dots, cell, peers_.cluster.actor);
    return std::hash<std::string>()(dots);
}

/// For a command that has run after a read repair. One that has asked for its keys shard by shard isn't
/// checked.
bool Replicator::has_read_unrepaired_cells(const ClientCore& client) const {
    const ClusterClient::Attempt& attempt = client.cluster.attempt;
    const std::vector<KeyRef>& keys = peers_.local.run().known;
    if (keys.size() != attempt.repaired_keys) return false;
    uint64_t digest = 0;
    for (const KeyRef& key : keys) digest += cell_digest(peers_.local.cells().cell(key.bytes));
    return digest != attempt.repaired_digest || attempt.repair_was_lost;
}

/// Queues the deletion of the keys that the command found expired, where this node is responsible for them.
void Replicator::delete_expired_keys() {
    std::vector<std::string>& expired = peers_.local.run().expired;
    if (peers_.local.writes_are_paused()) expired.clear();
    for (const std::string& key : expired) {
        const ShardId shard = shard_of(key_slot(key));
        if (peers_.own_copy.may_expire(shard) &&
            answers_for(peers_.plans.topology(), peers_.cluster.self, shard))
            peers_.runner.run(&kExpireCommand, {"expire", key}, {}, [](std::string_view) {});
    }
    expired.clear();
}

bool Replicator::backs_itself(const Prepared& command, ShardId shard) const {
    const NodeId self = peers_.cluster.self;
    if (command.one_key || !peers_.plans.ring().traits().has_one_coordinator)
        return peers_.fencing.backs(self, shard);
    return peers_.fencing.backs(self, ShardPlans::shards_of(peers_.local.run().changes));
}

void Replicator::replicate(ClientCore& client, const Prepared& command, SlotId slot, const Reply& reply) {
    RunningCommand& run = peers_.local.run();
    batches_.before_write(slot, run.changes);
    const ShardId shard = shard_of(slot);
    const ShardPlan& plan = peers_.plans.plan(shard, peers_.plans.copies_of(run.changes));
    ClusterClient& state = client.cluster;
    if (client.feeder == nullptr) state.wrote_at.clear();
    if (state.writes == nullptr) state.writes = std::make_shared<WriteAcks>();
    const WriteOp::Terms terms{peers_.levels.level(client, true), peers_.levels.sloppy_quorum(client)};
    if (plan.replicas.size() == 1 && plan.self_owns()) {
        state.writes->add(nullptr);
        return peers_.times.count(true, terms.level, 0);
    }
    // A blocked XREADGROUP has created its consumer, but has no reply yet.
    const bool has_reply = client.state->block.kind == Block::Kind::none;
    const bool deltas = has_deltas(run.changes);
    if (deltas) ClusterCounters::add(peers_.cluster.counters.patches_sent, plan.replicas.size() - 1);
    const auto seen = deltas ? std::optional(versions_seen_by_deltas(run.changes)) : std::nullopt;
    const std::string& patched = run.patched_changes;
    const bool patches = !patched.empty() && !deltas && sends_patches(state, shard, plan);
    const bool counts_itself = terms.level == Consistency::one || backs_itself(command, shard);
    // A batch sends all replicas the same message. An older release can't read `seen`, but the other
    // replicas need it to detect a race (invariant 2).
    const bool may_batch = counts_itself && (!seen || WriteGroup::all_speak(peers_, plan, bus_since::kRaces));
    const size_t bytes = (patches ? patched : run.changes).size();
    // A replica that can't use a patch gets the whole cell.
    state.is_large_writer = run.changes.size() >= kLargeMessageBytes;
    if (__builtin_expect(state.is_large_writer, 0)) client.replies->raise_load(run.changes.size());
    if (WriteGroup* const batch = may_batch ? batches_.for_write(plan, terms, bytes) : nullptr) {
        const bool waits = !batch->is_met_at_once();
        if (!waits) peers_.times.count(true, terms.level, 0);
        const bool wants_receipt = state.request.source.origin != 0 && waits && has_reply && !patches &&
                                   batch->carries_receipts_for(state.request.source.origin);
        const std::string_view receipt =
            wants_receipt ? make_receipt(client, *command.spec, terms.level, reply) : std::string_view();
        const uint64_t held = waits && has_reply ? hold_reply(client, reply.mark, reply.lsn, reply.own) : 0;
        return patches ? batch->add_patched(client, shard, patched, run.changes, held)
                       : batch->add(client, shard, run.changes, seen, receipt, held);
    }
    auto acks = std::make_shared<ReplicaAcks>();
    state.writes->add(acks);
    ReplyTicket ticket(client.replies, has_reply ? hold_reply(client, reply.mark, reply.lsn, reply.own) : 0);
    WriteOp::Begun begun{peers_.clock.now_ns(),         peers_.fencing.pauses(),
                         peers_.fencing.times_fenced(), seen,
                         peers_.grantor.begin_write(),  !counts_itself};
    auto op = std::make_unique<WriteOp>(peers_, reconciler_, shard, terms.for_write(state.attempt.is_blind),
                                        std::move(run.changes), std::move(acks), std::move(ticket),
                                        std::move(begun));
    peers_.ops.add(std::move(op), peers_.clock.request_timeout_ms()).start();
}

/// Decides between the running command's patched changes and its whole cells.
bool Replicator::sends_patches(const ClusterClient& state, ShardId shard, const ShardPlan& plan) const {
    const RunningCommand& run = peers_.local.run();
    if (!has_edits(run.patched_changes)) return WriteGroup::all_speak(peers_, plan, bus_since::kPatches);
    // Only whole cells have a receipt, from which the node that forwarded the write can finish it.
    const bool prefers_whole = state.request.source.origin != 0 || peers_.plans.had_unusable_patch(shard);
    return (!prefers_whole || run.changes.size() >= peers_.cluster.least_patched) &&
           WriteGroup::all_speak(peers_, plan, bus_since::kEdits);
}

/// Empty if the write gets no receipt. The result is valid until the next call.
std::string_view Replicator::make_receipt(const ClientCore& client, const CommandSpec& spec,
                                          Consistency level, const Reply& reply) {
    const RunningCommand& run = peers_.local.run();
    const std::string_view bytes = client.output.view().substr(reply.mark);
    if (run.changes.size() + bytes.size() > WriteReceipt::kMaxWriteBytes || !changes_cover_reads(spec, run))
        return {};
    const ForwardSource& source = client.cluster.request.source;
    receipt_.clear();
    append_write_receipt(receipt_,
                         {source.origin, source.op, source.stamp, peers_.cluster.actor, level, bytes});
    return receipt_;
}

/// A delta carries no version vector, so MergeMessage::seen tells the replicas which writes it has seen.
std::string Replicator::versions_seen_by_deltas(std::string_view changes) const {
    Store& store = peers_.local.store();
    const std::vector<KeyRef>& known = peers_.local.run().known;
    const bool is_step = !known.empty() && is_lock_table(known.front().bytes);
    std::string seen;
    std::optional<std::string_view> last_key;
    while (const auto change = next_change(changes)) {
        if (!is_delta(change->cell) || std::exchange(last_key, change->key) == change->key) continue;
        const bool is_hashed = !known.empty() && known.front().bytes == change->key;
        const KeyRef key = is_hashed ? known.front() : make_key_ref(change->key, store.hash_seed());
        // A context's only entry is that of this write. A transaction's may have another node's actor.
        const Record* const record = store.lookup(0, key).record;
        if (record != nullptr && (is_step || listed_entries(record->value()) > 1))
            append_seen_writes(seen, record->value(), peers_.cluster.actor);
    }
    return seen;
}

void Replicator::check_read(ClientCore& client, const CommandSpec& spec, Args args, const Reply& reply) {
    const std::vector<KeyRef>& keys = peers_.local.run().known;
    const bool is_blocked = client.state->block.kind != Block::Kind::none;
    const bool reads_keys = (spec.flags & (kReadonly | kInternal | kLocksAll | kLocksScan)) == kReadonly;
    if (is_blocked || !reads_keys || keys.empty()) return;
    if (client.cluster.attempt.joined && !has_read_unrepaired_cells(client)) return;
    Consistency level = peers_.levels.level(client, false);
    if (client.cluster.attempt.joined && level == Consistency::all)
        level = Consistency::quorum;  // all have answered
    const ShardPlan& plan =
        peers_.plans.plan(keys.front().shard(), peers_.cluster.placement.most(keys, &KeyRef::bytes));
    if (level == Consistency::one || !plan.self_owns()) return count_local_read(client, level);
    const auto needs_next_owner = [&](const KeyRef& key) {
        const bool sloppy = peers_.levels.sloppy(client);
        const std::string_view cell = peers_.local.cells().cell(key.bytes);
        if (sloppy &&
            (cell.empty() || CellView::of_valid(cell).newest() <= peers_.plans.topology().before_move))
            return false;  // the move itself copies earlier writes
        return !ReadQuorum(plan, {level, sloppy}).suffices();
    };
    if (plan.owners == 1 && (plan.replicas.size() == 1 || std::ranges::none_of(keys, needs_next_owner)))
        return count_local_read(client, level);
    const LeaseHolder::Check lease = peers_.leases.check(client, level);
    unleased_.clear();
    for (const KeyRef& key : keys)
        if (!lease.covers(key.slot)) unleased_.push_back(key);
    if (!unleased_.empty()) return compare_digests(client, spec, args, level, reply);
    count_local_read(client, level);
    ClusterCounters::add(peers_.cluster.counters.leased_reads, client.cluster.attempt.joined ? 0 : 1);
}

void Replicator::count_local_read(const ClientCore& client, Consistency level) {
    if (!client.cluster.attempt.joined)
        peers_.times.count(false, level, 0);  // else its JoinOp has counted it
}

void Replicator::compare_digests(ClientCore& client, const CommandSpec& spec, Args args, Consistency level,
                                 const Reply& reply) {
    const std::vector<KeyRef>& keys = peers_.local.run().known;
    const ShardId shard = unleased_.front().shard();
    digests_.clear();
    size_t bytes = 0;  // that a read repair would move
    for (const KeyRef& key : unleased_) {
        const std::string_view cell = peers_.local.cells().cell(key.bytes);
        digests_.push_back(cell_digest(cell));
        bytes += cell.size();
    }
    if (__builtin_expect(bytes >= kLargeMessageBytes, 0)) client.replies->raise_load(bytes);
    const uint64_t held_reply = hold_reply(client, reply.mark, reply.lsn);
    const uint64_t digest = combined_digest(digests_);
    const bool may_batch = keys.size() == 1 && !runs_script(spec) && !client.cluster.attempt.joined;
    // A trusted coordinator lacks no write, so its first reply stands unless it is replaced meanwhile.
    const bool may_be_passed = may_batch && !may_wait_for_elements(spec) &&
                               peers_.own_copy.is_trusted(shard) &&
                               !peers_.plans.ring().state().has_several_datacenters();
    const auto other_writes =
        may_be_passed ? std::optional(hash_of_other_writes(keys.front())) : std::nullopt;
    if (ReadGroup* const batch = may_batch ? batches_.for_read(keys.front(), args, level) : nullptr)
        return batch->add(client, shard, args, keys.front().bytes, digest, held_reply, other_writes);
    DigestOp::Read read;
    read.shard = shard;
    read.level = level;
    read.sloppy = peers_.levels.sloppy(client);
    read.resp3 = client.reply.protocol() == 3;
    read.other_writes = other_writes;
    read.may_see_other_shards = runs_script(spec);
    for (const KeyRef& key : keys) read.may_see_other_shards |= key.shard() != shard;
    const RingTable& ring = peers_.plans.ring();
    for (const KeyRef& key : unleased_) {
        read.keys.emplace_back(key.bytes);
        read.has_other_replicas |= !std::ranges::is_permutation(ring.owners(key.shard()), ring.owners(shard));
    }
    read.followed_repair = client.cluster.attempt.joined;
    read.skipped_coordinator =
        keys.size() > 1 && client.feeder == nullptr && remote_coordinator_of(peers_.plans.plan(shard)) != 0;
    read.digest = digest;
    read.merges = merges_in_shards_of(keys, peers_.cluster);
    packer_.pack(read.command, client, spec, args);
    read.begun_ns = peers_.clock.now_ns();
    DigestOp& op =
        peers_.ops.add(std::make_unique<DigestOp>(peers_, std::move(read), client.replies, held_reply),
                       peers_.replica_timeout_ms(client));
    if (op.start()) peers_.ops.remove(op.number);
}

void Replicator::ask_synced(const WriteAcks& writes) {
    // A replica's disk may be slow. If its link breaks, the request ends at once.
    constexpr int64_t kSyncTimeoutMs = 60'000;
    using Request = std::pair<NodeId, SyncOp::Writes>;
    boost::container::small_vector<Request, 3> requests;
    writes.for_each([&](const WriteAcks::Acks& acks) {
        if (acks == nullptr) return;
        for (ReplicaAcks::Replica& replica : acks->replicas) {
            const PeerLink* const link = peers_.links.dialled(replica.node);
            // A newer link may lead to a restarted process, which may have lost the write.
            if (replica.asked || link == nullptr || link->number != replica.link) continue;
            replica.asked = true;
            auto request = std::ranges::find(requests, replica.node, &Request::first);
            if (request == requests.end()) request = requests.insert(requests.end(), {replica.node, {}});
            request->second.push_back(acks);
        }
    });
    for (auto& [node, acks] : requests) {
        const SyncOp& op = peers_.ops.add(std::make_unique<SyncOp>(node, std::move(acks)), kSyncTimeoutMs);
        (void)peers_.links.send(node, SyncMessage{op.number});
    }
}

}  // namespace torc
