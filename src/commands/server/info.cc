// INFO: the node's facts in Redis' sections and field names, which monitoring tools parse by name. Fields of
// features that Torc doesn't have yet are there with the value that Redis shows when they're unused, so that
// nobody's parser stumbles. The sections torc, linearizable, groups and doctor are ours.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "base/config/config.h"
#include "base/config/config_file.h"
#include "base/text/split.h"
#include "base/time.h"
#include "base/version.h"
#include "commands/acl/user_table.h"
#include "commands/call.h"
#include "commands/cluster/cluster_info.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/shown_role.h"
#include "commands/cluster_view.h"
#include "commands/diagnostics.h"
#include "commands/families.h"
#include "commands/followers.h"
#include "commands/following.h"
#include "commands/node_view.h"
#include "commands/search/search_report.h"
#include "commands/server/built_in_modules.h"
#include "commands/server/info_doctor.h"
#include "commands/server/info_keyspace.h"
#include "commands/server/info_text.h"
#include "commands/usage_view.h"

namespace torc {
namespace {
namespace info_cc {

/// What the sections are written from: facts are gathered once for all of them.
struct InfoSource {
    NodeView& node;
    const NodeFacts facts;
    const int64_t now_ms;
    const Call& call;
};

double ratio(uint64_t part, uint64_t whole) {
    return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

void server(const InfoSource& from, InfoText& out) {
    const ServerFacts& server = from.facts.server;
    out.section("Server");
    out.field("redis_version", kRedisVersion);
    out.field("redis_git_sha1", kTorcCommit);
    out.field("redis_git_dirty", kTorcIsDirty ? 1 : 0);
    out.field("redis_build_id", "0");
    out.field("torc_version", kTorcVersion);
    out.field("redis_mode", reports_cluster_mode(from.call) ? "cluster" : "standalone");
    out.field("os", server.os);
    out.field("arch_bits", sizeof(void*) * 8);
    out.field("monotonic_clock", "POSIX clock_gettime");
    out.field("multiplexing_api", "epoll");
    out.field("atomicvar_api", "c11-builtin");
    out.field("gcc_version", "{}.{}.{}", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__);
    out.field("process_id", server.process_id);
    out.field("process_supervised", "no");
    out.field("run_id", server.run_id);
    const bool is_cluster_port = from.call.client.port_view == PortView::cluster_node;
    out.field("tcp_port", is_cluster_port ? from.node.config().live.cluster_client_port.load() : server.port);
    out.field("server_time_usec", from.node.clock().wall_us());
    const int64_t up_seconds = (from.now_ms - server.started_ms) / 1000;
    out.field("uptime_in_seconds", up_seconds);
    out.field("uptime_in_days", up_seconds / 86400);
    const int64_t hz = from.node.config().live.hz;
    out.field("hz", hz);
    out.field("configured_hz", hz);
    out.field("lru_clock", server.lru_clock);
    out.field("executable", server.executable);
    out.field("config_file", from.node.config().file_path());
    if (const std::string zone = from.node.config().text("availability-zone"); !zone.empty())
        out.field("availability_zone", quote_config_word(zone));
    out.field("io_threads_active", from.node.config().live.io_threads > 1);
    for (size_t i = 0; i < server.listeners.size(); ++i) {
        const auto& listener = server.listeners[i];
        std::string binds;
        for (const std::string& bind : listener.binds) binds += ",bind=" + bind;
        if (listener.port != 0) binds += fmt::format(",port={}", listener.port);
        out.field(fmt::format("listener{}", i), "name={}{}", listener.kind, binds);
    }
}

void clients(const InfoSource& from, InfoText& out) {
    const ClientFacts& clients = from.facts.clients;
    out.section("Clients");
    out.field("connected_clients", clients.connected);
    out.field("cluster_connections",
              reports_cluster_mode(from.call) ? from.node.cluster()->links().size() : 0);
    out.field("maxclients", from.node.config().live.maxclients.load());
    out.field("client_recent_max_input_buffer", clients.max_input_buffer);
    out.field("client_recent_max_output_buffer", clients.max_output_buffer);
    out.field("blocked_clients", clients.blocked);
    out.field("tracking_clients", clients.tracking);
    out.field("pubsub_clients", clients.listening);
    out.field("watching_clients", clients.watching);
    out.field("clients_in_timeout_table", clients.in_timeout_table);
    out.field("total_watched_keys", clients.watched_keys);
    out.field("total_blocking_keys", clients.awaited_keys);
    out.field("total_blocking_keys_on_nokey", 0);
}

void memory(const InfoSource& from, InfoText& out) {
    const MemoryFacts& memory = from.facts.memory;
    const uint64_t search_bytes = search_bytes_of(from.node);
    const uint64_t overhead = memory.startup + memory.index_bytes + from.facts.clients.memory_bytes +
                              memory.log_buffer_bytes + search_bytes;
    const uint64_t dataset = memory.used > overhead ? memory.used - overhead : 0;
    const uint64_t beyond_startup = memory.used > memory.startup ? memory.used - memory.startup : 0;
    out.section("Memory");
    out.bytes("used_memory", memory.used);
    out.bytes("used_memory_rss", memory.rss);
    out.bytes("used_memory_peak", memory.peak);
    out.field("used_memory_peak_perc", "{:.2f}%", ratio(memory.used, memory.peak) * 100);
    out.field("used_memory_overhead", overhead);
    out.field("used_memory_startup", memory.startup);
    out.field("used_memory_dataset", dataset);
    out.field("used_memory_dataset_perc", "{:.2f}%", ratio(dataset, beyond_startup) * 100);
    out.field("allocator_allocated", memory.allocator_allocated);
    out.field("allocator_active", memory.allocator_active);
    out.field("allocator_resident", memory.allocator_resident);
    out.bytes("total_system_memory", memory.machine_total);
    const ScriptFacts& scripts = from.facts.scripts;
    out.field("used_memory_vm_eval", scripts.script_memory);
    out.bytes("used_memory_lua", scripts.script_memory);
    out.field("used_memory_scripts_eval", scripts.script_bytes);
    out.field("number_of_cached_scripts", scripts.scripts);
    out.field("number_of_functions", scripts.functions);
    out.field("number_of_libraries", scripts.libraries);
    out.field("used_memory_vm_functions", scripts.function_memory);
    out.bytes("used_memory_vm_total", scripts.script_memory + scripts.function_memory);
    out.field("used_memory_functions", scripts.function_bytes);
    out.bytes("used_memory_scripts", scripts.script_bytes + scripts.function_bytes);
    out.bytes("used_memory_search", search_bytes);
    out.bytes("maxmemory", static_cast<uint64_t>(from.node.config().live.configured_maxmemory_bytes.load()));
    out.field("maxmemory_effective", static_cast<uint64_t>(from.node.config().live.maxmemory_bytes.load()));
    out.field("maxmemory_policy", from.node.config().text("maxmemory-policy"));
    out.field("allocator_frag_ratio", "{:.2f}", ratio(memory.allocator_active, memory.allocator_allocated));
    out.field("allocator_frag_bytes",
              static_cast<int64_t>(memory.allocator_active - memory.allocator_allocated));
    out.field("allocator_rss_ratio", "{:.2f}", ratio(memory.allocator_resident, memory.allocator_active));
    out.field("allocator_rss_bytes",
              static_cast<int64_t>(memory.allocator_resident - memory.allocator_active));
    out.field("rss_overhead_ratio", "{:.2f}", ratio(memory.rss, memory.allocator_resident));
    out.field("rss_overhead_bytes", static_cast<int64_t>(memory.rss - memory.allocator_resident));
    out.field("mem_fragmentation_ratio", "{:.2f}", ratio(memory.rss, memory.used));
    out.field("mem_fragmentation_bytes", static_cast<int64_t>(memory.rss - memory.used));
    const SearchFacts search = search_facts_of(from.node);
    out.field("mem_not_counted_for_evict",
              memory.startup + memory.log_buffer_bytes + search.query_bytes + search.cursor_bytes);
    out.zeros({"mem_replication_backlog", "mem_total_replication_buffers", "mem_clients_slaves"});
    out.field("mem_clients_normal", from.facts.clients.memory_bytes);
    out.field("mem_cluster_links", 0);
    out.field("mem_aof_buffer", memory.log_buffer_bytes);
    out.field("mem_allocator", memory.allocator);
    out.field("active_defrag_running", 0);
    out.field("lazyfree_pending_objects", memory.lazyfree_pending);
    out.field("lazyfreed_objects", memory.lazyfreed);
}

void persistence(const InfoSource& from, InfoText& out) {
    const PersistenceFacts& facts = from.facts.persistence;
    const int64_t now_s = from.now_ms / 1000;
    out.section("Persistence");
    out.field("loading", facts.loading);
    out.zeros({"async_loading", "current_cow_peak", "current_cow_size", "current_cow_size_age"});
    out.field("current_fork_perc", "0.00");
    out.zeros({"current_save_keys_processed", "current_save_keys_total"});
    out.field("rdb_changes_since_last_save", facts.changes_since_backup);
    out.field("rdb_bgsave_in_progress", facts.backup_running);
    out.field("rdb_last_save_time", facts.last_backup_s);
    out.field("rdb_last_bgsave_status", facts.last_backup_ok ? "ok" : "err");
    out.field("rdb_last_bgsave_time_sec", facts.last_backup_seconds);
    out.field("rdb_current_bgsave_time_sec", facts.backup_running ? now_s - facts.backup_started_s : -1);
    out.field("rdb_saves", facts.backups);
    out.field("rdb_last_cow_size", 0);
    out.field("rdb_last_load_keys_expired", facts.expired_at_load);
    out.field("rdb_last_load_keys_loaded", facts.loaded_keys);
    out.field("aof_enabled", facts.log_enabled);
    out.zeros({"aof_rewrite_in_progress", "aof_rewrite_scheduled"});
    out.field("aof_last_rewrite_time_sec", -1);
    out.field("aof_current_rewrite_time_sec", -1);
    out.field("aof_last_bgrewrite_status", "ok");
    out.zeros({"aof_rewrites", "aof_rewrites_consecutive_failures"});
    out.field("aof_last_write_status", facts.last_write_ok ? "ok" : "err");
    out.field("aof_last_cow_size", 0);
    out.zeros({"module_fork_in_progress", "module_fork_last_cow_size"});
    if (facts.log_enabled) {
        out.field("aof_current_size", facts.log_bytes);
        out.field("aof_base_size", facts.log_live_bytes);
        out.field("aof_pending_rewrite", 0);
        out.field("aof_buffer_length", facts.log_buffered_bytes);
        out.zeros({"aof_pending_bio_fsync", "aof_delayed_fsync"});
    }
    if (!facts.loading) return;
    const double done = ratio(facts.loading_loaded_bytes, facts.loading_total_bytes);
    const double seconds = static_cast<double>(std::max<int64_t>(now_s - facts.loading_started_s, 0));
    out.field("loading_start_time", facts.loading_started_s);
    out.field("loading_total_bytes", facts.loading_total_bytes);
    out.field("loading_rdb_used_mem", 0);
    out.field("loading_loaded_bytes", facts.loading_loaded_bytes);
    out.field("loading_loaded_perc", "{:.2f}", done * 100);
    out.field("loading_eta_seconds", done > 0 ? std::llround(seconds / done - seconds) : 1);
}

Followers::Facts followers_of(const InfoSource& from) {
    const Followers* const all = from.node.followers();
    return all == nullptr ? Followers::Facts{} : all->facts();
}

void stats(const InfoSource& from, InfoText& out) {
    const TrafficFacts& traffic = from.facts.traffic;
    out.section("Stats");
    out.field("total_connections_received", traffic.connections);
    out.field("total_commands_processed", traffic.commands);
    out.field("instantaneous_ops_per_sec", traffic.commands_per_second);
    out.field("total_net_input_bytes", traffic.input_bytes);
    out.field("total_net_output_bytes", traffic.output_bytes);
    out.zeros({"total_net_repl_input_bytes", "total_net_repl_output_bytes"});
    out.field("instantaneous_input_kbps", "{:.2f}", traffic.input_kbps);
    out.field("instantaneous_output_kbps", "{:.2f}", traffic.output_kbps);
    out.field("instantaneous_input_repl_kbps", "0.00");
    out.field("instantaneous_output_repl_kbps", "0.00");
    out.field("rejected_connections", traffic.rejected_connections);
    const Followers::Facts followers = followers_of(from);
    out.field("sync_full", followers.full_syncs);
    out.field("sync_partial_ok", followers.partial_syncs);
    out.field("sync_partial_err", followers.refused_partial_syncs);
    out.field("expired_subkeys", traffic.expired_fields);
    out.field("expired_keys", traffic.expired_keys);
    out.field("expired_stale_perc", "0.00");
    out.field("expired_time_cap_reached_count", 0);
    out.field("expire_cycle_cpu_milliseconds", traffic.expire_cycle_ms);
    out.field("evicted_keys", traffic.evicted_keys);
    out.field("evicted_clients", traffic.evicted_clients);
    out.field("evicted_scripts", from.facts.scripts.evicted_scripts);
    out.field("script_conflicts", from.facts.scripts.conflicts);
    out.field("total_eviction_exceeded_time", traffic.eviction_exceeded_ms);
    out.field("current_eviction_exceeded_time", traffic.eviction_exceeding_ms);
    out.field("keyspace_hits", traffic.hits);
    out.field("keyspace_misses", traffic.misses);
    out.field("pubsub_channels", from.facts.clients.channels);
    out.field("pubsub_patterns", from.facts.clients.patterns);
    out.field("pubsubshard_channels", from.facts.clients.shard_channels);
    out.zeros({"latest_fork_usec", "total_forks"});
    out.field("migrate_cached_sockets", from.facts.clients.migrate_sockets);
    out.zeros({"slave_expires_tracked_keys",
               "active_defrag_hits", "active_defrag_misses", "active_defrag_key_hits",
               "active_defrag_key_misses", "total_active_defrag_time", "current_active_defrag_time"});
    out.field("tracking_total_keys", from.facts.clients.tracked_keys);
    out.field("tracking_total_items", from.facts.clients.tracked_items);
    out.field("tracking_total_prefixes", from.facts.clients.tracked_prefixes);
    out.field("unexpected_error_replies", from.node.following().facts().refused);
    out.field("total_error_replies", from.node.error_stats().total());
    out.field("dump_payload_sanitizations", 0);
    out.field("total_reads_processed", traffic.reads);
    out.field("total_writes_processed", traffic.writes);
    out.zeros({"io_threaded_reads_processed", "io_threaded_writes_processed"});
    out.field("client_query_buffer_limit_disconnections", traffic.query_buffer_limit_disconnections);
    out.field("client_output_buffer_limit_disconnections", traffic.output_buffer_limit_disconnections);
    out.zeros({"reply_buffer_shrinks", "reply_buffer_expands", "eventloop_cycles", "eventloop_duration_sum",
               "eventloop_duration_cmd_sum", "instantaneous_eventloop_cycles_per_sec",
               "instantaneous_eventloop_duration_usec"});
    out.field("eventloop_duration_max", traffic.longest_turn_ns / 1000);
    const UserTable& users = from.node.users();
    out.field("acl_access_denied_auth", users.refusal_count("auth"));
    out.field("acl_access_denied_cmd", users.refusal_count("command"));
    out.field("acl_access_denied_key", users.refusal_count("key"));
    out.field("acl_access_denied_channel", users.refusal_count("channel"));
    out.field("acl_access_denied_tls_cert", users.refusal_count("tls-cert"));
}

void write_followers(const Followers::Facts& facts, InfoText& out) {
    out.field("connected_slaves", facts.followers.size());
    if (facts.good_replicas) out.field("min_slaves_good_slaves", *facts.good_replicas);
    for (size_t i = 0; i < facts.followers.size(); ++i) {
        const Followers::Fact& one = facts.followers[i];
        out.field(fmt::format("slave{}", i), "ip={},port={},state={},offset={},lag={}", one.address, one.port,
                  one.state, one.offset, one.lag_seconds);
    }
}

/// On a cluster `slave<n>` lists other nodes, so that no client takes a Redis replica for one of them.
void write_redis_replicas(const Followers::Facts& facts, InfoText& out) {
    out.field("redis_replicas", facts.followers.size());
    for (size_t i = 0; i < facts.followers.size(); ++i) {
        const Followers::Fact& one = facts.followers[i];
        out.field(fmt::format("redis_replica{}", i), "ip={},port={},state={},lag={},keys_behind={},bytes_behind={}",
                  one.address, one.port, one.state, one.lag_seconds, facts.unsent_keys,
                  facts.offset - std::min(facts.offset, one.offset));
    }
}

/// What monitoring tools ask of a replica.
void write_source(const InfoSource& from, const FollowFacts& facts, bool is_read_only, InfoText& out) {
    const auto seconds_since = [&](int64_t then_ms) {
        return then_ms == 0 ? -1 : std::max<int64_t>(from.now_ms - then_ms, 0) / 1000;
    };
    const bool is_up = facts.stage == FollowFacts::Stage::connected;
    const bool syncs = facts.stage == FollowFacts::Stage::sync;
    const Config& config = from.node.config();
    out.field("master_host", facts.host);
    out.field("master_port", facts.port);
    out.field("master_link_status", is_up ? "up" : "down");
    out.field("master_last_io_seconds_ago", is_up ? seconds_since(facts.heard_ms) : -1);
    out.field("master_sync_in_progress", syncs ? 1 : 0);
    out.field("slave_read_repl_offset", facts.offset);
    out.field("slave_repl_offset", facts.offset);
    if (syncs) {
        const int64_t all = facts.snapshot_bytes, read = facts.snapshot_read_bytes;
        out.field("master_sync_total_bytes", all);
        out.field("master_sync_read_bytes", read);
        out.field("master_sync_left_bytes", all - read);
        out.field("master_sync_perc", "{:.2f}", all == 0 ? 0 : 100 * static_cast<double>(read) / static_cast<double>(all));
        out.field("master_sync_last_io_seconds_ago", seconds_since(facts.heard_ms));
    }
    if (!is_up) out.field("master_link_down_since_seconds", seconds_since(facts.down_since_ms));
    if (!is_up && !facts.error.empty()) out.field("master_link_error", facts.error);
    out.field("slave_priority", config.text("replica-priority"));
    out.field("slave_read_only", is_read_only ? 1 : 0);
    out.field("replica_announced", config.text("replica-announced") == "yes" ? 1 : 0);
}

void replication(const InfoSource& from, InfoText& out) {
    const FollowFacts followed = from.node.following().facts();
    const Followers::Facts followers = followers_of(from);
    const bool has_own_stream =
        !followed.follows() && !followers.stream.empty() && from.node.cluster() == nullptr;
    const std::string& history = has_own_stream ? followers.stream : followed.history;
    out.section("Replication");
    const std::optional<FollowFacts> primary = shown_primary(from.node, from.call.client.port_view);
    out.field("role", followed.follows() || primary ? "slave" : "master");
    if (followed.follows()) write_source(from, followed, from.node.config().live.replica_read_only.load(), out);
    if (primary) {
        write_source(from, *primary, false, out);
        out.field("master_in_cluster", 1);
    }
    if (from.node.cluster() != nullptr) {
        write_replicas(primary ? nullptr : from.node.cluster(), from.call.client.port_view, from.now_ms, out);
        write_redis_replicas(followers, out);
    } else {
        write_followers(followers, out);
    }
    out.field("master_failover_state", "no-failover");
    out.field("master_replid", history.empty() ? from.facts.server.run_id : history);
    out.field("master_replid2", std::string(40, '0'));
    const int64_t offset = has_own_stream ? static_cast<int64_t>(followers.offset) : followed.offset;
    const bool is_streamless_member = from.node.cluster() != nullptr && offset == 0;
    out.field("master_repl_offset", is_streamless_member ? kClusterReplicationOffset : offset);
    out.field("second_repl_offset", -1);
    out.field("repl_backlog_active", followers.has_backlog ? 1 : 0);
    out.field("repl_backlog_size", from.node.config().text("repl-backlog-size"));
    out.field("repl_backlog_first_byte_offset", followers.has_backlog ? followers.first_offset : 0);
    out.field("repl_backlog_histlen", followers.backlog_bytes);
}

void cpu(const InfoSource& from, InfoText& out) {
    const CpuFacts& cpu = from.facts.cpu;
    out.section("CPU");
    out.field("used_cpu_sys", "{:.6f}", cpu.system);
    out.field("used_cpu_user", "{:.6f}", cpu.user);
    out.field("used_cpu_sys_children", "0.000000");
    out.field("used_cpu_user_children", "0.000000");
    out.field("used_cpu_sys_main_thread", "{:.6f}", cpu.main_system);
    out.field("used_cpu_user_main_thread", "{:.6f}", cpu.main_user);
}

void torc_section(const InfoSource& from, InfoText& out) {
    const PersistenceFacts& facts = from.facts.persistence;
    out.section("Torc");
    out.field("io_threads", from.node.config().live.io_threads.load());
    out.field("log_bytes", facts.log_bytes);
    out.field("log_live_bytes", facts.log_live_bytes);
    out.field("log_segments", facts.log_segments);
    if (facts.disk_free_bytes) out.field("disk_free_bytes", *facts.disk_free_bytes);
    out.field("log_buffered_bytes", facts.log_buffered_bytes);
    out.field("log_bytes_written", facts.log_bytes_written);
    out.field("compactions", facts.compactions);
    out.field("compaction_bytes", facts.compaction_bytes);
    out.field("dirty_pages", facts.dirty_pages);
    out.field("dirty_page_bytes", facts.dirty_page_bytes);
    out.field("checkpoints", facts.checkpoints);
    out.field("checkpoint_bytes", facts.checkpoint_bytes);
    out.field("tables", facts.tables);
    out.field("table_keys", facts.table_keys);
    out.field("table_bytes", facts.table_bytes);
    out.field("table_memory_bytes", facts.table_memory_bytes);
    out.field("table_merges", facts.table_merges);
    out.field("failed_table_merges", facts.failed_table_merges);
    out.field("table_bytes_written", facts.table_bytes_written);
    out.field("tables_at_rest", facts.tables_at_rest);
    out.field("table_reads", facts.table_reads);
    out.field("table_false_positives", facts.table_false_positives);
    out.field("damaged_tables", facts.damaged_tables);
    out.field("index_bytes", from.facts.memory.index_bytes);
    out.field("record_bytes", from.facts.memory.record_bytes);
    out.field("cold_keys", facts.cold_keys);
    out.field("cold_reads", facts.cold_reads);
    out.field("damaged_reads", facts.damaged_reads);
    out.field("scrub_rounds", facts.scrub_rounds);
    out.field("scrub_bytes", facts.scrub_bytes);
    out.field("scrub_damaged_records", facts.scrub_damaged_records);
    out.field("scrub_unreadable_ranges", facts.scrub_unreadable_ranges);
    out.field("unloaded_keys", from.facts.traffic.unloaded_keys);
    out.field("import_left_out_keys", facts.left_out_keys);
    out.field("import_left_out_other", facts.left_out_others);
    out.field("last_backup_time", facts.copied_at_s);
    out.field("last_backup_age_seconds", facts.copy_age_s);
    write_backup_shortfalls(from.node, out);
    out.field("backup_leases", facts.backup_leases);
    out.field("log_retention_oldest_time", facts.retained_since_s);
    out.field("log_retention_bytes", facts.retained_bytes);
}

/// The fields for the serial number and the expiry are Valkey's.
void tls(const InfoSource& from, InfoText& out) {
    const TlsFacts& facts = from.facts.tls;
    if (facts.certificates.empty()) return;
    out.section("TLS");
    for (const CertificateFacts& one : facts.certificates) {
        out.field(fmt::format("tls_{}_cert_serial", one.role), one.serial);
        out.field(fmt::format("tls_{}_cert_expires_in_seconds", one.role),
                  std::max<int64_t>(one.expires_s - from.now_ms / 1000, 0));
        out.field(fmt::format("tls_{}_cert_lifetime_seconds", one.role), one.expires_s - one.starts_s);
    }
    out.field("tls_last_reload_status", facts.is_reload_failing ? "err" : "ok");
}

/// Percent-encodes the characters by which readers of INFO find sections, fields and their parts.
std::string index_name_for_info(std::string_view name) {
    std::string text;
    for (const char c : shown_index_name(name)) {
        if (std::string_view("%#:,=").contains(c))
            text += fmt::format("%{:02X}", static_cast<uint8_t>(c));
        else
            text += c;
    }
    return text;
}

/// The first two fields have the names that they have in Redis.
void search(const InfoSource& from, InfoText& out) {
    using Index = SearchFacts::Index;
    const SearchFacts facts = search_facts_of(from.node);
    out.section("Search");
    out.field("search_number_of_indexes", facts.indexes.size());
    out.bytes("search_used_memory_indexes", sum_over_indexes(facts, &Index::bytes));
    out.field("search_documents", sum_over_indexes(facts, &Index::documents));
    out.field("search_backlog_keys", facts.backlog_keys);
    out.field("search_unreadable_keys", facts.unreadable_keys);
    out.field("search_stopped_indexes", facts.stopped_indexes);
    out.field("search_indexes_full", facts.is_full ? 1 : 0);
    out.field("search_cursors", facts.cursors);
    out.field("search_cursor_bytes", facts.cursor_bytes);
    for (size_t i = 0; i < facts.indexes.size(); ++i) {
        const Index& index = facts.indexes[i];
        out.field(fmt::format("search_index{}", i),
                  "name={},documents={},bytes={},unlinked_vectors={},built_percent={:.0f}{}",
                  index_name_for_info(index.name), index.documents, index.bytes, index.unlinked_vectors,
                  std::floor(index.indexed_share * 100), index.is_stopped ? ",stopped=1" : "");
    }
}

void modules(const InfoSource&, InfoText& out) {
    out.section("Modules");
    for (const BuiltInModule& module : kBuiltInModules)
        out.field("module", "name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]", module.name, module.version);
}

void commandstats(const InfoSource& from, InfoText& out) {
    out.section("Commandstats");
    for (const CommandUse& use : from.node.command_stats().used()) {
        const uint64_t usec = use.nanoseconds / 1000;
        out.field(fmt::format("cmdstat_{}", use.name),
                  "calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}", use.calls, usec,
                  ratio(usec, use.calls), use.rejected, use.failed);
    }
}

void errorstats(const InfoSource& from, InfoText& out) {
    out.section("Errorstats");
    for (const auto& [code, count] : from.node.error_stats().counts())
        out.field(fmt::format("errorstat_{}", code), "count={}", count);
}

// The latency that `percent` of the calls stayed at or below, in microseconds.
double percentile(const CommandLatency& latency, double percent) {
    const double wanted = std::max(1.0, std::floor(percent / 100 * static_cast<double>(latency.calls) + 0.5));
    uint64_t seen = 0;
    for (const LatencyBucket& bucket : latency.buckets) {
        seen += bucket.count;
        if (static_cast<double>(seen) >= wanted) return static_cast<double>(bucket.upto_ns) / 1000;
    }
    return 0;
}

void latencystats(const InfoSource& from, InfoText& out) {
    out.section("Latencystats");
    if (!from.node.config().live.latency_tracking) return;
    const std::string percents = from.node.config().text("latency-tracking-info-percentiles");
    for (const CommandLatency& latency : from.node.command_stats().latencies({})) {
        std::string shown;
        for (const std::string& percent : words_in(percents)) {
            if (!shown.empty()) shown += ',';
            shown += fmt::format("p{}={:.3f}", percent, percentile(latency, std::stod(percent)));
        }
        out.field(fmt::format("latency_percentiles_usec_{}", latency.name), shown);
    }
}

void cluster(const InfoSource& from, InfoText& out) {
    ClusterView* const view = from.node.cluster();
    out.section("Cluster");
    out.field("cluster_enabled", reports_cluster_mode(from.call));
    if (view != nullptr) write_cluster_figures(view->picture(), view->figures(), from.now_ms, out);
}

void hotkeys(const InfoSource& from, InfoText& out) {
    UsageView* const usage = from.node.usage();
    const auto summary = usage != nullptr ? usage->hot_keys().summary(from.now_ms) : std::nullopt;
    if (!summary) return;
    out.section("Hotkeys");
    out.field("hotkeys-tracking-active", summary->is_active);
    out.field("hotkeys-cmd-cpu-time", summary->overhead_ns / 1'000'000);
}

void linearizable(const InfoSource& from, InfoText& out) {
    if (ClusterView* const view = from.node.cluster()) write_linearizable_section(view->consensus(), out);
}

void doctor(const InfoSource& from, InfoText& out) {
    write_doctor_section(from.node, out);
}

void groups(const InfoSource& from, InfoText& out) {
    if (ClusterView* const view = from.node.cluster()) write_groups_section(view->consensus(), out);
}

void keyspace(const InfoSource& from, InfoText& out) {
    out.section("Keyspace");
    const Call& call = from.call;
    const bool shows_share =
        from.node.cluster() != nullptr &&
        (view_of_client(call.client) == PortView::cluster_node || call.args.back() == kInfoOfShare);
    for (DatabaseFacts database : from.node.databases()) {
        if (shows_share && database.db < call.keys.databases()) {
            database.keys = call.keys.in_db(database.db).size();
            database.expires = call.keys.in_db(database.db).expires();
        }
        if (database.keys == 0) continue;
        out.field(fmt::format("db{}", database.db), "keys={},expires={},avg_ttl={}", database.keys,
                  database.expires, database.expires == 0 ? 0 : database.average_ttl_ms);
    }
}

struct Section {
    std::string_view name;
    bool by_default;
    bool in_all;  // `everything` shows each
    void (*write)(const InfoSource&, InfoText&);
};

// In the order of the reply, whatever the order of the arguments.
constexpr Section kSections[] = {
    {"server", true, true, server},
    {"clients", true, true, clients},
    {"memory", true, true, memory},
    {"persistence", true, true, persistence},
    {"stats", true, true, stats},
    {"replication", true, true, replication},
    {"cpu", true, true, cpu},
    {"hotkeys", true, true, hotkeys},
    {"torc", true, true, torc_section},
    {"tls", true, true, tls},
    {"modules", true, true, modules},
    {"search", true, true, search},
    {"commandstats", false, true, commandstats},
    {"errorstats", true, true, errorstats},
    {"latencystats", false, true, latencystats},
    {"cluster", true, true, cluster},
    {"linearizable", true, true, linearizable},
    {"groups", false, false, groups},
    {"doctor", false, false, doctor},
    {"keyspace", true, true, keyspace},
};

constexpr const Section& kKeyspaceSection = kSections[std::size(kSections) - 1];
static_assert(kKeyspaceSection.name == "keyspace", "combine_key_counts() replaces the last section");

bool is_wanted(const Section& section, Args names) {
    if (names.empty()) return section.by_default;
    return std::ranges::any_of(names, [&section](std::string_view name) {
        if (word_is(name, "default")) return section.by_default;
        if (word_is(name, "all")) return section.in_all;
        return word_is(name, "everything") || word_is(name, section.name);
    });
}

void info(Call& call) {
    const InfoSource from{call.node, call.node.facts(), call.now_ms, call};
    InfoText out;
    for (const Section& section : kSections)
        if (is_wanted(section, call.args.subspan(1))) section.write(from, out);
    call.reply.verbatim("txt", out.text());
}

constexpr CommandSpec kCommands[] = {
    on_cluster({"info", -1, kLoading | kStale | kRunsOnNamedNode, kCatSlow | kCatDangerous, {}, info}, Spread::none,
               GatherKind::key_counts),
};

}  // namespace info_cc
}  // namespace

bool info_shows_keyspace(Args names) {
    return info_cc::is_wanted(info_cc::kKeyspaceSection, names);
}

std::span<const CommandSpec> info_commands() {
    return info_cc::kCommands;
}

}  // namespace torc
