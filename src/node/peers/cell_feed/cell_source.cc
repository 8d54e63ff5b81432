#include "node/peers/cell_feed/cell_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/io/log.h"
#include "base/result.h"
#include "bus/worker_host.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"
#include "consensus/group_table.h"
#include "engine/all_shards_locked.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/peers/cell_feed/batch_commands.h"

namespace torc {
namespace {

/// On a ring with one coordinator, where all shards have the owners of the first.
bool keeps_every_key(const ClusterCore& cluster, const RingTable& ring, NodeId node) {
    const Copies rank = ring.rank(ring.owners(0), node);
    return rank != kAllOwners && std::ranges::all_of(cluster.placement.kinds(), [rank](const auto& kind) {
               return rank < kind->copies;
           });
}

/// Fails unless one node coordinates all slots, and this node keeps a copy of every key. The message names
/// the remedy.
Result<void> check_keeps_all_keys(const ClusterCore& cluster) {
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    if (ring.owners(0).empty()) return fail(ErrorKind::refused, "this node is not in a cluster yet");
    if (!ring.traits().has_one_coordinator)
        return fail(
            ErrorKind::refused,
            "a sharded cluster can have no Redis replicas. Switch it to one coordinator with TORC.RING "
            "COORDINATORS ONE, and drain nodes until each holds every key. Or write an RDB file with `torc "
            "export`");
    if (keeps_every_key(cluster, ring, cluster.self)) return {};
    std::vector<std::string> others;
    for (const Peer& peer : topology->peers)
        if (keeps_every_key(cluster, ring, peer.id))
            others.push_back(fmt::format("{}:{}", peer.client.host, peer.client.port));
    return fail(ErrorKind::refused,
                fmt::format("this node doesn't keep a copy of every key. Point Redis replicas at {}",
                            fmt::join(others, " or ")));
}

/// False while this node is catching up, and may lack acknowledged writes.
bool is_copy_in_sync(const ClusterCore& cluster) {
    if (!cluster.gathered() || !cluster.settled_shards().all()) return false;
    const auto topology = cluster.topology();
    const RingTable& ring = *topology->ring;
    if (ring.state().linearizable.empty()) return true;
    const auto groups = static_cast<ShardId>(ring.state().has_one_group ? 1 : kShards);
    for (ShardId shard = 0; shard < groups; ++shard) {
        SharedGroup* const group = group_of_shard(ring, cluster, shard);
        if (group == nullptr) return false;
        const GroupStatus status = group->lock()->status();
        if (status.is_transferring || status.term.node == 0 || status.last.term != status.term) return false;
    }
    return true;
}

/// A replica retries every second, so this covers a broken connection. After it the journal costs nothing.
constexpr int64_t kCellStreamLingerSeconds = 10;
/// Sending large values whole takes at most a quarter of a core.
constexpr int64_t kRestPerLargeValues = 3;
/// The measured time includes a freeze of the process or a stall of the disk, which must not be multiplied.
constexpr int64_t kMaxBatchRestNs = 3'000'000'000;

/// Waits until each shard has been free once. A long script would otherwise stall all shards that
/// AllShardsLocked takes before the script's own.
void wait_for_long_holders(Store& store) {
    for (ShardId shard = 0; shard < kShards; ++shard) const std::lock_guard waited(store.shard_lock(shard));
}

}  // namespace

CellSource::CellSource(NodeCore& node, const Functions& functions)
    : node_(node), functions_(functions), journal_(node.config.live.output_replica.hard_bytes) {}

Result<void> CellSource::admits_replica() const {
    if (auto keeps = check_keeps_all_keys(*node_.cluster); !keeps) return keeps;
    if (node_.cluster->topology()->ring->traits().is_provisional &&
        node_.cluster->topology()->ring->owners(0).size() > 1) {
        node_.cluster->switch_request.make_because("A Redis replica needs one coordinator for all slots");
        return fail(ErrorKind::busy, "the cluster is switching to one coordinator for good");
    }
    if (!is_copy_in_sync(*node_.cluster) || node_.cluster->topology()->ring->state().colocation.is_changing())
        return fail(ErrorKind::busy, "this node is catching up with the cluster");
    return {};
}

std::string CellSource::stream_prefix() const {
    return stream_prefix_of(node_.cluster->topology()->ring->state().cluster_id);
}

int64_t CellSource::linger_seconds(int64_t configured) const {
    return configured == 0 ? kCellStreamLingerSeconds : std::min(configured, kCellStreamLingerSeconds);
}

// ---- the stream

bool CellSource::is_on() const {
    return node_.cluster->observer.load() != nullptr;
}

DatabaseNumbers CellSource::ring_numbers() const {
    return node_.cluster->topology()->ring->state().databases;
}

DatabaseNumbers CellSource::sent_numbers() const {
    const std::lock_guard guard(sent_mutex_);
    return sent_numbers_;
}

void CellSource::set_sent_numbers(const DatabaseNumbers& numbers) {
    const std::lock_guard guard(sent_mutex_);
    sent_numbers_ = numbers;
}

bool CellSource::has_sent(const Functions::Libraries& libraries) const {
    const std::lock_guard guard(sent_mutex_);
    return sent_libraries_ == libraries;
}

void CellSource::set_sent_libraries(std::optional<Functions::Libraries> libraries) {
    const std::lock_guard guard(sent_mutex_);
    sent_libraries_ = std::move(libraries);
}

std::shared_ptr<const IndexDefinitions> CellSource::sent_indexes() const {
    const std::lock_guard guard(sent_mutex_);
    return sent_indexes_;
}

void CellSource::set_sent_indexes(std::shared_ptr<const IndexDefinitions> indexes) {
    const std::lock_guard guard(sent_mutex_);
    sent_indexes_ = std::move(indexes);
}

void CellSource::start(WorkerHost& host) {
    set_sent_indexes(node_.view->search()->definitions());
    set_sent_libraries(functions_.libraries());
    set_sent_numbers(ring_numbers());
    host_ = &host;
    journal_.reset();
    node_.cluster->observer = &journal_;
}

void CellSource::stop() {
    node_.cluster->observer = nullptr;
    ++ended_streams_;
    host_->run_blocking([this] { drop_journal(); });
}

void CellSource::drop_journal() {
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const std::lock_guard guard(node_.store->shard_lock(shard));
        if (is_on()) return;
        journal_.release(journal_.take(shard));
    }
}

Result<void> CellSource::on_timer(bool is_awaited) {
    if (auto keeps = check_keeps_all_keys(*node_.cluster); !keeps) return keeps;
    if (journal_.has_overflowed())
        return fail(ErrorKind::refused,
                    "the unsent changes exceed the hard limit of client-output-buffer-limit replica");
    if (lost_stream_ == ended_streams_) return fail(ErrorKind::io, "some changes couldn't be sent");
    if (!is_awaited || is_sending_ || makes_snapshot_) return {};
    if (node_.environment.clock.monotonic_ns() < rests_until_ns_) return {};
    is_sending_ = true;
    host_->run_blocking([this] {
        send_functions();
        send_indexes();
        if (journal_.keys() != 0 || sent_numbers() != ring_numbers()) send_batch();
        is_sending_ = false;
    });
    return {};
}

void CellSource::send_functions() {
    const Functions::Libraries libraries = functions_.libraries();
    if (has_sent(libraries)) return;
    ChangeDraft draft;
    draft.add(0, {"FUNCTION", "FLUSH"});
    for (const auto& library : libraries) draft.add(0, {"FUNCTION", "LOAD", library->code});
    // No snapshot can begin during the callback.
    (void)node_.followers.publish_if(draft, [&] {
        if (!is_on()) return false;
        set_sent_libraries(libraries);
        return true;
    });
}

void CellSource::send_indexes() {
    const auto sent = sent_indexes(), present = node_.view->search()->definitions();
    if (sent == present) return;
    const std::vector<SavedIndex> from = sent->saved(), to = present->saved();
    const ReplicaDialect dialect = node_.followers.dialect();
    ChangeDraft draft;
    for (const auto& words : commands_between(from, to)) dialect.add_for_torc(draft, 0, words);
    // The next tick tries again if a new stream has begun, or the first Torc replica has attached.
    (void)node_.followers.publish_if(draft, [&] {
        if (!is_on() || sent_indexes() != sent || node_.followers.dialect().has_torc != dialect.has_torc)
            return false;
        set_sent_indexes(present);
        return true;
    });
}

void CellSource::send_batch() {
    Store& store = *node_.store;
    std::optional<ChangeBatch> batch;
    Epoch taken;
    DatabaseNumbers numbers;
    wait_for_long_holders(store);
    {
        // No command or merge is half done now, so the batch has each of them whole.
        const AllShardsLocked locked(store);
        taken = epoch();
        numbers = ring_numbers();
        if (!is_on() || makes_snapshot_ || journal_.has_overflowed()) return;
        batch.emplace(journal_, store, *node_.cluster->snapshots);
    }
    // A node that has given its shards away drops their keys. Its replicas must keep them.
    if (!check_keeps_all_keys(*node_.cluster)) {
        lost_stream_ = taken.stream;
        return;
    }
    if (!publish(*batch, taken, numbers, true)) (void)publish(*batch, taken, numbers, false);
}

bool CellSource::publish(const ChangeBatch& batch, const Epoch& taken, const DatabaseNumbers& numbers,
                         bool uses_deltas) {
    const Clock& clock = node_.environment.clock;
    const BatchTerms terms{node_.followers.dialect(), uses_deltas, sent_numbers(), numbers,
                           node_.cluster->topology()->ring->state().colocation.rules};
    const BatchCommands commands = commands_of_batch(batch, terms, clock);
    rests_until_ns_ =
        clock.monotonic_ns() + std::min(kRestPerLargeValues * commands.large_values_ns, kMaxBatchRestNs);
    if (commands.damaged_key) {
        log_warning("A changed value can't be read from the disk, so Redis replicas can't be sent it");
        lost_stream_ = taken.stream;
        repair(*commands.damaged_key);
        return true;
    }
    const bool is_published = node_.followers.publish_if(commands.draft, [&] {
        const Epoch now = epoch();
        if (now.stream != taken.stream || (uses_deltas && now.snapshots != taken.snapshots)) return false;
        set_sent_numbers(numbers);
        return true;
    });
    return is_published || epoch().stream != taken.stream;
}

void CellSource::repair(const std::string& key) {
    node_.post_to_first_worker([key](WorkerCore& worker) { worker.coordinator->check_pages(key); });
}

// ---- the snapshot

void CellSource::begin_snapshot(RdbWriter& out, FieldExpiryKeys* field_expiry) {
    ++begun_snapshots_;
    makes_snapshot_ = true;
    snapshot_shard_ = 0;
    out.begin(node_.environment.clock.wall_ms());
    const Functions::Libraries libraries = functions_.libraries();
    if (!has_sent(libraries)) set_sent_libraries(std::nullopt);  // earlier replicas have other libraries
    for (const auto& library : libraries) out.add_function(library->code);
    out.add_indexes(sent_indexes()->saved());
    const CellDumpTerms terms{node_.config.text("rdbcompression") != "no", field_expiry, sent_numbers()};
    snapshot_.emplace(*node_.store, *node_.cluster->snapshots, journal_, out, terms);
}

Result<bool> CellSource::step_snapshot(unsigned buckets) {
    TORC_CHECK(snapshot_.has_value());
    CellSnapshot& snapshot = *snapshot_;
    Result<bool> has_more = true;
    for (; buckets != 0 && has_more && *has_more; --buckets) has_more = snapshot.step();
    snapshot_shard_ = snapshot.shard();
    if (!has_more) {
        if (!snapshot.damaged_key().empty()) repair(snapshot.damaged_key());
        return fail(has_more.error().kind,
                    has_more.error().message + ". If this persists, replicate from another node");
    }
    if (auto keeps = check_keeps_all_keys(*node_.cluster); !keeps) return fail(keeps.error());
    if (!is_on()) return fail(ErrorKind::refused, "the replication stream has ended");
    return has_more;
}

void CellSource::end_snapshot(bool /*gives_up*/) {
    snapshot_.reset();
    makes_snapshot_ = false;
}

double CellSource::snapshot_progress() const {
    return static_cast<double>(snapshot_shard_.load()) / kShards;
}

}  // namespace torc
