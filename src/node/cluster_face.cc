#include "node/cluster_face.h"

#include <algorithm>

#include "base/io/log.h"
#include "cluster/ring/cell_levels.h"
#include "control/cluster_snapshot.h"
#include "control/control_plane.h"
#include "control/primary_choice.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "node/coordinator.h"
#include "node/leaderless/repair/shard_sync.h"
#include "node/linearizable/groups/group_figures.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr uint16_t kBusPortDistance = 10000;

uint64_t count_of(const std::atomic<int64_t>& n) {
    return static_cast<uint64_t>(std::max<int64_t>(n.load(std::memory_order_relaxed), 0));
}

uint64_t read(const std::atomic<uint64_t>& n) {
    return n.load(std::memory_order_relaxed);
}

}  // namespace

NodeId ClusterFace::self() const {
    return node_.cluster->self;
}

ClusterPicture ClusterFace::picture() const {
    const auto snapshot = node_.control->snapshot();
    return snapshot == nullptr ? ClusterPicture{} : snapshot->picture;
}

RingState ClusterFace::ring() const {
    return node_.cluster->topology()->ring->state();
}

std::vector<ClusterLink> ClusterFace::links() const {
    const auto snapshot = node_.control->snapshot();
    return snapshot == nullptr ? std::vector<ClusterLink>{} : snapshot->links;
}

std::vector<uint64_t> ClusterFace::keys_by_slot() const {
    std::vector<uint64_t> counts;
    counts.reserve(kSlots);
    for (const ShardCells& cells : node_.cluster->cells)
        for (const std::atomic<int64_t>& keys : cells.slot_keys) counts.push_back(count_of(keys));
    return counts;
}

ClusterFigures ClusterFace::figures() const {
    const ClusterCounters& counters = node_.cluster->counters;
    ClusterFigures figures;
    figures.messages_sent = read(counters.frames_sent);
    figures.messages_received = read(counters.frames_received);
    figures.bytes_sent = read(counters.bytes_sent);
    figures.bytes_received = read(counters.bytes_received);
    figures.links_over_limit = read(counters.links_overrun) + read(node_.control->counters().links_overrun);
    figures.forwards = read(counters.forwards_sent);
    figures.forwards_received = read(counters.forwards_served);
    figures.redirects = read(counters.redirects);
    figures.hedges = read(counters.hedges);
    figures.leased_reads = read(counters.leased_reads);
    figures.hedges_won = read(counters.hedges_won);
    figures.patches_sent = read(counters.patches_sent);
    figures.patches_unlike = read(counters.patches_unlike);
    figures.noreplicas = read(counters.no_replicas);
    figures.indoubt = read(counters.in_doubt);
    figures.writes_finished = read(counters.writes_finished);
    figures.members_have_transactions = node_.cluster->members_have_transactions.load();
    const TransactionCounters& transactions = node_.cluster->transactions->counters;
    figures.transactions = {.running = read(transactions.running),
                            .completed = read(transactions.committed),
                            .failed = read(transactions.failed),
                            .retries = read(transactions.retries),
                            .lock_waits = read(transactions.lock_waits),
                            .recoveries = read(transactions.recovered),
                            .lock_tables = node_.cluster->lock_tables.load()};
    const Colocation colocation = node_.cluster->topology()->ring->state().colocation;
    figures.colocation = {colocation.rules.all().size(), colocation.generation, read(transactions.moved_keys),
                          colocation.is_changing()};
    figures.hints_delivered = read(counters.hints_delivered);
    figures.hints_dropped = read(counters.hints_refused);
    figures.hints_kept = read(counters.hints_kept);
    figures.exchanges = read(counters.exchanges);
    figures.repaired_keys = read(counters.repaired_in) + read(counters.repaired_out);
    figures.read_repairs = read(counters.read_repairs);
    figures.siblings_max = read(counters.most_siblings);
    figures.siblings_dropped = read(counters.siblings_dropped);
    figures.siblings_overwritten_unread = read(counters.siblings_overwritten_unread);
    figures.tombstones_reaped = read(counters.tombstones_reaped);
    figures.entries_retired = read(counters.entries_retired);
    count_cells(figures);
    ask_workers(figures);
    return figures;
}

ConsensusFigures ClusterFace::consensus() const {
    return consensus_figures(*node_.cluster);
}

void ClusterFace::count_cells(ClusterFigures& figures) const {
    const auto topology = node_.cluster->topology();
    const int64_t now_ms = node_.environment.clock.wall_ms();
    for (unsigned s = 0; s < kShards; ++s) {
        const auto shard = static_cast<ShardId>(s);
        const ShardCells& cells = node_.cluster->cells[s];
        figures.keys_with_siblings += count_of(cells.with_siblings);
        figures.tombstones += count_of(cells.tombstones);
        figures.tombstone_bytes += count_of(cells.tombstone_bytes);
        if (has_only_linearizable_cells(*topology->ring)) continue;  // such keys are no hints
        const ClusterCore::Foreign foreign = node_.cluster->foreign(*topology->ring, shard);
        figures.hints_pending += static_cast<uint64_t>(std::max<int64_t>(foreign.cells, 0));
        figures.hints_bytes += static_cast<uint64_t>(std::max<int64_t>(foreign.bytes, 0));
        if (const int64_t since_ms = cells.foreign_since_ms.load(std::memory_order_relaxed); since_ms != 0)
            figures.oldest_hint_ms = std::max(figures.oldest_hint_ms, now_ms - since_ms);
    }
}

void ClusterFace::ask_workers(ClusterFigures& figures) const {
    std::lock_guard guard(node_.workers_mutex);
    const int64_t now_ms = node_.environment.clock.monotonic_ns() / 1'000'000;
    for (const WorkerCore* worker : node_.workers) {
        for (size_t reason = 0; reason < kPauseReasonNames.size(); ++reason)
            figures.paused_clients[kPauseReasonNames[reason]] += worker->paused.count(static_cast<PauseReason>(reason));
        figures.divergent_ranges += coordinator_of(*worker).sync().divergent();
        if (const int64_t oldest_ms = coordinator_of(*worker).sync().oldest_comparison_ms(); oldest_ms != 0)
            figures.oldest_unrepaired_ms = std::max(figures.oldest_unrepaired_ms, now_ms - oldest_ms);
    }
    const auto each = [&](auto visit) {
        for (const WorkerCore* worker : node_.workers) visit(coordinator_of(*worker).peers().times);
    };
    for (size_t level = 0; level < kConsistencies; ++level) {
        figures.reads[level] = RequestTimes::sum(each, false, static_cast<Consistency>(level));
        figures.writes[level] = RequestTimes::sum(each, true, static_cast<Consistency>(level));
    }
}

void ClusterFace::note_cluster_client() {
    node_.channels.note_cluster_client();
}

void ClusterFace::end_provisional(std::string cause) {
    node_.control->end_provisional(std::move(cause));
}

/// The first worker sends all messages of this node, and its keyspace events, so that they stay in order.
void ClusterFace::publish(ChannelKind kind, std::string_view channel, std::string_view message) {
    node_.post_to_first_worker(
        [kind, channel = std::string(channel), message = std::string(message)](WorkerCore& first) {
            coordinator_of(first).peers().messages.send_to_all({kind == ChannelKind::shard, channel, message});
        });
}

// ---- what an operator may ask for

Result<uint64_t> ClusterFace::create(bool force, bool is_trial) {
    const auto seen = node_.control->snapshot();
    if (seen == nullptr) return fail(ErrorKind::refused, "ERR This node is still starting");
    const std::string& obstacle = force ? seen->obstacle_to_forced_founding : seen->obstacle_to_founding;
    if (!obstacle.empty()) return fail(ErrorKind::refused, "ERR " + obstacle);
    return node_.control->create(force, is_trial);
}

std::optional<Result<void>> ClusterFace::founding_outcome(uint64_t number) const {
    return node_.control->founding_outcome(number);
}

void ClusterFace::await_founding(uint64_t number) const {
    node_.control->await_founding(number);
}

Result<void> ClusterFace::sync_clock() {
    const std::vector<ClusterNode> nodes = picture().nodes;
    const auto known = std::ranges::count_if(nodes, [](const ClusterNode& node) {
        return node.in_ring && node.liveness == Liveness::alive && node.clock_offset_ms;
    });
    if (2 * known <= std::ranges::count_if(nodes, &ClusterNode::in_ring) || ring().member(self()) == nullptr)
        return fail(ErrorKind::refused, "ERR Only a member that reaches a majority can set the cluster time");
    node_.control->sync_clock();
    return {};
}

Result<void> ClusterFace::meet(const std::string& host, uint16_t port, uint16_t bus_port) {
    if (bus_port == 0) bus_port = static_cast<uint16_t>(port + kBusPortDistance);
    node_.control->meet({host == "localhost" ? "127.0.0.1" : host, bus_port});
    return {};
}

Result<void> ClusterFace::forget(NodeId node) {
    const ClusterPicture seen = picture();
    const ClusterNode* const known = seen.node(node);
    if (known != nullptr && known->in_ring)
        return fail(
            ErrorKind::refused,
            "ERR The node is a member of the ring: TORC.DRAIN it, or TORC.RING FORCE-REMOVE it when it's "
            "gone for good");
    return node_.control->give_order(ClusterOrder::Kind::forget, node);
}

Result<void> ClusterFace::drain(bool force) {
    const ClusterPicture seen = picture();
    const ClusterNode* const own = seen.node(seen.self);
    if (own == nullptr || !own->in_ring)
        return fail(ErrorKind::refused, "ERR This node is not a member of a ring: there is nothing to drain");
    const auto members = std::ranges::count_if(seen.nodes, [](const ClusterNode& n) { return n.in_ring; });
    if (members < 2)
        return fail(ErrorKind::refused,
                    "ERR This node is alone in its ring: no other node could take its data");
    if (node_.config.text("log-retention") != "0")
        log_warning("A drain doesn't move the retained log: run torc backup after it, before you stop this node");
    return node_.control->give_order(ClusterOrder::Kind::drain, force ? 1 : 0);
}

Result<void> ClusterFace::force_remove(NodeId node) {
    if (node == self()) return fail(ErrorKind::refused, "ERR A node can't remove itself: use TORC.DRAIN");
    return node_.control->give_order(ClusterOrder::Kind::force_remove, node);
}

Result<void> ClusterFace::set_coordinators(Coordinators coordinators) {
    const ClusterPicture seen = picture();
    const ClusterNode* const own = seen.node(seen.self);
    if (own == nullptr || !own->in_ring)
        return fail(ErrorKind::refused, "ERR This node is not a member of a ring");
    return node_.control->give_order(ClusterOrder::Kind::set_coordinators, static_cast<uint64_t>(coordinators));
}

Result<void> ClusterFace::move_primary() {
    const Result<NodeId> next = next_primary(picture(), ring());
    if (!next) return fail(next.error());
    node_.control->make_primary(*next);
    return {};
}

Result<void> ClusterFace::reset(bool hard) {
    return node_.control->give_order(ClusterOrder::Kind::reset, hard ? 1 : 0);
}

Result<uint64_t> ClusterFace::start_level_change(const LevelChange& change) {
    const auto number = node_.control->level_changes().add(change);
    if (!number) return fail(ErrorKind::refused, "ERR Too many changes of the ring are waiting");
    return *number;
}

std::optional<Result<void>> ClusterFace::level_change_outcome(uint64_t number) const {
    return node_.control->level_changes().outcome(number);
}

Result<uint64_t> ClusterFace::start_repair(SlotRange slots) {
    const auto topology = node_.cluster->topology();
    std::vector<ShardId> shards;
    for (unsigned s = slots.first / kSlotsPerShard; s <= slots.last / kSlotsPerShard; ++s)
        if (topology->ring->owns(self(), static_cast<ShardId>(s))) shards.push_back(static_cast<ShardId>(s));
    const auto number = repairs_.open(shards);
    if (!number) return fail(ErrorKind::refused, "ERR Too many repairs are under way");
    std::lock_guard guard(node_.workers_mutex);
    for (WorkerCore* worker : node_.workers) {
        std::vector<ShardId> part;
        std::ranges::copy_if(shards, std::back_inserter(part),
                             [&](ShardId shard) { return shard % worker->count == worker->index; });
        if (part.empty()) continue;
        worker->host.post([this, worker, part = std::move(part), number = *number] {
            for (const ShardId shard : part)
                coordinator_of(*worker).sync().want_repair(shard, [this, number](const ShardSync::Repaired& done) {
                    repairs_.ended(number, {done.shard, done.root, done.complete}, done.sent, done.received);
                });
        });
    }
    return *number;
}

}  // namespace torc
