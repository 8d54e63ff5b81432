#include "node/node_faces.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/config/file_paths.h"
#include "base/memory/allocator.h"
#include "base/memory/machine_limits.h"
#include "base/text/split.h"
#include "keyspace/cells/average_ttl.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/search/search_service.h"
#include "node/store_maintenance.h"

namespace torc {
namespace {

CpuFacts cpu_facts() {
    CpuFacts facts;
    rusage usage{};
    getrusage(RUSAGE_SELF, &usage);
    const auto seconds = [](const timeval& t) { return static_cast<double>(t.tv_sec) + t.tv_usec / 1e6; };
    facts.user = facts.main_user = seconds(usage.ru_utime);
    facts.system = facts.main_system = seconds(usage.ru_stime);
    return facts;
}

}  // namespace

NodeFaces::NodeFaces(NodeCore& node, const StoreMaintenance& maintenance)
    : node_(node),
      maintenance_(maintenance),
      clients_(node),
      backups_(node),
      usage_(static_cast<unsigned>(node.config.live.io_threads.load()), cpu_facts) {}

TrafficFacts NodeFaces::sums() const {
    TrafficFacts sums;
    sums.connections = node_.clients.accepted();
    sums.rejected_connections = node_.rejected_connections.load();
    {
        std::lock_guard guard(node_.workers_mutex);
        for (const WorkerCore* worker : node_.workers) {
            sums.commands += worker->traffic.commands.load();
            sums.input_bytes += worker->traffic.input_bytes.load();
            sums.output_bytes += worker->traffic.output_bytes.load();
            sums.hits += worker->counters.hits.load();
            sums.misses += worker->counters.misses.load();
            sums.expired_keys += worker->counters.expired.load();
            sums.expired_fields += worker->counters.expired_fields.load();
            sums.evicted_keys += worker->counters.evicted.load();
            sums.reads += worker->traffic.reads.load();
            sums.writes += worker->traffic.writes.load();
            sums.longest_turn_ns = std::max(sums.longest_turn_ns, worker->longest_turn_ns.load());
        }
    }
    const StoreStats store = node_.store->stats();
    sums.evicted_keys += store.evicted_keys;
    sums.expired_keys += node_.expired_cold.load();
    sums.unloaded_keys = store.unloaded_keys;
    return sums;
}

const Clock& NodeFaces::clock() const {
    return node_.environment.clock;
}
Config& NodeFaces::config() {
    return node_.config;
}
Channels& NodeFaces::channels() {
    return node_.channels;
}
Tracking& NodeFaces::tracking() {
    return node_.tracking;
}
UserTable& NodeFaces::users() {
    return node_.users;
}
SlowLogView& NodeFaces::slow_log() {
    return node_.slow_log;
}
LatencyView& NodeFaces::latency() {
    return node_.latency;
}
CommandStatsView& NodeFaces::command_stats() {
    return node_.command_stats;
}
ErrorStatsView& NodeFaces::error_stats() {
    return node_.error_stats;
}
Following& NodeFaces::following() {
    return node_.follow;
}

LoadHistoryView& NodeFaces::load_history() {
    return node_.load_history;
}
SearchAccess* NodeFaces::search() {
    return node_.search;
}

Followers* NodeFaces::followers() {
    return &node_.followers;
}
ClusterView* NodeFaces::cluster() {
    return node_.cluster == nullptr ? nullptr : &cluster_;
}

namespace {

std::string make_run_id(uint64_t seed) {
    Rng rng(seed);
    std::string id(40, '0');
    for (char& digit : id) digit = "0123456789abcdef"[rng.below(16)];
    return id;
}

void add_tcp_listener(ServerFacts& facts, std::string_view kind, int64_t port, const std::string& binds) {
    ServerFacts::Listener& listener = facts.listeners.emplace_back();
    listener.kind = kind;
    listener.port = port;
    listener.binds = words_in(binds, " ");
}

ServerFacts server_facts(const NodeCore& node) {
    ServerFacts facts;
    facts.run_id = make_run_id(node.environment.random_seed ^ static_cast<uint64_t>(node.started_ms.load()));
    utsname name{};
    if (uname(&name) == 0) facts.os = fmt::format("{} {} {}", name.sysname, name.release, name.machine);
    char path[4096];
    const ssize_t length = readlink("/proc/self/exe", path, sizeof path);
    if (length > 0) facts.executable.assign(path, static_cast<size_t>(length));
    facts.process_id = getpid();
    const int64_t port = std::atoll(node.config.text("port").c_str());
    const int64_t tls_port = std::atoll(node.config.text("tls-port").c_str());
    facts.port = port != 0 ? port : tls_port;
    facts.started_ms = node.environment.clock.wall_ms() - node.environment.clock.uptime_ms();
    facts.lru_clock = static_cast<uint32_t>(node.environment.clock.wall_ms() / 1000) & 0xffffff;
    if (port != 0) add_tcp_listener(facts, "tcp", port, node.config.text("bind"));
    if (const std::string socket = file_to_create(node.config, "unixsocket"); !socket.empty()) {
        ServerFacts::Listener& listener = facts.listeners.emplace_back();
        listener.kind = "unix";
        listener.binds.push_back(socket);
    }
    if (tls_port != 0) add_tcp_listener(facts, "tls", tls_port, node.config.text("bind"));
    return facts;
}

void add_table_facts(const Store& store, PersistenceFacts& facts) {
    const TableStats tables = store.table_stats();
    facts.tables = tables.tables;
    facts.damaged_tables = tables.damaged_tables;
    facts.table_keys = tables.keys;
    facts.table_bytes = tables.file_bytes;
    facts.table_memory_bytes = tables.memory_bytes;
    facts.table_merges = tables.merges;
    facts.failed_table_merges = tables.failed_merges;
    facts.table_bytes_written = tables.bytes_written;
    facts.table_reads = tables.block_reads;
    facts.table_false_positives = tables.false_positives;
    facts.tables_at_rest = !store.has_tables() || store.tables_are_at_rest();
}

PersistenceFacts persistence_facts(const NodeCore& node, const BackupRunner& backups,
                                   const StoreMaintenance& maintenance) {
    PersistenceFacts facts;
    facts.loading = node.loading.load() || node.importing.load();
    facts.loading_started_s = node.started_ms.load() / 1000;
    const uint64_t saved_changes = backups.changes_at_save();
    facts.changes_since_backup = node.total_changes() - saved_changes;
    facts.backup_running = backups.backup_running();
    facts.backup_started_s = backups.started_seconds();
    facts.last_backup_s = backups.last_backup_seconds();
    facts.last_backup_seconds = backups.last_duration_seconds();
    facts.last_backup_ok = backups.last_save_ok();
    facts.backups = backups.saves();
    facts.loaded_keys = node.loaded_keys.load();
    facts.left_out_keys = node.left_out.keys();
    facts.left_out_others = node.left_out.others();
    facts.log_enabled = node.replies_wait_for_log();
    const StoreStats store = node.store->stats();
    facts.cold_keys = store.keys - store.resident_keys;
    facts.cold_reads = store.cold_reads;
    facts.damaged_reads = store.damaged_reads;
    facts.log_bytes = node.store->segments().total_bytes();
    if (node.disk_reports_size.load()) facts.disk_free_bytes = node.disk_free_bytes.load();
    facts.loading_total_bytes = facts.log_bytes;
    facts.loading_loaded_bytes =
        static_cast<uint64_t>(static_cast<double>(facts.log_bytes) * node.store->load_progress());
    if (facts.loading) return facts;
    facts.last_write_ok = !node.store->log_enabled() || node.store->log().state() == Log::State::ok;
    facts.log_live_bytes = node.store->segments().live_bytes();
    facts.log_buffered_bytes = node.store->log().buffered_bytes();
    facts.log_segments = node.store->segments().list().size();
    facts.log_bytes_written = node.store->log().bytes_written();
    const CompactionStats compaction = maintenance.compaction_stats();
    facts.compactions = compaction.jobs;
    facts.compaction_bytes = compaction.bytes_copied;
    const CheckpointStats checkpoints = node.store->checkpoint_stats();
    facts.dirty_pages = checkpoints.dirty_pages;
    facts.dirty_page_bytes = checkpoints.dirty_bytes;
    facts.checkpoints = checkpoints.checkpoints;
    facts.checkpoint_bytes = checkpoints.checkpoint_bytes;
    add_table_facts(*node.store, facts);
    const ScrubStats scrub = maintenance.scrub_stats();
    facts.scrub_rounds = scrub.rounds;
    facts.scrub_bytes = scrub.bytes;
    facts.scrub_damaged_records = scrub.damaged_records;
    facts.scrub_unreadable_ranges = scrub.unreadable_ranges;
    return facts;
}

ClientFacts client_facts(NodeCore& node) {
    ClientFacts facts;
    facts.connected = node.clients.size();
    facts.migrate_sockets = node.migrate_sockets.load();
    facts.awaited_keys = node.key_waits.key_count();
    node.clients.for_each([&](ClientState& client) {
        facts.blocked += client.block_status.is_blocked() || client.paused.load() ? 1 : 0;
        facts.listening += is_listening(client) ? 1 : 0;
        facts.tracking += client.tracking.on ? 1 : 0;
        facts.watching += client.watched_keys.load() != 0 ? 1 : 0;
        facts.watched_keys += client.watched_keys.load();
        facts.memory_bytes += client.total_memory.load();
        facts.max_input_buffer = std::max(facts.max_input_buffer, client.input_bytes.load());
        facts.max_output_buffer = std::max(facts.max_output_buffer, client.output_bytes.load());
    });

    facts.channels = node.channels.size(ChannelKind::channel);
    facts.tracked_keys = node.tracking.keys();
    facts.tracked_items = node.tracking.items();
    facts.tracked_prefixes = node.tracking.prefixes();
    facts.patterns = node.channels.size(ChannelKind::pattern);
    facts.shard_channels = node.channels.size(ChannelKind::shard);
    return facts;
}

MemoryFacts memory_facts(const NodeCore& node, uint64_t log_buffer_bytes, uint64_t client_bytes) {
    MemoryFacts facts;
    const StoreStats store = node.store->stats();
    facts.record_bytes = store.record_bytes;
    facts.index_bytes = store.index_bytes;
    facts.keys = store.keys;
    facts.log_buffer_bytes = log_buffer_bytes;
    const AllocatorUse use = node.environment.allocator_use ? node.environment.allocator_use() : AllocatorUse{};
    facts.used = use.allocated != 0 ? use.allocated
                                    : store.record_bytes + store.index_bytes + log_buffer_bytes + client_bytes;
    facts.startup = node.base_memory_bytes;
    facts.rss = process_resident_bytes();
    facts.allocator_allocated = facts.used;
    facts.allocator_active = use.active != 0 ? use.active : facts.rss;
    facts.allocator_resident = use.resident != 0 ? use.resident : facts.rss;
    facts.machine_total = usable_memory_bytes();
    facts.allocator = allocator_name();
    return facts;
}

}  // namespace

ScriptFacts NodeFaces::script_facts() const {
    ScriptFacts facts;
    const ScriptCache::Stats cache = scripts_.cache_stats();
    facts.scripts = cache.scripts;
    facts.script_bytes = cache.bytes;
    facts.evicted_scripts = cache.evicted;
    facts.conflicts = node_.running_script.conflicts.load(std::memory_order_relaxed);
    facts.script_memory = scripts_.memory_bytes();
    facts.function_memory = functions_.memory_bytes();
    for (const auto& library : functions_.libraries()) {
        ++facts.libraries;
        facts.functions += library->functions.size();
        facts.function_bytes += library->code.size();
    }
    return facts;
}

NodeFacts NodeFaces::facts() const {
    NodeFacts facts;
    const TrafficFacts now = sums();
    const int64_t now_ms = node_.environment.clock.wall_ms();
    facts.server = server_facts(node_);
    facts.cpu = cpu_facts();
    facts.scripts = script_facts();
    if (node_.tls_facts) facts.tls = node_.tls_facts();
    facts.persistence = persistence_facts(node_, backups_, maintenance_);
    backup_service_.add_facts(facts.persistence);
    facts.clients = client_facts(node_);
    facts.memory = memory_facts(node_, facts.persistence.log_buffered_bytes, facts.clients.memory_bytes);

    std::lock_guard guard(mutex_);
    peak_bytes_ = std::max(peak_bytes_, facts.memory.used);
    facts.memory.peak = peak_bytes_;
    facts.traffic = traffic_facts(now, now_ms);
    return facts;
}

TrafficFacts NodeFaces::traffic_facts(const TrafficFacts& now, int64_t now_ms) const {
    TrafficFacts traffic = now;
    for (const auto counter :
         {&TrafficFacts::connections, &TrafficFacts::rejected_connections, &TrafficFacts::commands,
          &TrafficFacts::input_bytes, &TrafficFacts::output_bytes, &TrafficFacts::hits, &TrafficFacts::misses,
          &TrafficFacts::expired_keys, &TrafficFacts::expired_fields, &TrafficFacts::evicted_keys,
          &TrafficFacts::unloaded_keys})
        traffic.*counter -= baseline_.*counter;
    const ClientMemory& limits = node_.client_memory;
    traffic.evicted_clients = limits.closed(Excess::client_memory);
    traffic.query_buffer_limit_disconnections = limits.closed(Excess::query_limit) + limits.closed(Excess::unauthenticated);
    traffic.output_buffer_limit_disconnections =
        limits.closed(Excess::output_limit) + limits.closed(Excess::unsent_replies);
    update_rates(now, now_ms);
    traffic.commands_per_second = rates_.commands_per_second;
    traffic.input_kbps = rates_.input_kbps;
    traffic.output_kbps = rates_.output_kbps;
    return traffic;
}

void NodeFaces::update_rates(const TrafficFacts& now, int64_t now_ms) const {
    rate_at_ms_ = std::min(rate_at_ms_, now_ms);  // the clock may have been set back
    if (now_ms - rate_at_ms_ < 1000) return;
    const double seconds = static_cast<double>(now_ms - rate_at_ms_) / 1000;
    const TrafficFacts before = std::exchange(rates_, now);
    rates_.commands_per_second =
        static_cast<uint64_t>(static_cast<double>(now.commands - before.commands) / seconds);
    rates_.input_kbps = static_cast<double>(now.input_bytes - before.input_bytes) / 1024 / seconds;
    rates_.output_kbps = static_cast<double>(now.output_bytes - before.output_bytes) / 1024 / seconds;
    rate_at_ms_ = now_ms;
}

std::vector<DatabaseFacts> NodeFaces::databases() const {
    std::vector<DatabaseFacts> all;
    if (node_.cluster != nullptr) {
        // This node's share, copies of others' keys included: records are cells, of which some are
        // tombstones.
        const auto topology = node_.cluster->topology();
        for (unsigned db = 0; db < node_.cluster->databases; ++db) {
            DatabaseFacts facts{.db = db};
            const DbId stored = topology->ring->state().databases.stored(static_cast<DbId>(db));
            for (ShardId shard = 0; shard < kShards; ++shard) {
                const DatabaseSizes& sizes = node_.cluster->cells[shard].by_db;
                const int64_t keys = sizes.keys(stored);
                if (keys <= 0 || !topology->ring->owns(node_.cluster->self, shard)) continue;
                facts.keys += static_cast<uint64_t>(keys);
                facts.expires +=
                    static_cast<uint64_t>(std::max<int64_t>(sizes.with_expiry(stored), 0));
            }
            if (facts.expires != 0)
                facts.average_ttl_ms =
                    average_ttl_ms(*node_.store, *node_.cluster, stored, node_.environment.clock.wall_ms());
            if (facts.keys != 0) all.push_back(facts);
        }
        return all;
    }
    const auto count = static_cast<unsigned>(node_.config.live.databases.load());
    for (unsigned db = 0; db < count; ++db) {
        const DbId physical = node_.store->physical_db(db);
        const uint64_t keys = node_.store->db_size(physical);
        if (keys == 0) continue;
        all.push_back({db, keys, node_.store->db_expires(physical),
                       node_.store->average_ttl_ms(physical, node_.environment.clock.wall_ms())});
    }
    return all;
}

void NodeFaces::reset_stats() {
    node_.users.reset_refusal_counts();
    scripts_.reset_stats();
    node_.running_script.conflicts.store(0, std::memory_order_relaxed);
    usage_.reset_slots();
    node_.client_memory.reset_counts();
    {
        std::lock_guard guard(node_.workers_mutex);
        for (WorkerCore* worker : node_.workers) worker->longest_turn_ns = 0;
    }
    const TrafficFacts now = sums();
    std::lock_guard guard(mutex_);
    baseline_ = now;
    peak_bytes_ = 0;
}

void NodeFaces::start_monitor(ClientState& client) {
    client.monitor = true;
    if (const auto inbox = node_.clients.inbox_of(client.id)) node_.monitors.add(inbox);
}

void NodeFaces::set_active_expire(bool on) {
    node_.active_expire = on;
}

void NodeFaces::purge_memory() {
    release_free_memory();
}

}  // namespace torc
