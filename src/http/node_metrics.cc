#include "http/node_metrics.h"

#include <algorithm>
#include <array>
#include <limits>
#include <span>

#include "base/config/config.h"
#include "base/time.h"
#include "base/version.h"
#include "commands/backup_access.h"
#include "commands/cluster_view.h"
#include "commands/diagnostics.h"
#include "commands/node_view.h"
#include "commands/search/search_report.h"
#include "http/metric_text.h"

namespace torc {
namespace {

using Kind = MetricText::Kind;

/// The figures of one scrape, which all metrics share.
struct MetricSource {
    NodeView& node;
    const NodeFacts facts;
    const int64_t now_ms;

    BackupAccess::Shortfalls backup_shortfalls() const {
        const BackupAccess* const access = node.backup_access();
        return access != nullptr ? access->shortfalls() : BackupAccess::Shortfalls();
    }
};

struct ClusterSource {
    const ClusterPicture picture;
    const ClusterFigures figures;
};

template <class Source>
struct MetricRow {
    std::string_view name;
    Kind kind;
    std::string_view help;
    double (*read)(const Source&);
};

template <class Number>
double as_double(Number number) {
    return static_cast<double>(number);
}

// clang-format off
constexpr MetricRow<MetricSource> kNodeRows[] = {
    {"torc_uptime_seconds", Kind::gauge, "Seconds since the process started.",
     [](const MetricSource& from) { return as_double(from.now_ms - from.facts.server.started_ms) / 1000; }},
    {"torc_loading", Kind::gauge, "1 while the node loads its data directory.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.loading); }},
    // ---- clients
    {"torc_connected_clients", Kind::gauge, "Open client connections.",
     [](const MetricSource& from) { return as_double(from.facts.clients.connected); }},
    {"torc_max_clients", Kind::gauge, "The directive maxclients.",
     [](const MetricSource& from) { return as_double(from.node.config().live.maxclients.load()); }},
    {"torc_blocked_clients", Kind::gauge, "Clients that wait in a blocking command.",
     [](const MetricSource& from) { return as_double(from.facts.clients.blocked); }},
    {"torc_connections_total", Kind::counter, "Accepted client connections.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.connections); }},
    {"torc_rejected_connections_total", Kind::counter, "Rejected client connections.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.rejected_connections); }},
    // ---- traffic
    {"torc_commands_total", Kind::counter, "Commands run.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.commands); }},
    {"torc_network_input_bytes_total", Kind::counter, "Bytes read from clients.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.input_bytes); }},
    {"torc_network_output_bytes_total", Kind::counter, "Bytes sent to clients.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.output_bytes); }},
    {"torc_keyspace_hits_total", Kind::counter, "Key lookups that found the key.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.hits); }},
    {"torc_keyspace_misses_total", Kind::counter, "Key lookups that did not find the key.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.misses); }},
    {"torc_expired_keys_total", Kind::counter, "Keys that expired.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.expired_keys); }},
    {"torc_evicted_keys_total", Kind::counter, "Keys deleted to make room (maxmemory-policy).",
     [](const MetricSource& from) { return as_double(from.facts.traffic.evicted_keys); }},
    {"torc_unloaded_values_total", Kind::counter, "Values moved out of memory and kept on disk only.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.unloaded_keys); }},
    {"torc_event_loop_max_duration_seconds", Kind::gauge,
     "The longest iteration of an I/O thread's event loop since CONFIG RESETSTAT.",
     [](const MetricSource& from) { return as_double(from.facts.traffic.longest_turn_ns) / 1e9; }},
    {"torc_slow_log_entries", Kind::gauge, "Entries of SLOWLOG.",
     [](const MetricSource& from) { return as_double(from.node.slow_log().size()); }},
    // ---- memory
    {"torc_memory_used_bytes", Kind::gauge, "Memory allocated by the process.",
     [](const MetricSource& from) { return as_double(from.facts.memory.used); }},
    {"torc_memory_resident_bytes", Kind::gauge, "Resident memory of the process.",
     [](const MetricSource& from) { return as_double(from.facts.memory.rss); }},
    {"torc_memory_limit_bytes", Kind::gauge, "The directive maxmemory; 0 is no limit.",
     [](const MetricSource& from) { return as_double(from.node.config().live.configured_maxmemory_bytes.load()); }},
    {"torc_memory_machine_bytes", Kind::gauge, "Memory of the machine.",
     [](const MetricSource& from) { return as_double(from.facts.memory.machine_total); }},
    {"torc_index_bytes", Kind::gauge, "Memory used by the key index.",
     [](const MetricSource& from) { return as_double(from.facts.memory.index_bytes); }},
    {"torc_record_bytes", Kind::gauge, "Memory used by records.",
     [](const MetricSource& from) { return as_double(from.facts.memory.record_bytes); }},
    {"torc_cold_keys", Kind::gauge, "Keys whose values are on disk only.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.cold_keys); }},
    {"torc_cold_reads_total", Kind::counter, "Reads that fetched a value from disk.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.cold_reads); }},
    // ---- disk
    {"torc_disk_free_bytes", Kind::gauge, "Free bytes on the data directory's file system.",
     [](const MetricSource& from) {
         const auto bytes = from.facts.persistence.disk_free_bytes;
         return bytes ? as_double(*bytes) : std::numeric_limits<double>::quiet_NaN();
     }},
    {"torc_log_ok", Kind::gauge, "0 while the log can't be written.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.last_write_ok); }},
    {"torc_log_size_bytes", Kind::gauge, "Size of the log's segments on disk.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.log_bytes); }},
    {"torc_log_live_bytes", Kind::gauge, "Bytes of live data in the log.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.log_live_bytes); }},
    {"torc_log_buffered_bytes", Kind::gauge, "Bytes appended to the log and not yet written to disk.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.log_buffered_bytes); }},
    {"torc_log_written_bytes_total", Kind::counter, "Bytes written to the log.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.log_bytes_written); }},
    {"torc_compactions_total", Kind::counter, "Compactions of the log.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.compactions); }},
    {"torc_compaction_copied_bytes_total", Kind::counter, "Bytes that compactions copied.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.compaction_bytes); }},
    {"torc_dirty_pages", Kind::gauge, "Pages of large values whose latest changes are logged only as deltas.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.dirty_pages); }},
    {"torc_checkpoints_total", Kind::counter, "Checkpoints, which log all dirty pages whole.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.checkpoints); }},
    {"torc_table_keys", Kind::gauge, "Keys in tables, including those replaced or deleted since their merge.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_keys); }},
    {"torc_table_size_bytes", Kind::gauge, "Size of the tables on disk.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_bytes); }},
    {"torc_table_memory_bytes", Kind::gauge, "Memory of the tables' indexes and filters.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_memory_bytes); }},
    {"torc_table_merges_total", Kind::counter, "Merges of a shard into its table.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_merges); }},
    {"torc_table_failed_merges_total", Kind::counter, "Merges that failed and will be tried again.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.failed_table_merges); }},
    {"torc_table_written_bytes_total", Kind::counter, "Bytes that merges wrote.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_bytes_written); }},
    {"torc_table_reads_total", Kind::counter, "Blocks read from tables for single keys.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.table_reads); }},
    {"torc_tables_damaged", Kind::gauge, "Tables that are missing or have lost a block.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.damaged_tables); }},
    {"torc_damaged_reads_total", Kind::counter, "Reads that found a damaged value.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.damaged_reads); }},
    {"torc_scrub_damaged_records_total", Kind::counter, "Damaged records that the scrubber found.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.scrub_damaged_records); }},
    {"torc_backup_ok", Kind::gauge, "0 when the last backup failed.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.last_backup_ok); }},
    {"torc_backup_timestamp_seconds", Kind::gauge, "Unix time of the last good backup, else of the start.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.last_backup_s); }},
    {"torc_last_backup_age_seconds", Kind::gauge, "Time since torc backup last copied this node; -1 if never.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.copy_age_s); }},
    {"torc_backup_gap_age_seconds", Kind::gauge, "Time since torc backup last left a gap in its history; -1 if never.",
     [](const MetricSource& from) { return as_double(from.backup_shortfalls().gap_age_s); }},
    {"torc_restore_waiting_prefixes", Kind::gauge, "Prefixes of a restored BGSAVE folder that aren't linearizable yet.",
     [](const MetricSource& from) { return as_double(from.backup_shortfalls().waiting_prefixes); }},
    {"torc_log_retention_oldest_timestamp_seconds", Kind::gauge, "Unix time from which the log is retained, or 0.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.retained_since_s); }},
    {"torc_log_retention_bytes", Kind::gauge, "Disk space that the retained log takes beside the data.",
     [](const MetricSource& from) { return as_double(from.facts.persistence.retained_bytes); }},
};

template <Liveness liveness>
double members(const ClusterSource& from) {
    return as_double(std::ranges::count_if(from.picture.nodes, [](const ClusterNode& node) {
        return node.in_ring && node.liveness == liveness;
    }));
}

constexpr MetricRow<ClusterSource> kClusterRows[] = {
    {"torc_ring_epoch", Kind::gauge, "The ring's epoch.",
     [](const ClusterSource& from) { return as_double(from.picture.epoch); }},
    {"torc_members_alive", Kind::gauge, "Members of the ring that this node sees as alive, itself included.",
     members<Liveness::alive>},
    {"torc_members_suspect", Kind::gauge, "Members that are suspected of being down.", members<Liveness::suspect>},
    {"torc_members_down", Kind::gauge, "Members that are down.", members<Liveness::down>},
    {"torc_members_relayed", Kind::gauge, "Members that this node reaches only through another member.",
     [](const ClusterSource& from) {
         return static_cast<double>(std::ranges::count_if(from.picture.nodes, &ClusterNode::is_relayed));
     }},
    {"torc_unsettled_shards", Kind::gauge, "Shards on which this node is still catching up.",
     [](const ClusterSource& from) {
         const ClusterNode* const self = from.picture.node(from.picture.self);
         return self == nullptr ? 0.0 : as_double(self->unsettled_shards);
     }},
    {"torc_move_shards", Kind::gauge, "Shards affected by the ring change in progress.",
     [](const ClusterSource& from) { return from.picture.move ? as_double(from.picture.move->shards_total) : 0; }},
    {"torc_move_shards_done", Kind::gauge, "Shards that the ring change in progress has already moved.",
     [](const ClusterSource& from) { return from.picture.move ? as_double(from.picture.move->shards_done) : 0; }},
    {"torc_bus_sent_bytes_total", Kind::counter, "Bytes sent to other nodes.",
     [](const ClusterSource& from) { return as_double(from.figures.bytes_sent); }},
    {"torc_bus_received_bytes_total", Kind::counter, "Bytes received from other nodes.",
     [](const ClusterSource& from) { return as_double(from.figures.bytes_received); }},
    {"torc_forwards_total", Kind::counter, "Commands forwarded to other nodes.",
     [](const ClusterSource& from) { return as_double(from.figures.forwards); }},
    {"torc_forwards_received_total", Kind::counter, "Commands run for other nodes.",
     [](const ClusterSource& from) { return as_double(from.figures.forwards_received); }},
    {"torc_transactions_running", Kind::gauge, "Commands on several slots that run or block on this node now.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.running); }},
    {"torc_transactions_completed_total", Kind::counter, "Commands on several slots that this node has run as transactions.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.completed); }},
    {"torc_transactions_failed_total", Kind::counter, "Commands on several slots that were refused, or are in doubt.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.failed); }},
    {"torc_transaction_retries_total", Kind::counter, "Attempts of transactions that a conflict or a failure has ended.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.retries); }},
    {"torc_transaction_lock_waits_total", Kind::counter, "Commands and steps that have waited for a transaction's lock.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.lock_waits); }},
    {"torc_transaction_recoveries_total", Kind::counter, "Abandoned transactions that this node has aborted or completed.",
     [](const ClusterSource& from) { return as_double(from.figures.transactions.recoveries); }},
    {"torc_colocation_rules", Kind::gauge, "Rules of the ring that store keys in one slot.",
     [](const ClusterSource& from) { return as_double(from.figures.colocation.rules); }},
    {"torc_colocation_moving", Kind::gauge, "1 while keys are moving to the slots of new rules.",
     [](const ClusterSource& from) { return as_double(from.figures.colocation.is_changing); }},
    {"torc_colocation_moved_keys_total", Kind::counter, "Keys that this node has moved to another slot.",
     [](const ClusterSource& from) { return as_double(from.figures.colocation.moved_keys); }},
    {"torc_patches_sent_total", Kind::counter, "Changes of large values that were sent to a replica as a patch.",
     [](const ClusterSource& from) { return as_double(from.figures.patches_sent); }},
    {"torc_patches_unlike_total", Kind::counter, "Patches with a base mismatch, after which the whole value was sent.",
     [](const ClusterSource& from) { return as_double(from.figures.patches_unlike); }},
    {"torc_noreplicas_replies_total", Kind::counter, "Commands refused because too few replicas were up.",
     [](const ClusterSource& from) { return as_double(from.figures.noreplicas); }},
    {"torc_indoubt_replies_total", Kind::counter, "Writes answered with INDOUBT, which may or may not have been applied.",
     [](const ClusterSource& from) { return as_double(from.figures.indoubt); }},
    {"torc_hints_pending", Kind::gauge, "Hints: keys that this node holds for other nodes.",
     [](const ClusterSource& from) { return as_double(from.figures.hints_pending); }},
    {"torc_hints_pending_bytes", Kind::gauge, "Size of the pending hints.",
     [](const ClusterSource& from) { return as_double(from.figures.hints_bytes); }},
    {"torc_hints_dropped_total", Kind::counter, "Hints refused at hint-limit.",
     [](const ClusterSource& from) { return as_double(from.figures.hints_dropped); }},
    {"torc_divergent_shards", Kind::gauge, "Shards that differed from another replica when last compared.",
     [](const ClusterSource& from) { return as_double(from.figures.divergent_ranges); }},
    {"torc_oldest_comparison_seconds", Kind::gauge, "Seconds since the least recently compared shard was compared.",
     [](const ClusterSource& from) { return as_double(from.figures.oldest_unrepaired_ms) / 1000; }},
    {"torc_repaired_keys_total", Kind::counter, "Keys transferred by anti-entropy.",
     [](const ClusterSource& from) { return as_double(from.figures.repaired_keys); }},
    {"torc_sibling_keys", Kind::gauge, "Keys that have siblings.",
     [](const ClusterSource& from) { return as_double(from.figures.keys_with_siblings); }},
    {"torc_tombstones", Kind::gauge, "Tombstones of deleted keys that are not purged yet.",
     [](const ClusterSource& from) { return as_double(from.figures.tombstones); }},
};

constexpr MetricRow<SearchFacts> kSearchRows[] = {
    {"torc_search_indexes", Kind::gauge, "Search indexes.",
     [](const SearchFacts& from) { return as_double(from.indexes.size()); }},
    {"torc_search_backlog_keys", Kind::gauge, "Keys that have changed, and wait to be indexed.",
     [](const SearchFacts& from) { return as_double(from.backlog_keys); }},
    {"torc_search_unreadable_keys", Kind::gauge, "Keys that can't be read for indexing, and make queries fail.",
     [](const SearchFacts& from) { return as_double(from.unreadable_keys); }},
    {"torc_search_stopped_indexes", Kind::gauge, "Search indexes that memory can't hold, and whose queries fail.",
     [](const SearchFacts& from) { return as_double(from.stopped_indexes); }},
    {"torc_search_indexes_full", Kind::gauge, "1 while writes that add to search indexes are refused.",
     [](const SearchFacts& from) { return from.is_full ? 1.0 : 0.0; }},
    {"torc_search_cursors", Kind::gauge, "Open cursors of FT.AGGREGATE.",
     [](const SearchFacts& from) { return as_double(from.cursors); }},
    {"torc_search_cursor_bytes", Kind::gauge, "Memory of the open cursors.",
     [](const SearchFacts& from) { return as_double(from.cursor_bytes); }},
};

constexpr MetricRow<SearchFacts::Index> kSearchIndexRows[] = {
    {"torc_search_index_documents", Kind::gauge, "Documents in this node's copy of a search index.",
     [](const SearchFacts::Index& from) { return as_double(from.documents); }},
    {"torc_search_index_bytes", Kind::gauge, "Memory of this node's copy of a search index.",
     [](const SearchFacts::Index& from) { return as_double(from.bytes); }},
    {"torc_search_index_unlinked_vectors", Kind::gauge, "Vectors that queries scan until they are in the graph.",
     [](const SearchFacts::Index& from) { return as_double(from.unlinked_vectors); }},
    {"torc_search_index_built_ratio", Kind::gauge, "Below 1 while a search index is being built.",
     [](const SearchFacts::Index& from) { return from.indexed_share; }},
};
// clang-format on

template <class Source>
void write_rows(std::span<const MetricRow<Source>> rows, const Source& from, MetricText& out) {
    for (const MetricRow<Source>& row : rows) {
        out.begin(row.name, row.kind, row.help);
        out.value(row.read(from));
    }
}

void write_identity(const MetricSource& from, std::string_view why_not_ready, MetricText& out) {
    ClusterView* const cluster = from.node.cluster();
    const std::string node = cluster == nullptr ? "" : node_name(cluster->self());
    out.begin("torc_info", Kind::gauge, "Always 1; the labels identify the server.");
    out.value(1, {{"version", kTorcVersion}, {"node", node}});
    out.begin("torc_ready", Kind::gauge, "1 when the node serves clients, as /ready says.");
    out.value(why_not_ready.empty() ? 1 : 0);
    out.begin("torc_cpu_seconds_total", Kind::counter, "Processor time of the process.");
    out.value(from.facts.cpu.user, {{"mode", "user"}});
    out.value(from.facts.cpu.system, {{"mode", "system"}});
}

void write_tls(const MetricSource& from, MetricText& out) {
    const TlsFacts& tls = from.facts.tls;
    if (tls.certificates.empty()) return;
    out.begin("torc_tls_certificate_expires_in_seconds", Kind::gauge,
              "Seconds until a loaded certificate expires; negative after that.");
    for (const CertificateFacts& one : tls.certificates)
        out.value(as_double(one.expires_s - from.now_ms / 1000), {{"certificate", one.role}});
    out.begin("torc_tls_certificate_lifetime_seconds", Kind::gauge,
              "Length of a loaded certificate's validity period.");
    for (const CertificateFacts& one : tls.certificates)
        out.value(as_double(one.expires_s - one.starts_s), {{"certificate", one.role}});
    out.begin("torc_tls_reload_ok", Kind::gauge, "0 while changed TLS files can't be used.");
    out.value(as_double(!tls.is_reload_failing));
}

void write_databases(const MetricSource& from, MetricText& out) {
    const std::vector<DatabaseFacts> databases = from.node.databases();
    out.begin("torc_keys", Kind::gauge, "Keys that this node holds.");
    if (databases.empty()) out.value(0, {{"db", "0"}});
    for (const DatabaseFacts& database : databases)
        out.value(as_double(database.keys), {{"db", std::to_string(database.db)}});
    out.begin("torc_expiring_keys", Kind::gauge, "Keys on this node that have an expiry.");
    if (databases.empty()) out.value(0, {{"db", "0"}});
    for (const DatabaseFacts& database : databases)
        out.value(as_double(database.expires), {{"db", std::to_string(database.db)}});
}

void write_search(const SearchFacts& facts, MetricText& out) {
    write_rows<SearchFacts>(kSearchRows, facts, out);
    if (facts.indexes.empty()) return;
    for (const MetricRow<SearchFacts::Index>& row : kSearchIndexRows) {
        out.begin(row.name, row.kind, row.help);
        for (const SearchFacts::Index& index : facts.indexes)
            out.value(row.read(index), {{"index", shown_index_name(index.name)}});
    }
}

void write_commands(const MetricSource& from, MetricText& out) {
    const std::vector<CommandUse> used = from.node.command_stats().used();
    const auto each = [&](std::string_view name, std::string_view help, auto read) {
        if (used.empty()) return;
        out.begin(name, Kind::counter, help);
        for (const CommandUse& use : used) out.value(read(use), {{"command", use.name}});
    };
    each("torc_command_calls_total", "Calls of each command.",
         [](const CommandUse& use) { return as_double(use.calls); });
    each("torc_command_seconds_total", "Time spent in each command.",
         [](const CommandUse& use) { return as_double(use.nanoseconds) / 1e9; });
    each("torc_command_failures_total", "Calls that were answered with an error.",
         [](const CommandUse& use) { return as_double(use.failed); });
    each("torc_command_rejections_total", "Calls that were refused before they ran.",
         [](const CommandUse& use) { return as_double(use.rejected); });
}

/// Merges one command's latency buckets into a few coarse ones.
void write_durations(const MetricSource& from, MetricText& out) {
    constexpr std::array<int64_t, 12> kUptoNs = {1'000,      5'000,       25'000,      100'000,
                                                 500'000,    1'000'000,   5'000'000,   10'000'000,
                                                 50'000'000, 100'000'000, 500'000'000, 1'000'000'000};
    const std::vector<CommandLatency> latencies = from.node.command_stats().latencies({});
    if (latencies.empty()) return;
    const std::vector<CommandUse> used = from.node.command_stats().used();
    out.begin("torc_command_duration_seconds", Kind::histogram,
              "How long commands ran, without waiting for the network.");
    for (const CommandLatency& latency : latencies) {
        std::vector<std::pair<double, uint64_t>> buckets;
        uint64_t below = 0;
        size_t next = 0;
        for (const int64_t upto_ns : kUptoNs) {
            for (; next < latency.buckets.size() && latency.buckets[next].upto_ns <= upto_ns; ++next)
                below += latency.buckets[next].count;
            buckets.emplace_back(as_double(upto_ns) / 1e9, below);
        }
        for (; next < latency.buckets.size(); ++next) below += latency.buckets[next].count;
        const auto use = std::ranges::find(used, latency.name, &CommandUse::name);
        out.histogram(buckets, below, use == used.end() ? 0 : as_double(use->nanoseconds) / 1e9,
                      {{"command", latency.name}});
    }
}

void write_errors(const MetricSource& from, MetricText& out) {
    const auto counts = from.node.error_stats().counts();
    if (counts.empty()) return;
    out.begin("torc_error_replies_total", Kind::counter, "Error replies, by error code.");
    for (const auto& [code, count] : counts) out.value(as_double(count), {{"code", code}});
}

struct GroupSumRow {
    std::string_view name, help;
    uint64_t ConsensusFigures::* value;
};
constexpr GroupSumRow kGroupSumRows[] = {
    {"torc_groups_led", "Consensus groups that this node leads.", &ConsensusFigures::led},
    {"torc_groups_without_leader", "Groups of which this node knows no leader.",
     &ConsensusFigures::without_leader},
    {"torc_groups_transferring", "Groups whose copy on this node needs a state transfer.",
     &ConsensusFigures::transferring},
    {"torc_groups_amnesiac", "Groups in which this node may have lost entries, and has no full vote.",
     &ConsensusFigures::amnesiac},
    {"torc_groups_max_lag_entries", "The largest lag among the groups.", &ConsensusFigures::max_lag},
    {"torc_groups_backlog_bytes", "Memory of the entries kept for followers that fall behind.",
     &ConsensusFigures::backlog_bytes},
    {"torc_elections_won_total", "Elections that this node has won.", &ConsensusFigures::elections_won},
    {"torc_entries_made_total", "Entries that this node made as a leader.", &ConsensusFigures::entries_made},
    {"torc_entries_applied_total", "Entries that this node applied as a follower.",
     &ConsensusFigures::entries_applied},
    {"torc_state_transfers_total", "State transfers to this node.", &ConsensusFigures::transfers},
    {"torc_state_transfer_keys_total", "Keys received by state transfers.",
     &ConsensusFigures::transferred_keys},
    {"torc_state_transfer_bytes_total", "Bytes received by state transfers.",
     &ConsensusFigures::transferred_bytes},
    {"torc_commands_resent_total", "Commands that were sent to a leader again.",
     &ConsensusFigures::commands_resent},
    {"torc_receipts_used_total", "Resent commands that had already run, and got their stored reply.",
     &ConsensusFigures::receipts_used},
};

struct GroupRow {
    std::string_view name, help;
    uint64_t GroupFacts::* value;
};
constexpr GroupRow kGroupRows[] = {
    {"torc_group_term_epoch", "The ring epoch of the leader's term.", &GroupFacts::epoch},
    {"torc_group_term_round", "The round of the leader's term within its epoch.", &GroupFacts::round},
    {"torc_group_committed_entries", "The highest entry that this node knows to be committed.",
     &GroupFacts::committed},
    {"torc_group_lag_entries", "On the leader the slowest follower's lag, elsewhere this node's.",
     &GroupFacts::lag},
};

void write_each_group(const ConsensusFigures& figures, MetricText& out) {
    out.begin("torc_group_leader", MetricText::Kind::gauge,
              "1 if the group has a leader, which the label names.");
    for (const GroupFacts& group : figures.groups) {
        const std::string leader = group.leader == 0 ? "" : node_name(group.leader);
        out.value(leader.empty() ? 0 : 1, {{"group", group.name}, {"leader", leader}});
    }
    for (const GroupRow& row : kGroupRows) {
        out.begin(row.name, MetricText::Kind::gauge, row.help);
        for (const GroupFacts& group : figures.groups)
            out.value(static_cast<double>(group.*row.value), {{"group", group.name}});
    }
}

/// A ring's only group gets series of its own; 1,024 groups do so only with `each_group`.
void write_group_metrics(const ConsensusFigures& figures, bool each_group, MetricText& out) {
    if (figures.groups.empty()) return;
    out.begin("torc_groups", MetricText::Kind::gauge, "Consensus groups of the ring.");
    out.value(static_cast<double>(figures.groups.size()));
    for (const GroupSumRow& row : kGroupSumRows) {
        out.begin(row.name,
                  row.name.ends_with("_total") ? MetricText::Kind::counter : MetricText::Kind::gauge,
                  row.help);
        out.value(static_cast<double>(figures.*row.value));
    }
    if (each_group || figures.groups.size() == 1) write_each_group(figures, out);
}

}  // namespace

std::string node_metrics(NodeView& node, std::string_view why_not_ready, bool each_group) {
    const MetricSource from{node, node.facts(), node.clock().wall_ms()};
    MetricText out;
    write_identity(from, why_not_ready, out);
    write_rows<MetricSource>(kNodeRows, from, out);
    write_tls(from, out);
    write_databases(from, out);
    write_search(search_facts_of(node), out);
    write_commands(from, out);
    write_durations(from, out);
    write_errors(from, out);
    if (ClusterView* const cluster = node.cluster()) {
        write_rows<ClusterSource>(kClusterRows, {cluster->picture(), cluster->figures()}, out);
        write_group_metrics(cluster->consensus(), each_group, out);
    }
    return out.text();
}

}  // namespace torc
