#include "node/local/core/node_core.h"

#include "commands/command_table.h"
#include "control/control_plane.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/shared_users.h"
#include "node/local/core/watched_disk.h"
#include "node/local/core/worker_core.h"
#include "node/local/psync/snapshots.h"

namespace torc {
namespace {

/// A log that no reply waits for is written when it has buffered this much.
constexpr uint64_t kLazyFlushBytes = 1 << 20;

unsigned stat_threads(const Config& config) {
    return static_cast<unsigned>(config.live.io_threads.load());
}

}  // namespace

NodeCore::NodeCore(Config& configuration, NodeEnvironment env)
    : config(configuration),
      environment(std::move(env)),
      store_disk(std::make_unique<WatchedDisk>(environment.disk, environment.clock)),
      disk_health(std::make_unique<DiskHealth>(*this)),
      command_stats(CommandTable::instance().all(), stat_threads(configuration)) {
    started_ms = environment.clock.wall_ms();
}

NodeCore::~NodeCore() = default;

uint64_t NodeCore::total_changes() const {
    std::lock_guard guard(workers_mutex);
    uint64_t changes = cluster != nullptr ? cluster->counters.followed_changes.load() : 0;
    for (const WorkerCore* worker : workers) changes += worker->counters.changes.load();
    return changes;
}

void NodeCore::post_to_first_worker(std::function<void(WorkerCore&)> task) const {
    const std::lock_guard guard(workers_mutex);
    if (workers.empty()) return;
    first_worker_tasks.push_back(std::move(task));
    if (first_worker_tasks.size() > 1) return;
    WorkerCore* const first = workers.front();
    first->host.post([this, first] {
        std::unique_lock taking(workers_mutex);
        const auto tasks = std::exchange(first_worker_tasks, {});
        taking.unlock();
        if (first->coordinator == nullptr) return;
        for (const auto& each : tasks) each(*first);
    });
}

DbId NodeCore::logical_db(DbId physical) const {
    const auto databases = static_cast<unsigned>(config.live.databases.load(std::memory_order_relaxed));
    for (unsigned db = 0; db < databases; ++db)
        if (store->physical_db(db) == physical) return static_cast<DbId>(db);
    return physical;
}

void NodeCore::flush_log() {
    if (!store->log_enabled()) return;
    Log& log = store->log();
    if (replies_wait_for_log()) {
        if (log.written_lsn() < log.last_lsn()) log.flush();
    } else if (log.buffered_bytes() > kLazyFlushBytes && !flush_requested.exchange(true) && sync_wanted) {
        sync_wanted();
    }
}

bool NodeCore::has_reported_full_disk() const {
    return cluster != nullptr && cluster->disk == DiskState::full;
}

}  // namespace torc
