#include "node/node.h"

#include "commands/cluster/quorum_reach.h"
#include "control/cluster_snapshot.h"
#include "control/control_plane.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/local/core/disk_health.h"
#include "node/log_progress.h"
#include "node/node_parts.h"

namespace torc {
namespace {

constexpr unsigned kWarmBudget = 512;  // keys per step
/// A log that no reply waits for is written when it has waited this long.
constexpr int64_t kLeisureMs = 5000;
constexpr int64_t kMaxSnapshotAgeMs = 2500;

void sample_free_space(NodeCore& node) {
    node.disk_free_bytes = node.environment.disk.free_bytes(node.config.text("dir")).value_or(0);
}

/// True if most shards lack a majority of replicas whose logs work. This node's own disk may be sound.
bool replica_logs_fail(const ClusterCore& cluster) {
    const std::shared_ptr<const Topology> topology = cluster.topology();
    if (!topology->has_disk_faults) return false;
    const ReplicaDisks disks(*topology, cluster);
    const auto fails = [&](NodeId node) { return disks.state_of(node) >= DiskState::stalled; };
    unsigned failing = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const auto owners = topology->ring->owners(shard);
        failing += 2 * std::ranges::count_if(owners, fails) >= std::ssize(owners) ? 1 : 0;
    }
    return 2 * failing > kShards;
}

}  // namespace

Node::Node(Config& config, Environment environment)
    : core_(std::make_unique<NodeCore>(config, std::move(environment))),
      parts_(std::make_unique<NodeParts>(*core_)) {
    core_->view = &parts_->faces;
    core_->scripts = &parts_->faces.scripts();
    core_->transactions = &parts_->faces.transactions();
    core_->usage = parts_->faces.usage();
}

Node::~Node() = default;

void Node::set_max_open_tables(size_t count) {
    if (!loading()) core_->store->set_max_open_tables(count);
}

bool Node::loading() const {
    return core_->loading.load(std::memory_order_acquire);
}

void Node::take_samples() {
    sample_free_space(*core_);
    const int64_t now_ms = core_->environment.clock.wall_ms();
    if (!core_->load_history.is_due(now_ms)) return;
    const NodeFacts facts = parts_->faces.facts();
    core_->load_history.note(now_ms, {facts.traffic.commands, facts.memory.used, facts.persistence.log_bytes},
                             core_->command_stats);
}

void Node::flush_at_leisure() {
    int64_t& unwritten_since_ms = parts_->unwritten_since_ms;
    Log& log = core_->store->log();
    const int64_t now_ms = core_->environment.clock.wall_ms();
    if (log.buffered_bytes() == 0) {
        unwritten_since_ms = 0;
        return;
    }
    if (unwritten_since_ms == 0 || unwritten_since_ms > now_ms) unwritten_since_ms = now_ms;
    if (!core_->flush_requested.exchange(false) && now_ms - unwritten_since_ms < kLeisureMs) return;
    log.flush();
    unwritten_since_ms = 0;
}

void Node::sync_step() {
    take_samples();
    if (loading() || !core_->store->log_enabled()) return;
    Log& log = core_->store->log();
    core_->disk_health->begin_sync();
    if (log.state() != Log::State::ok) log.retry();
    const bool waited_for = core_->replies_wait_for_log();
    if (waited_for)
        log.flush();
    else
        flush_at_leisure();
    const bool save_is_due = parts_->faces.backups().save_is_due();
    const auto policy = static_cast<AppendFsync>(core_->config.live.appendfsync.load());
    if (core_->sync_requested.exchange(false) || save_is_due || (waited_for && policy != AppendFsync::no)) {
        const auto synced = log.sync();
        if (!synced) parts_->sync_trouble.say(synced.error().message);
        if (save_is_due) parts_->faces.backups().note_save(synced.has_value());
    }
    core_->disk_health->end_sync();
    notify_log_progress(core_->workers_mutex, core_->workers);
}

void Node::on_sync_wanted(std::function<void()> wanted) {
    core_->sync_wanted = std::move(wanted);
}

void Node::on_maintenance_wanted(std::function<void()> wanted) {
    core_->maintenance_wanted = std::move(wanted);
}

int64_t Node::maintenance_step() {
    if (loading()) return StoreMaintenance::kIdleWaitUs;
    if (core_->cluster != nullptr) {
        keep_required_log();
        if (core_->control->has_cluster_time()) parts_->clock_file->save_if_due();
    }
    const bool saving = parts_->faces.backups().run_if_wanted();
    if (parts_->round_file != nullptr) parts_->round_file->step();
    const int64_t wait_us = parts_->maintenance.step(saving);
    if (core_->log_refuses_data()) sample_free_space(*core_);  // for DiskHealth::borrow_space()
    return wait_us;
}

int64_t Node::memory_step() {
    return parts_->resident_limit.step(static_cast<uint64_t>(core_->config.live.maxmemory_bytes.load()));
}

bool Node::warm_step() {
    return !loading() && core_->store->warm_step(kWarmBudget, is_no_tombstone);
}

Result<void> Node::shutdown() {
    if (core_->shared_users) core_->shared_users->store_last_changes();
    if (core_->shared_functions) core_->shared_functions->store_last_changes();
    if (core_->store == nullptr || loading() || core_->leaves_unsaved.load()) return {};
    parts_->faces.backups().save_rdb_at_exit();
    if (core_->store->log_enabled()) core_->store->checkpoint();  // spares the next start the deltas
    if (auto closed = core_->store->log().close(); !closed) return closed;
    return parts_->promise_file != nullptr && has_kept_all() ? parts_->promise_file->note_clean_stop()
                                                             : Result<void>();
}

bool Node::has_kept_all() const {
    return core_->store != nullptr && core_->store->log_enabled() && !core_->leaves_unsaved.load();
}

void Node::shut_down_by_signal(std::string_view directive) {
    if (parts_->faces.backups().shutdown_is_pending() || core_->is_stopping.load())
        return core_->request_stop();
    const std::string options = core_->config.text(directive);
    const auto has = [&](std::string_view word) { return options.find(word) != std::string::npos; };
    // "nosave" holds "save" too.
    const Persistence::ShutdownWish wish{.save = has("save") && !has("nosave"),
                                         .nosave = has("nosave"),
                                         .now = has("now"),
                                         .force = has("force")};
    (void)parts_->faces.backups().request_shutdown(wish);
}

const Clock& Node::clock() const {
    return core_->environment.clock;
}

BusControl* Node::bus_control() {
    return core_->control.get();
}

Config& Node::config() {
    return core_->config;
}
uint64_t Node::connected_clients() const {
    return core_->clients.size();
}

bool Node::serves_clients() const {
    if (core_->cluster == nullptr) return true;
    if (core_->cluster->topology()->ring->state().members.size() < 2) return true;
    return !loading() && core_->cluster->gathered();
}

std::string Node::why_not_ready() const {
    if (core_->is_stopping.load()) return "stopping";
    if (loading() || core_->importing.load()) return "loading";
    if (std::string fault = core_->disk_health->why_not_ready(); !fault.empty()) return fault;
    if (core_->cluster == nullptr) return {};
    const auto seen = core_->control->snapshot();
    if (seen == nullptr) return "loading";
    // Only a sync of the cluster's files blocks that thread. Peers then take this node for down.
    if (core_->environment.clock.monotonic_ns() / 1'000'000 - seen->made_ms > kMaxSnapshotAgeMs)
        return "disk fault: the cluster's control thread does not respond";
    std::string why = seen->why_not_ready(core_->cluster->gathered(), !core_->log_refuses_data());
    if (why.empty() && !reaches_quorum(seen->picture, core_->config.live))
        return "no quorum: too few other nodes are reachable";
    if (why.empty() && replica_logs_fail(*core_->cluster)) return "no quorum: too few replicas can write their logs";
    return why;
}

NodeView& Node::view() {
    return parts_->faces;
}

bool Node::may_connect(bool local, std::string& refusal) {
    if (core_->clients.size() >= static_cast<uint64_t>(core_->config.live.maxclients.load())) {
        refusal = "-ERR max number of clients reached\r\n";
        count_rejected_connection();
        return false;
    }
    if (!local && core_->config.live.protected_mode.load() &&
        core_->users.find(kDefaultUser)->needs_no_password()) {
        refusal =
            "-DENIED Torc runs in protected mode and no password is set for the default user: only "
            "connections from this machine are accepted. Set a password (requirepass), or, if the network is "
            "trusted, turn protected mode off (protected-mode no).\r\n";
        count_rejected_connection();
        return false;
    }
    return true;
}

void Node::count_rejected_connection() {
    core_->rejected_connections.fetch_add(1, std::memory_order_relaxed);
}

}  // namespace torc
