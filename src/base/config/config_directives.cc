#include <algorithm>
#include <array>
#include <cctype>
#include <iterator>
#include <vector>

#include "base/config/consistency.h"
#include "base/config/directive.h"
#include "base/config/module_lines.h"
#include "base/text/ascii.h"

namespace torc {
namespace {

using Kind = Directive::Kind;

constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
constexpr int64_t kMaxInt = std::numeric_limits<int32_t>::max();
constexpr int64_t kMinInt = std::numeric_limits<int32_t>::min();

/// Of an enum's names, by number.
template <size_t kCount>
constexpr std::array<Choice, kCount> numbered(const std::array<std::string_view, kCount>& names) {
    std::array<Choice, kCount> all{};
    for (size_t i = 0; i < kCount; ++i) all[i] = {names[i], static_cast<int>(i)};
    return all;
}

constexpr auto kConsistencyLevels = numbered(kConsistencyNames);
constexpr auto kSiblingPolicies = numbered(kSiblingPolicyNames);
constexpr auto kSloppyQuorums = numbered(kSloppyQuorumNames);
// The words stand in the order in which Redis' error messages list them.
constexpr Choice kKeyspaceScopes[] = {{"cluster", static_cast<int>(KeyspaceScope::cluster)},
                                      {"node", static_cast<int>(KeyspaceScope::node)}};
constexpr Choice kEarlyReaping[] = {{"no", 0}, {"yes", 1}, {"auto", 2}};
constexpr Choice kCoordinators[] = {{"all", 0}, {"one", 1}, {"auto", 2}};
constexpr Choice kTableChoices[] = {{"no", 0}, {"yes", 1}, {"eager", 2}};
constexpr Choice kAppendFsync[] = {{"everysec", static_cast<int>(AppendFsync::everysec)},
                                   {"always", static_cast<int>(AppendFsync::always)},
                                   {"no", static_cast<int>(AppendFsync::no)}};
constexpr Choice kMaxmemoryPolicies[] = {{"volatile-lru", 4},   {"volatile-lfu", 5}, {"volatile-random", 6},
                                         {"volatile-ttl", 7},   {"allkeys-lru", 1},  {"allkeys-lfu", 2},
                                         {"allkeys-random", 3}, {"noeviction", 0},
                                         {"allkeys-lrm", 9, false}, {"volatile-lrm", 8, false}};
constexpr Choice kLogLevels[] = {{"debug"}, {"verbose"}, {"notice"}, {"warning"}, {"nothing"}};
constexpr Choice kWho[] = {{"no"}, {"yes"}, {"local"}};
constexpr Choice kSupervision[] = {{"upstart"}, {"systemd"}, {"auto"}, {"no"}};
constexpr Choice kTlsClients[] = {{"no"}, {"yes"}, {"optional"}};
constexpr Choice kCertificateFields[] = {{"CN"}, {"URI"}, {"off"}};
constexpr Choice kSyslogFacilities[] = {{"user"},   {"local0"}, {"local1"}, {"local2"}, {"local3"},
                                        {"local4"}, {"local5"}, {"local6"}, {"local7"}};
constexpr Choice kOomScoreAdjust[] = {{"no"}, {"yes"}, {"relative"}, {"absolute"}};
constexpr Choice kShutdownOptions[] = {
    {"default"}, {"save"}, {"nosave"}, {"now"}, {"force"}, {"safe", 0, false}, {"failover", 0, false}};
constexpr Choice kRdbOnSave[] = {{"auto"}, {"yes"}, {"no"}};
constexpr Choice kRdbCompressions[] = {{"yes"}, {"no"}, {"lzf"}, {"lz4"}, {"zstd"}};
constexpr Choice kAclPubsub[] = {{"allchannels"}, {"resetchannels"}};
constexpr Choice kSanitize[] = {{"no"}, {"yes"}, {"clients"}};
constexpr Choice kDisklessLoad[] = {
    {"disabled"}, {"on-empty-db"}, {"swapdb"}, {"flushdb"}, {"flush-before-load", 0, false}};
constexpr Choice kLogFormats[] = {{"legacy"}, {"logfmt"}, {"json"}};
constexpr Choice kLogTimestamps[] = {{"legacy"}, {"iso8601"}, {"milliseconds"}};
constexpr Choice kVersionChecks[] = {{"strict"}, {"relaxed"}};
constexpr Choice kNoFailover[] = {{"no"}, {"yes"}, {"if-empty"}};
constexpr Choice kNothing[] = {{""}};
constexpr Choice kConfigSaves[] = {{"sync"}, {"best-effort"}};
constexpr Choice kPropagationErrors[] = {{"ignore"}, {"panic"}, {"panic-on-replicas"}};
constexpr Choice kEndpointTypes[] = {{"ip", static_cast<int>(EndpointType::ip)},
                                     {"hostname", static_cast<int>(EndpointType::hostname)},
                                     {"unknown-endpoint", static_cast<int>(EndpointType::unknown)}};

constexpr Directive row(Kind kind, std::string_view name, std::string_view by_default) {
    Directive directive;
    directive.name = name;
    directive.kind = kind;
    directive.default_text = by_default;
    return directive;
}

constexpr Directive number(Kind kind, std::string_view name, std::string_view by_default, int64_t min,
                           int64_t max) {
    Directive directive = row(kind, name, by_default);
    directive.min = min;
    directive.max = max;
    return directive;
}

constexpr Directive integer(std::string_view name, std::string_view by_default, int64_t min, int64_t max) {
    return number(Kind::integer, name, by_default, min, max);
}
constexpr Directive memory(std::string_view name, std::string_view by_default, int64_t min, int64_t max) {
    return number(Kind::memory, name, by_default, min, max);
}
constexpr Directive choice(std::string_view name, std::string_view by_default,
                           std::span<const Choice> allowed) {
    return row(Kind::choice, name, by_default).with([allowed](Directive& d) { d.allowed = allowed; });
}
constexpr Directive choices(std::string_view name, std::string_view by_default,
                            std::span<const Choice> allowed) {
    return row(Kind::choices, name, by_default).with([allowed](Directive& d) { d.allowed = allowed; });
}
constexpr Directive yes_no(std::string_view name, std::string_view by_default) {
    return row(Kind::yes_no, name, by_default);
}
constexpr Directive text(std::string_view name, std::string_view by_default) {
    return row(Kind::text, name, by_default);
}
constexpr Directive path(std::string_view name, std::string_view by_default) {
    return row(Kind::path, name, by_default);
}
constexpr Directive words(std::string_view name, std::string_view by_default) {
    return row(Kind::words, name, by_default);
}

// clang-format off
constexpr Directive kDirectives[] = {
    // ---- Network
    words("bind", "* -::*"),
    integer("port", "6379", 0, 65535),
    integer("tls-port", "0", 0, 65535),
    yes_no("tls-cluster", "no").fixed(),
    yes_no("tls-replication", "no"),
    text("tls-cert-file", "").reread(),
    text("tls-key-file", "").reread(),
    text("tls-key-file-pass", "").secret(),
    text("tls-client-cert-file", "").reread(),
    text("tls-client-key-file", "").reread(),
    text("tls-client-key-file-pass", "").secret(),
    text("tls-dh-params-file", "").reread(),
    text("tls-ca-cert-file", "").reread(),
    text("tls-ca-cert-dir", "").reread(),
    choice("tls-auth-clients", "yes", kTlsClients),
    choice("tls-auth-clients-user", "off", kCertificateFields),
    text("tls-protocols", ""),
    text("tls-ciphers", ""),
    text("tls-ciphersuites", ""),
    text("tls-expected-peer-name", ""),
    yes_no("tls-prefer-server-ciphers", "no"),
    text("tls-groups", ""),
    yes_no("tls-session-caching", "yes"),
    integer("tls-session-cache-size", "20480", 0, kMaxInt),
    integer("tls-session-cache-timeout", "300", 0, kMaxInt),
    integer("tls-auto-reload-interval", "1", 0, kMaxInt),
    yes_no("protected-mode", "yes").live(&LiveSettings::protected_mode),
    text("unixsocket", "").fixed(),
    number(Kind::octal, "unixsocketperm", "0", 0, 0777).fixed(),
    text("unixsocketgroup", "").fixed(),
    integer("tcp-backlog", "511", 0, kMaxInt).fixed(),
    integer("timeout", "0", 0, kMaxInt).live(&LiveSettings::timeout_seconds),
    integer("tcp-keepalive", "300", 0, kMaxInt).live(&LiveSettings::tcp_keepalive_seconds),
    integer("maxclients", "10000", 1, 4294967295).live(&LiveSettings::maxclients),
    integer("max-new-connections-per-cycle", "10", 1, 1000).no_effect().hide(),
    integer("max-new-tls-connections-per-cycle", "1", 1, 1000).no_effect().hide(),
    integer("socket-mark-id", "0", 0, 4294967295).fixed().no_effect(),
    text("bind-source-addr", ""),
    integer("http-port", "0", 0, 65535).fixed(),
    words("http-bind", "127.0.0.1 -::1").fixed(),
    // ---- Process
    yes_no("daemonize", "no").fixed(),
    text("pidfile", "").fixed(),
    choice("supervised", "no", kSupervision).fixed(),
    choice("loglevel", "notice", kLogLevels),
    text("logfile", "").fixed(),
    yes_no("syslog-enabled", "no").fixed().no_effect(),
    text("syslog-ident", "redis").fixed().no_effect(),
    choice("syslog-facility", "local0", kSyslogFacilities).fixed().no_effect(),
    yes_no("always-show-logo", "no").fixed().no_effect(),
    yes_no("set-proc-title", "yes").fixed().no_effect(),
    text("proc-title-template", "{title} {listen-addr} {server-mode}").no_effect(),
    text("locale-collate", "").no_effect(),
    yes_no("crash-log-enabled", "yes").no_effect(),
    yes_no("crash-memcheck-enabled", "yes").no_effect(),
    yes_no("disable-thp", "yes").fixed().no_effect(),
    choice("oom-score-adj", "no", kOomScoreAdjust).no_effect(),
    row(Kind::oom_score_values, "oom-score-adj-values", "0 200 800").no_effect(),
    text("server_cpulist", "").alias("server-cpulist").fixed().no_effect(),
    text("bio_cpulist", "").alias("bio-cpulist").fixed().no_effect(),
    text("aof_rewrite_cpulist", "").alias("aof-rewrite-cpulist").fixed().no_effect(),
    text("bgsave_cpulist", "").alias("bgsave-cpulist").fixed().no_effect(),
    text("ignore-warnings", "").no_effect(),
    choices("shutdown-on-sigint", "default", kShutdownOptions),
    choices("shutdown-on-sigterm", "default", kShutdownOptions),
    integer("shutdown-timeout", "10", 0, kMaxInt),
    integer("io-threads", "0", 0, 64).clip().fixed().live(&LiveSettings::io_threads),
    yes_no("io-threads-do-reads", "no").fixed().no_effect(),
    yes_no("io-uring", "yes").fixed(),
    integer("hz", "10", 1, 500).clip().live(&LiveSettings::hz),
    yes_no("dynamic-hz", "yes").no_effect(),
    integer("active-expire-effort", "1", 1, 10).no_effect(),
    yes_no("activerehashing", "yes").no_effect(),
    integer("lookahead", "16", 1, kMaxInt).no_effect().hide(),
    integer("prefetch-batch-max-size", "16", 0, 128).no_effect().hide(),
    integer("watchdog-period", "0", 0, kMaxInt).no_effect().hide(),
    yes_no("use-exit-on-panic", "no").no_effect().hide(),
    yes_no("lua-enable-deprecated-api", "no").alias("lua-enable-insecure-api").fixed().no_effect().hide(),
    yes_no("lazyexpire-nested-arbitrary-keys", "yes").no_effect().hide(),
    memory("loading-process-events-interval-bytes", "524288", 1024, kMaxInt).no_effect().hide(),
    integer("rdb-key-save-delay", "0", kMinInt, kMaxInt).no_effect().hide(),
    integer("key-load-delay", "0", kMinInt, kMaxInt).no_effect().hide(),
    yes_no("hide-user-data-from-log", "no").share(),
    // ---- Data
    path("dir", "./").protect().fixed(),
    integer("databases", "16", 1, kMaxInt).fixed().live(&LiveSettings::databases),
    yes_no("appendonly", "yes").live(&LiveSettings::appendonly),
    choice("appendfsync", "everysec", kAppendFsync).live(&LiveSettings::appendfsync),
    memory("segment-size", "67108864", 1 << 20, 1LL << 31).fixed().live(&LiveSettings::segment_bytes),
    memory("log-buffer-size", "67108864", 1 << 20, 1LL << 34).fixed().live(&LiveSettings::log_buffer_bytes),
    memory("max-entry-size", "536870912", 1024, 512LL << 20).live(&LiveSettings::max_entry_bytes).share(),
    integer("compaction-max-space-percent", "200", 110, 1000).live(&LiveSettings::compaction_max_space_percent),
    memory("compaction-rate-limit", "0", 0, kMax).live(&LiveSettings::compaction_rate_bytes_per_second),
    memory("scrub-rate", "1048576", 0, kMax).live(&LiveSettings::scrub_bytes_per_second),
    choice("tables", "yes", kTableChoices).fixed(),
    number(Kind::duration, "log-retention", "0", 0, kMax),
    memory("log-retention-size", "0", 0, kMax),
    integer("bgsave-keep", "1", 0, kMaxInt),
    // ---- Memory
    memory("maxmemory", "0", 0, kMax).live(&LiveSettings::configured_maxmemory_bytes),
    choice("maxmemory-policy", "noeviction", kMaxmemoryPolicies).live(&LiveSettings::maxmemory_policy).share(),
    integer("maxmemory-samples", "5", 1, kMaxInt).live(&LiveSettings::maxmemory_samples),
    integer("maxmemory-eviction-tenacity", "10", 0, 100).no_effect(),
    number(Kind::memory_or_percent, "maxmemory-clients", "0", 0, kMax).live(&LiveSettings::maxmemory_clients),
    integer("lfu-log-factor", "10", 0, kMaxInt).live(&LiveSettings::lfu_log_factor),
    integer("lfu-decay-time", "1", 0, kMaxInt).live(&LiveSettings::lfu_decay_time_minutes),
    yes_no("lazyfree-lazy-eviction", "no").no_effect(),
    yes_no("lazyfree-lazy-expire", "no").no_effect(),
    yes_no("lazyfree-lazy-server-del", "no").no_effect(),
    yes_no("lazyfree-lazy-user-del", "no").no_effect(),
    yes_no("lazyfree-lazy-user-flush", "no"),
    yes_no("activedefrag", "no").no_effect(),
    memory("active-defrag-ignore-bytes", "104857600", 1, kMax).no_effect(),
    integer("active-defrag-threshold-lower", "10", 0, 1000).no_effect(),
    integer("active-defrag-threshold-upper", "100", 0, 1000).no_effect(),
    integer("active-defrag-cycle-min", "1", 1, 99).no_effect(),
    integer("active-defrag-cycle-max", "25", 1, 99).no_effect(),
    integer("active-defrag-max-scan-fields", "1000", 1, kMax).no_effect(),
    yes_no("jemalloc-bg-thread", "yes").no_effect(),
    // ---- Clients and limits
    memory("max-reply-size", "1073741824", 1 << 20, kMax).live(&LiveSettings::max_reply_bytes).share(),
    row(Kind::output_limits, "client-output-buffer-limit", "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60"),
    memory("client-query-buffer-limit", "1073741824", 1 << 20, kMax).live(&LiveSettings::client_query_buffer_limit_bytes),
    memory("proto-max-bulk-len", "536870912", 1 << 20, kMax).live(&LiveSettings::proto_max_bulk_bytes).share(),
    row(Kind::keyspace_events, "notify-keyspace-events", "").share(),
    integer("tracking-table-max-keys", "1000000", 0, kMax),
    // ---- Security
    text("requirepass", "").secret().share(),
    choice("enable-debug-command", "no", kWho).fixed(),
    choice("enable-protected-configs", "no", kWho).fixed(),
    choice("enable-module-command", "no", kWho).fixed().no_effect(),
    integer("acllog-max-len", "128", 0, kMax),
    text("aclfile", "").fixed(),
    row(Kind::users, "user", "").secret().fixed(),
    row(Kind::users, "rename-command", "").secret().fixed().hide(),
    choice("acl-pubsub-default", "resetchannels", kAclPubsub).share(),
    choice("sanitize-dump-payload", "no", kSanitize).no_effect(),
    // ---- Observability
    text("availability-zone", ""),
    integer("slowlog-log-slower-than", "10000", -1, kMax).alias("commandlog-execution-slower-than").live(&LiveSettings::slowlog_log_slower_than_us),
    integer("slowlog-max-len", "128", 0, kMax).alias("commandlog-slow-execution-max-len").live(&LiveSettings::slowlog_max_len),
    memory("commandlog-request-larger-than", "1048576", -1, kMax),
    integer("commandlog-large-request-max-len", "128", 0, kMax),
    memory("commandlog-reply-larger-than", "1048576", -1, kMax),
    integer("commandlog-large-reply-max-len", "128", 0, kMax),
    words("cluster-slot-stats-enabled", "no"),  // any words, which release 3a1253d accepts
    integer("slowlog-entry-max-argc", "32", 1, kMaxInt).no_effect().hide(),
    integer("slowlog-entry-max-string-len", "128", 1, kMax).no_effect().hide(),
    yes_no("key-memory-histograms", "no").no_effect().hide(),
    integer("latency-monitor-threshold", "0", 0, kMax).live(&LiveSettings::latency_monitor_threshold_ms),
    yes_no("latency-tracking", "yes").live(&LiveSettings::latency_tracking),
    row(Kind::percentiles, "latency-tracking-info-percentiles", "50 99 99.9"),
    // ---- Backups, Redis' files and replication
    row(Kind::save_points, "save", "3600 1 300 100 60 10000"),
    text("dbfilename", "dump.rdb").protect(),
    choice("rdb-on-save", "auto", kRdbOnSave),
    choice("rdbcompression", "yes", kRdbCompressions),
    yes_no("rdbchecksum", "yes").fixed(),
    yes_no("rdb-del-sync-files", "no").no_effect(),
    yes_no("rdb-save-incremental-fsync", "yes").no_effect(),
    yes_no("stop-writes-on-bgsave-error", "yes").no_effect(),
    text("appendfilename", "appendonly.aof").fixed(),
    text("appenddirname", "appendonlydir").fixed(),
    yes_no("no-appendfsync-on-rewrite", "no").no_effect(),
    integer("auto-aof-rewrite-percentage", "100", 0, kMaxInt).no_effect(),
    memory("auto-aof-rewrite-min-size", "67108864", 0, kMax).no_effect(),
    yes_no("aof-load-truncated", "yes"),
    memory("aof-load-corrupt-tail-max-size", "0", 0, kMax).hide(),
    yes_no("aof-use-rdb-preamble", "yes").no_effect(),
    yes_no("aof-timestamp-enabled", "no").no_effect(),
    yes_no("aof-disable-auto-gc", "no").no_effect(),
    yes_no("aof-rewrite-incremental-fsync", "yes").no_effect(),
    row(Kind::source, "replicaof", "").alias("slaveof").fixed(),
    text("masterauth", "").alias("primaryauth").secret(),
    text("masteruser", "").alias("primaryuser").secret(),
    yes_no("replica-serve-stale-data", "yes").alias("slave-serve-stale-data").live(&LiveSettings::replica_serves_stale),
    yes_no("replica-read-only", "yes").alias("slave-read-only").live(&LiveSettings::replica_read_only),
    yes_no("replica-ignore-maxmemory", "yes").alias("slave-ignore-maxmemory").no_effect(),
    yes_no("replica-lazy-flush", "no").alias("slave-lazy-flush").no_effect(),
    yes_no("replica-ignore-disk-write-errors", "no").no_effect(),
    integer("replica-priority", "100", 0, kMaxInt).alias("slave-priority"),
    yes_no("replica-announced", "yes"),
    text("replica-announce-ip", "").alias("slave-announce-ip"),
    integer("replica-announce-port", "0", 0, 65535).alias("slave-announce-port"),
    integer("min-replicas-to-write", "0", 0, kMaxInt).alias("min-slaves-to-write").live(&LiveSettings::min_replicas_to_write).share(),
    integer("min-replicas-max-lag", "10", 0, kMaxInt).alias("min-slaves-max-lag").live(&LiveSettings::min_replicas_max_lag_seconds).share(),
    yes_no("repl-diskless-sync", "yes").no_effect(),
    integer("repl-diskless-sync-delay", "5", 0, kMaxInt).no_effect(),
    integer("repl-diskless-sync-max-replicas", "0", 0, kMaxInt).no_effect(),
    choice("repl-diskless-load", "disabled", kDisklessLoad).no_effect(),
    yes_no("repl-rdb-channel", "no").no_effect().hide(),
    integer("repl-ping-replica-period", "10", 1, kMaxInt).alias("repl-ping-slave-period"),
    yes_no("repl-field-expiry", "no"),
    integer("repl-timeout", "60", 1, kMaxInt),
    yes_no("repl-disable-tcp-nodelay", "no").no_effect(),
    memory("repl-backlog-size", "1048576", 1, kMax),
    memory("replica-full-sync-buffer-limit", "0", 0, kMax).no_effect().hide(),
    integer("repl-backlog-ttl", "3600", 0, kMax),
    choice("propagation-error-behavior", "ignore", kPropagationErrors),
    // ---- Cluster
    yes_no("cluster-enabled", "no").fixed().live(&LiveSettings::cluster_enabled),
    text("cluster-seeds", "").fixed(),
    text("cluster-secret", "").secret().fixed(),
    text("cluster-replace", "").fixed(),
    text("datacenter", "dc1").fixed(),
    text("rack", "rack1").fixed(),
    integer("vnodes", "16", 1, 256).fixed(),
    integer("replication-factor", "3", 1, 7).fixed(),
    choice("cluster-coordinators", "auto", kCoordinators).fixed(),
    yes_no("cluster-linearizable", "no").fixed(),
    choice("read-consistency", "quorum", kConsistencyLevels).live(&LiveSettings::read_consistency),
    choice("write-consistency", "quorum", kConsistencyLevels).live(&LiveSettings::write_consistency),
    choice("sloppy-quorum", "auto", kSloppyQuorums).live(&LiveSettings::sloppy_quorum),
    yes_no("read-leases", "yes").live(&LiveSettings::read_leases),
    yes_no("linearizable-read-leases", "no").live(&LiveSettings::linearizable_read_leases),
    integer("cluster-client-port", "0", 0, 65535).fixed().live(&LiveSettings::cluster_client_port),
    yes_no("cluster-redirect", "no").live(&LiveSettings::cluster_redirect),
    choice("cluster-keyspace-scope", "cluster", kKeyspaceScopes).live(&LiveSettings::keyspace_scope),
    choice("sibling-policy", "keep", kSiblingPolicies).live(&LiveSettings::sibling_policy),
    integer("max-siblings", "100", 1, 10000).live(&LiveSettings::max_siblings),
    row(Kind::key_policies, "key-policy", ""),
    integer("cluster-request-timeout", "2000", 10, 600000).live(&LiveSettings::cluster_request_timeout_ms),
    integer("tombstone-horizon", "3600", 1, kMaxInt).live(&LiveSettings::tombstone_horizon_seconds),
    choice("early-reaping", "auto", kEarlyReaping),
    memory("tombstone-limit", "1073741824", 0, kMax),
    memory("hint-limit", "1073741824", 0, kMax).live(&LiveSettings::hint_limit_bytes),
    memory("transfer-rate", "67108864", 65536, kMax).live(&LiveSettings::transfer_bytes_per_second),
    integer("anti-entropy-interval", "60", 1, kMaxInt).live(&LiveSettings::anti_entropy_seconds),
    text("cluster-config-file", "nodes.conf").fixed().no_effect(),
    integer("cluster-port", "0", 0, 65535).fixed(),
    integer("cluster-node-timeout", "15000", 0, kMax).no_effect(),
    integer("cluster-migration-barrier", "1", 0, kMaxInt).no_effect(),
    integer("cluster-replica-validity-factor", "10", 0, kMaxInt).alias("cluster-slave-validity-factor").no_effect(),
    choice("cluster-replica-no-failover", "no", kNoFailover).alias("cluster-slave-no-failover").no_effect(),
    yes_no("cluster-require-full-coverage", "yes").no_effect(),
    yes_no("cluster-allow-reads-when-down", "no").no_effect(),
    yes_no("cluster-allow-pubsubshard-when-down", "yes").no_effect(),
    yes_no("cluster-allow-replica-migration", "yes").no_effect(),
    text("cluster-announce-ip", ""),
    text("cluster-announce-hostname", ""),
    text("cluster-announce-human-nodename", "").no_effect(),
    integer("cluster-announce-port", "0", 0, 65535),
    integer("cluster-announce-tls-port", "0", 0, 65535).no_effect(),
    integer("cluster-announce-client-port", "0", 0, 65535).fixed(),
    integer("cluster-announce-bus-port", "0", 0, 65535),
    choice("cluster-preferred-endpoint-type", "ip", kEndpointTypes).live(&LiveSettings::endpoint_type),
    memory("cluster-link-sendbuf-limit", "0", 0, kMax).no_effect(),
    integer("cluster-ping-interval", "0", 0, kMax).no_effect().hide(),
    integer("cluster-compatibility-sample-ratio", "0", 0, 100).no_effect().hide(),
    memory("cluster-slot-migration-handoff-max-lag-bytes", "1048576", 0, kMax).no_effect().hide(),
    integer("cluster-slot-migration-write-pause-timeout", "10000", 0, kMax).no_effect().hide(),
    integer("cluster-slot-migration-sync-buffer-drain-timeout", "60000", 0, kMax).no_effect().hide(),
    integer("cluster-slot-migration-max-archived-tasks", "32", 1, kMaxInt).no_effect().hide(),
    // ---- Sentinel
    integer("sentinel-port", "0", 0, 65535).fixed(),
    text("sentinel-master-name", "mymaster").fixed(),
    text("sentinel-password", "").secret().share(),
    integer("sentinel-announce-port", "0", 0, 65535).fixed(),
    // ---- Encodings and scripts
    integer("hash-max-listpack-entries", "512", 0, kMax).alias("hash-max-ziplist-entries").live(&LiveSettings::hash_listpack_entries).share(),
    memory("hash-max-listpack-value", "64", 0, kMax).alias("hash-max-ziplist-value").live(&LiveSettings::hash_listpack_value_bytes).share(),
    integer("list-max-listpack-size", "-2", kMinInt, kMaxInt).alias("list-max-ziplist-size").live(&LiveSettings::list_listpack_size).share(),
    integer("list-compress-depth", "0", 0, kMaxInt).no_effect(),
    integer("set-max-intset-entries", "512", 0, kMax).live(&LiveSettings::set_intset_entries).share(),
    integer("set-max-listpack-entries", "128", 0, kMax).live(&LiveSettings::set_listpack_entries).share(),
    memory("set-max-listpack-value", "64", 0, kMax).live(&LiveSettings::set_listpack_value_bytes).share(),
    integer("zset-max-listpack-entries", "128", 0, kMax).alias("zset-max-ziplist-entries").live(&LiveSettings::zset_listpack_entries).share(),
    memory("zset-max-listpack-value", "64", 0, kMax).alias("zset-max-ziplist-value").live(&LiveSettings::zset_listpack_value_bytes).share(),
    memory("hll-sparse-max-bytes", "3000", 0, kMax).share(),
    row(Kind::fraction, "bf-error-rate", "0.01"),
    integer("bf-initial-size", "100", 1, 1 << 30),
    integer("bf-expansion-factor", "2", 0, 32768),
    memory("stream-node-max-bytes", "4096", 0, kMax).no_effect(),
    integer("stream-node-max-entries", "100", 0, kMax).no_effect(),
    integer("stream-idmp-duration", "100", 1, 86400),
    integer("stream-idmp-maxsize", "100", 1, 10000),
    integer("array-slice-size", "4096", 0, kMaxInt).no_effect().hide(),
    integer("array-sparse-kmax", "10", 0, kMaxInt).no_effect().hide(),
    integer("array-sparse-kmin", "5", 0, kMaxInt).no_effect().hide(),
    integer("hash-min-template-entries", "0", 0, kMax).no_effect().hide(),
    integer("hash-max-template-entries", "0", 0, kMax).no_effect().hide(),
    integer("hash-rdb-load-min-template-entries", "0", 0, kMax).no_effect().hide(),
    integer("hash-rdb-load-max-template-entries", "0", 0, kMax).no_effect().hide(),
    integer("hash-rdb-load-template-disassembly-threshold", "0", 0, kMax).no_effect().hide(),
    yes_no("bitmap-default-roaring", "no").no_effect().hide(),
    yes_no("vset-force-single-threaded-execution", "no").no_effect().hide(),
    yes_no("gopher-enabled", "no").no_effect().hide(),
    integer("busy-reply-threshold", "5000", 0, kMax).alias("lua-time-limit").share(),
    memory("script-memory-limit", "1073741824", 1 << 20, kMax).fixed(),
    // ---- Other directives of Redis
    text("backupdirname", "backupdir").fixed().no_effect().hide(),
    integer("backup-sealed-ttl", "0", 0, kMax).no_effect().hide(),
    text("off-cpu-tracking", "no").no_effect().hide(),
    yes_no("cluster-bus-port-protected-mode", "yes").no_effect().hide(),
    yes_no("config-rewrite-source-aware", "no").fixed().no_effect().hide(),
    words("io-threads-client-types", "all").fixed().no_effect().hide(),
    integer("repl-compression-max-latency", "100", 0, kMaxInt).no_effect().hide(),
    yes_no("stream-stats", "no").no_effect().hide(),
    choice("preload-file", "", kNothing).fixed().hide(),
    // ---- Other directives of Valkey
    integer("active-defrag-cycle-us", "500", 0, kMaxInt).no_effect().hide(),
    text("bgsave-default-method", "fork").no_effect().hide(),
    text("cluster-announce-client-ipv4", "").no_effect().hide(),
    text("cluster-announce-client-ipv6", "").no_effect().hide(),
    integer("cluster-announce-client-tls-port", "0", 0, 65535).no_effect().hide(),
    integer("cluster-blacklist-ttl", "60", 0, kMax).clip().no_effect().hide(),
    choice("cluster-config-save-behavior", "sync", kConfigSaves).no_effect().hide(),
    integer("cluster-databases", "1", 1, kMaxInt).fixed().no_effect().hide(),
    integer("cluster-manual-failover-timeout", "5000", 1, kMaxInt).no_effect().hide(),
    integer("cluster-message-gossip-perc", "10", 0, 100).no_effect().hide(),
    integer("cluster-slot-migration-log-max-len", "1000", 0, kMax).no_effect().hide(),
    integer("cluster-replica-priority", "0", 0, kMaxInt).no_effect().hide(),
    text("debug-context", "").no_effect().hide(),
    yes_no("dual-channel-replication-enabled", "no").no_effect().hide(),
    yes_no("enable-debug-assert", "no").fixed().no_effect().hide(),
    integer("events-per-io-thread", "2", 0, kMaxInt).no_effect().hide(),
    yes_no("extended-redis-compatibility", "no").no_effect().hide(),
    yes_no("forkless-infrastructure-enabled", "no").fixed().no_effect().hide(),
    text("forkless-policy", "require-fork").no_effect().hide(),
    text("hash-seed", "").secret().fixed().no_effect().hide(),
    integer("hotkeys-sampling-percentage", "1", 1, 100).no_effect().hide(),
    integer("hotkeys-top-k", "0", 0, 1000).no_effect().hide(),
    integer("hotkeys-window-seconds", "1", 1, 300).no_effect().hide(),
    yes_no("import-mode", "no").no_effect().hide(),
    yes_no("io-threads-always-active", "no").no_effect().hide(),
    choice("log-format", "legacy", kLogFormats).no_effect().hide(),
    choice("log-timestamp-format", "legacy", kLogTimestamps).no_effect().hide(),
    integer("maxclients-reserved", "0", 0, 4294967295).no_effect().hide(),
    number(Kind::memory_or_percent, "maxmemory-scripts", "0", 0, kMax).no_effect().hide(),
    integer("min-io-threads-avoid-copy-reply", "7", 0, kMaxInt).no_effect().hide(),
    integer("min-string-size-avoid-copy-reply", "16384", 0, kMaxInt).no_effect().hide(),
    integer("min-string-size-avoid-copy-reply-threaded", "65536", 0, kMaxInt).no_effect().hide(),
    yes_no("mptcp", "no").fixed().no_effect().hide(),
    integer("priority-preemptive-poll-interval-us", "2000", 0, kMaxInt).no_effect().hide(),
    text("priority-subnets", "").no_effect().hide(),
    choice("rdb-version-check", "strict", kVersionChecks).no_effect().hide(),
    words("rdma-bind", "").no_effect().hide(),
    integer("rdma-completion-vector", "-1", -1, kMaxInt).fixed().no_effect().hide(),
    integer("rdma-port", "0", 0, 65535).no_effect().hide(),
    integer("rdma-rx-size", "1048576", 0, kMaxInt).fixed().no_effect().hide(),
    text("repl-compression", "no").no_effect().hide(),
    yes_no("repl-mptcp", "no").fixed().no_effect().hide(),
    yes_no("repl-throttling-enabled", "no").no_effect().hide(),
    text("slot-migration-max-failover-repl-bytes", "0").no_effect().hide(),
    text("tls-alt-cert-file", "").no_effect().hide(),
    text("tls-alt-key-file", "").no_effect().hide(),
    text("tls-alt-key-file-pass", "").secret().no_effect().hide(),
};
// clang-format on

// Directives of Redis that ask for something which Torc doesn't do: staying silent about them would be a lie.

/// Of older versions of Redis, which its later ones pass over as well.
constexpr std::string_view kForgotten[] = {"lua-replicate-commands", "list-max-ziplist-entries",
                                           "list-max-ziplist-value"};

// How many letters have to be changed, added or dropped to turn one word into the other (Levenshtein).
size_t distance(std::string_view a, std::string_view b) {
    std::vector<size_t> above(b.size() + 1);
    std::vector<size_t> here(b.size() + 1);
    for (size_t j = 0; j <= b.size(); ++j) above[j] = j;
    for (size_t i = 1; i <= a.size(); ++i) {
        here[0] = i;
        for (size_t j = 1; j <= b.size(); ++j) {
            const bool same = std::tolower(static_cast<unsigned char>(a[i - 1])) == b[j - 1];
            here[j] = std::min({above[j] + 1, here[j - 1] + 1, above[j - 1] + (same ? 0 : 1)});
        }
        above.swap(here);
    }
    return above[b.size()];
}

}  // namespace

std::span<const Directive> all_directives() {
    return kDirectives;
}

const Directive* find_directive(std::string_view name) {
    for (const Directive& directive : kDirectives)
        if (word_is(name, directive.name) ||
            (!directive.other_name.empty() && word_is(name, directive.other_name)))
            return &directive;
    return nullptr;
}

bool is_forgotten(std::string_view name) {
    return std::ranges::any_of(kForgotten, [name](std::string_view old) { return word_is(name, old); });
}

std::string_view why_refused(std::string_view name) {
    if (word_is(name, "preload-file")) return "Torc preloads no file. Remove this, and load it with torc import";
    if (word_is(name, "role")) return "Torc has no ACL roles. Give the role's rules to each of its users";
    return word_is(name, "loadmodule") ? kOtherModuleRefusal : std::string_view();
}

std::string remedy_for_unknown(std::string_view name) {
    if (const std::string_view why = why_refused(name); !why.empty()) return std::string(why);
    constexpr size_t kLongestName = 64;  // longer words are no typing errors
    std::string_view nearest;
    size_t least = std::max<size_t>(name.size() / 3, 2) + 1;
    for (const Directive& directive : kDirectives) {
        if (name.size() > kLongestName) break;
        const size_t away = distance(name, directive.name);
        if (away < least) {
            least = away;
            nearest = directive.name;
        }
    }
    if (nearest.empty()) return "no such directive; the sample torc.conf lists them all";
    return "no such directive; did you mean '" + std::string(nearest) + "'?";
}

}  // namespace torc
