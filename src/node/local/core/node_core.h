// What all workers of a node share. Everything here is safe from any thread; what isn't lives in WorkerCore.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/config/config.h"
#include "base/mutant.h"
#include "base/tls_facts.h"
#include "commands/acl/user_table.h"
#include "commands/keys/migrating_keys.h"
#include "commands/renamed_commands.h"
#include "engine/store.h"
#include "keyspace/watch.h"
#include "node/local/clients/client_memory.h"
#include "node/local/clients/client_pause.h"
#include "node/local/clients/client_registry.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/left_out_file.h"
#include "node/local/core/marked_scripts.h"
#include "node/local/core/memory_overhead.h"
#include "node/local/core/node_environment.h"
#include "node/local/core/running_script.h"
#include "node/local/psync/follow_board.h"
#include "node/local/psync/follower_table.h"
#include "node/local/pubsub/channel_table.h"
#include "node/local/pubsub/held_messages.h"
#include "node/local/pubsub/monitors.h"
#include "node/local/pubsub/notifier.h"
#include "node/local/pubsub/peer_messages.h"
#include "node/local/pubsub/tracking_table.h"
#include "stats/command_stats.h"
#include "stats/error_stats.h"
#include "stats/latency_monitor.h"
#include "stats/load_history.h"
#include "stats/slow_log.h"

namespace torc {

struct MigrationJob;
struct WorkerCore;
class ClusterCore;
class ControlPlane;
class DiskHealth;
class Indexer;
class NodeView;
class PromiseFile;
class ScriptRunner;
class SearchService;
class SharedFunctions;
class SharedUsers;
class Snapshots;
class Transactions;
class UsageStats;
class WatchedDisk;

/// Whether linearizable keys keep the log on (Node::keep_required_log). `on`: it holds all keys.
enum class RequiredLog : uint8_t { no, starting, on };

struct NodeCore {
    NodeCore(Config& config, NodeEnvironment environment);
    ~NodeCore();

    Config& config;
    NodeEnvironment environment;
    const std::unique_ptr<WatchedDisk> store_disk;
    const std::unique_ptr<DiskHealth> disk_health;
    std::unique_ptr<Store> store;
    WatchTable watches;
    ClientRegistry clients;
    ClientMemory client_memory{config.live, clients};
    ChannelTable channels{clients};
    PeerMessages peer_messages{channels, clients, environment.clock.monotonic_ns()};
    std::atomic<unsigned> news_wishes{0};  // KeyNews::Wish
    UserTable users;
    HeldMessages held_messages;
    TrackingTable tracking{clients, users, news_wishes};
    Notifier notifier{channels, tracking, news_wishes};
    FollowBoard follow{environment.clock};
    FollowerTable followers{config, environment.clock, environment.disk, clients, follow, news_wishes};
    std::unique_ptr<Snapshots> snapshots;  // after open()
    RenamedCommands renamed;
    KeyWaits key_waits;
    RunningScript running_script;
    MarkedScripts scripts_past_disk_limit;  // those that have added data although the disk was full
    ClientPause pause;
    MigratingKeys migrating;
    Monitors monitors;
    SlowLog slow_log;
    LatencyMonitor latency;
    CommandStats command_stats;
    ErrorStats error_stats;
    LoadHistory load_history;
    std::atomic<uint64_t> base_memory_bytes{0};  // of a node without keys; doesn't count against maxmemory
    MemoryOverhead memory_overhead{environment.allocator_use};
    uint64_t total_changes() const;  // to this node's copy of the data
    DbId logical_db(DbId physical) const;  // a shard is locked

    std::atomic<bool> loading{true};
    std::atomic<bool> importing{false};
    std::atomic<RequiredLog> required_log{RequiredLog::no};
    /// A sync hangs, and other replicas can do without this one. The log then counts as failing.
    std::atomic<bool> log_is_abandoned{false};
    std::atomic<bool> replays_commands{false};  // of redis-server's append-only files
    std::atomic<bool> active_expire{true};
    std::atomic<bool> expiring_cold{false};  // keys that are on disk only: a task is at it
    std::atomic<uint64_t> expired_cold{0};
    std::atomic<int64_t> started_ms{0};
    std::atomic<uint64_t> disk_free_bytes{0};  // as of the last second
    std::atomic<bool> disk_reports_size{false};

    /// Workers live as long as the maker's threads; registered at their construction.
    mutable std::mutex workers_mutex;
    std::vector<WorkerCore*> workers;
    /// Runs the task on the first worker of a clustered node. The tasks of all threads run in the order of
    /// these calls, which WorkerHost::post() doesn't promise. The task is dropped if that worker hasn't started
    /// or is stopping. Any thread that doesn't hold `workers_mutex`.
    void post_to_first_worker(std::function<void(WorkerCore&)> task) const;
    mutable std::vector<std::function<void(WorkerCore&)>> first_worker_tasks;  // guarded by `workers_mutex`

    /// Runs a job of MIGRATE on another thread. Empty where the node has no network.
    std::function<void(std::shared_ptr<MigrationJob>)> start_migration;
    std::atomic<uint64_t> migrate_sockets{0};  // idle connections to its targets
    /// Empty where the node has no network.
    std::function<TlsFacts()> tls_facts;

    /// Wakes the background sync: someone waits for durability.
    std::function<void()> sync_wanted;
    std::function<void()> maintenance_wanted;
    std::atomic<bool> sync_requested{false};  // once, whatever `appendfsync` says (WAITAOF)
    std::atomic<bool> flush_requested{false};
    std::atomic<bool> is_stopping{false};
    std::atomic<int> exit_code{0};  // after a clean stop
    /// Ends the process, in peace.
    void request_stop() {
        is_stopping.store(true, std::memory_order_relaxed);
        environment.request_stop();
    }
    std::atomic<bool> leaves_unsaved{false};  // SHUTDOWN NOSAVE: what isn't written yet isn't kept

    /// Null without a cluster; made by Node::open().
    std::unique_ptr<ClusterCore> cluster;
    std::unique_ptr<ControlPlane> control;
    std::unique_ptr<SharedUsers> shared_users;
    SharedFunctions* shared_functions = nullptr;
    PromiseFile* promises = nullptr;

    /// Parts of higher layers. Node owns them, and sets these before anything else runs.
    NodeView* view = nullptr;
    ScriptRunner* scripts = nullptr;
    SearchService* search = nullptr;  // after open(), as is its indexer
    Indexer* indexer = nullptr;
    Transactions* transactions = nullptr;
    UsageStats* usage = nullptr;

    std::atomic<uint64_t> rejected_connections{0}, loaded_keys{0};
    LeftOutFile left_out;

    bool log_is_failing() const {
        return !loading.load(std::memory_order_acquire) && store->log_enabled() &&
               (store->log().state() != Log::State::ok || log_is_abandoned.load(std::memory_order_relaxed));
    }
    /// May a change that adds so many bytes be logged now? There may be no log.
    Log::Growth log_growth(uint64_t bytes) const {
        if (!store->log_enabled() || loading.load(std::memory_order_acquire)) return Log::Growth::free;
        const Log::Growth growth = store->log().growth(bytes);
        return growth == Log::Growth::waits && has_reported_full_disk() ? Log::Growth::refused : growth;
    }
    /// Peers don't wait for a node that has told them that it is full.
    [[gnu::cold]] bool has_reported_full_disk() const;
    /// So many bytes of data can't be logged: the log fails, or the disk is full.
    bool log_refuses_data(uint64_t bytes = 1) const {
        return log_is_failing() || log_growth(bytes) == Log::Growth::refused;
    }
    /// Can a change be logged now? There may be no log.
    bool log_takes_more() const {
        return !store->log_enabled() ||
               (!log_is_failing() && store->log().has_room() && log_growth(1) == Log::Growth::free);
    }
    /// True if the log has failed, but its buffer has room for other replicas' cells that a read needs. The
    /// limit is low, because the disk must take the whole buffer before deletions work again.
    bool may_merge_unlogged(uint64_t bytes) const {
        constexpr uint64_t kMaxBytes = 4 << 20;
        return log_is_failing() && store->log().state() != Log::State::ok &&
               store->log().buffered_bytes() + bytes <= kMaxBytes;
    }
    /// Does memory that runs short cost keys?
    bool evicts() const {
        if (config.live.has_automatic_limit()) return false;
        return config.live.maxmemory_policy.load(std::memory_order_relaxed) !=
               static_cast<int>(MaxmemoryPolicy::noeviction);
    }
    /// `appendonly yes`. With `no` and save points there's a log as well, written when there's time.
    bool replies_wait_for_log() const {
        return config.live.appendonly.load(std::memory_order_relaxed) ||
               required_log.load(std::memory_order_relaxed) != RequiredLog::no;
    }
    bool can_log_entries() const { return config.live.appendonly.load() || required_log == RequiredLog::on; }
    bool wants_log() const { return replies_wait_for_log() || !config.text("save").empty(); }
    /// At the end of a turn that changed something: writes the log, or has it written when much is buffered.
    void flush_log();
    bool sync_before_reply() const {
        return config.live.appendfsync.load(std::memory_order_relaxed) ==
               static_cast<int>(AppendFsync::always);
    }
    /// Has the log synced soon, whatever `appendfsync` says. Any thread.
    void request_sync() {
        sync_requested.store(true);
        if (sync_wanted) sync_wanted();
    }
    /// LSN up to which replies may leave.
    Lsn durable_lsn() const {
        if (!replies_wait_for_log()) return UINT64_MAX;
        if (mutant("ack-before-log")) return store->log().last_lsn();
        if (mutant("ack-before-sync")) return store->log().written_lsn();
        return sync_before_reply() ? store->log().synced_lsn() : store->log().written_lsn();
    }
};

}  // namespace torc
