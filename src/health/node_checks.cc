#include "health/node_checks.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

namespace torc {
namespace {

constexpr double kMegabyte = 1 << 20;

std::string size_in_words(double bytes) {
    if (bytes >= 1024 * kMegabyte) return fmt::format("{:.1f} GB", bytes / 1024 / kMegabyte);
    return fmt::format("{:.0f} MB", bytes / kMegabyte);
}

void check_disk(const SurveyedNode& node, HealthFindings& findings) {
    if (node.has_failing_log())
        findings.add(Severity::critical, HealthCheck::disk, "The log can't be written.",
                     "Make room on the disk, or repair it. The server's log file names the error.",
                     node.address);
    if (node.text("aof_enabled") == "0")
        findings.add(Severity::warning, HealthCheck::persistence,
                     "With appendonly no, a crash loses acknowledged writes.",
                     "Set appendonly yes, unless this is a cache.", node.address);
    if (node.text("memory_only") == "1") return;
    const double free = node.number("disk_free_bytes"),
                 stored = node.number("log_bytes") + node.number("table_bytes");
    if (node.has("disk_free_bytes") && free < std::max(0.15 * (free + stored), 256 * kMegabyte))
        findings.add(Severity::warning, HealthCheck::disk,
                     fmt::format("The disk has {} free beside {} of data.", size_in_words(free),
                                 size_in_words(stored)),
                     "Enlarge the disk or delete keys, because compaction needs room.", node.address);
}

void check_damage(const SurveyedNode& node, HealthFindings& findings) {
    const bool is_member = node.has("node_id");
    if (node.number("damaged_tables") + node.number("damaged_reads") + node.number("scrub_damaged_records") +
            node.number("scrub_unreadable_ranges") ==
        0)
        return;
    findings.add(
        is_member ? Severity::warning : Severity::critical, HealthCheck::damage,
        "The server has found damaged data since its start.",
        is_member ? "Check the disk. The node restores the data from the other replicas."
                  : "Check the disk. Then stop the server and run torc check --repair, or restore a backup.",
        node.address);
}

void check_import(const SurveyedNode& node, HealthFindings& findings) {
    const double keys = node.number("import_left_out_keys"), others = node.number("import_left_out_other");
    if (keys + others == 0) return;
    findings.add(
        Severity::warning, HealthCheck::left_out,
        fmt::format(
            "Data from Redis was left out. Keys: {:.0f}. Other items, such as search indexes: {:.0f}.", keys,
            others),
        "The file import-left-out in the data directory names them. Keep Redis' copy until you have "
        "dealt with them, and then remove that file.",
        node.address);
}

void check_search_memory(const SurveyedNode& node, HealthFindings& findings) {
    const bool has_stopped = node.number("search_stopped_indexes") > 0;
    if (!has_stopped && node.number("search_indexes_full") == 0) return;
    findings.add(
        Severity::critical, HealthCheck::memory,
        has_stopped
            ? "A search index doesn't fit into memory, so its queries fail."
            : "The search indexes have filled their share of memory, so writes of their keys get -OOM.",
        "Add memory and raise maxmemory, drop an index, or delete keys. INFO search shows the indexes.",
        node.address);
}

void check_memory(const SurveyedNode& node, HealthFindings& findings) {
    check_search_memory(node, findings);
    const double configured = node.number("maxmemory"), machine = node.number("total_system_memory");
    // This is the bound on resident memory in docs/guide/memory.md.
    if (configured > 0 && machine > 0 && 1.25 * configured + 30 * kMegabyte > machine)
        findings.add(Severity::warning, HealthCheck::memory,
                     fmt::format("With maxmemory at {}, the process can outgrow the machine's {}.",
                                 size_in_words(configured), size_in_words(machine)),
                     "Lower maxmemory to 70 % of the machine's memory.", node.address);
    const double limit = std::max(configured, node.number("maxmemory_effective"));
    const bool is_cache = configured > 0 && node.text("maxmemory_policy") != "noeviction";
    if (limit == 0 || is_cache ||
        node.number("used_memory") - node.number("mem_not_counted_for_evict") < 0.9 * limit)
        return;
    const bool has_log = node.text("memory_only") != "1";
    findings.add(
        has_log ? Severity::warning : Severity::critical, HealthCheck::memory,
        fmt::format("Over 90 % of the memory limit of {} is used. At the limit, {}.", size_in_words(limit),
                    has_log ? "values move to the disk and are slower to read" : "writes get -OOM"),
        "Add memory and raise maxmemory, or delete keys.", node.address);
}

void check_clients(const SurveyedNode& node, HealthFindings& findings) {
    if (node.number("connected_clients") > 0.9 * node.number("maxclients"))
        findings.add(Severity::warning, HealthCheck::clients, "Over 90 % of maxclients are connected.",
                     "Raise maxclients, or look for leaked connections with CLIENT LIST.", node.address);
}

void check_passwords(const SurveyedNode& node, HealthFindings& findings) {
    if (!node.has("password_required"))
        findings.add(Severity::unchecked, HealthCheck::settings,
                     "This release doesn't report its settings, or whether it has a password. The verdict "
                     "assumes the default levels.",
                     "Upgrade the server.", node.address);
    if (node.text("password_required") == "0")
        findings.add(Severity::warning, HealthCheck::password, "Clients need no password.",
                     "Set requirepass, or turn the ACL user default off.", node.address);
}

void check_certificates(const SurveyedNode& node, HealthFindings& findings) {
    constexpr double kHour = 3600, kDay = 24 * kHour;
    for (const auto& [role, name] : {std::pair("server", "The server's certificate"),
                                     std::pair("client", "The certificate for outgoing connections"),
                                     std::pair("ca", "A CA certificate")}) {
        const double lifetime = node.number(fmt::format("tls_{}_cert_lifetime_seconds", role)),
                     left = node.number(fmt::format("tls_{}_cert_expires_in_seconds", role));
        // A short-lived certificate is overdue only near its end. The alert rules do the same.
        if (left >= std::min(14 * kDay, lifetime / 5)) continue;
        const std::string time = left >= 2 * kDay    ? fmt::format("{:.0f} days", left / kDay)
                                 : left >= 2 * kHour ? fmt::format("{:.0f} hours", left / kHour)
                                                     : "less than two hours";
        findings.add(
            left > 0 ? Severity::warning : Severity::critical, HealthCheck::certificates,
            left > 0 ? fmt::format("{} expires in {}.", name, time) : fmt::format("{} has expired.", name),
            "Replace its file. The server reloads it, unless tls-auto-reload-interval is 0.", node.address);
    }
    if (node.text("tls_last_reload_status") == "err")
        findings.add(Severity::warning, HealthCheck::certificates,
                     "The TLS files have changed and can't be used. The server still uses the earlier ones.",
                     "Fix the file that the server's log names before the next restart.", node.address);
}

void check_backup(const SurveyedNode& node, HealthFindings& findings) {
    if (node.text("rdb_last_bgsave_status") == "err")
        findings.add(Severity::warning, HealthCheck::backup, "The last SAVE or BGSAVE failed.",
                     "Fix the error that the server's log file names, and save again.", node.address);
    if (!node.holds_keys) return;
    if (!node.has("last_backup_age_seconds"))
        findings.add(Severity::unchecked, HealthCheck::backup, "This release doesn't report its last backup.",
                     "Upgrade the server.", node.address);
    const double hours = node.number("last_backup_age_seconds") / 3600;
    if (hours < 0 || hours > 26)
        findings.add(Severity::warning, HealthCheck::backup,
                     hours < 0 ? "torc backup has never copied the data."
                               : fmt::format("The last torc backup is {:.0f} hours old.", hours),
                     "Run torc backup DIR --from HOST:PORT on another machine, daily or with --follow.",
                     node.address);
}

std::string time_in_words(double unix_seconds) {
    constexpr double kYear9999 = 253'402'300'799;
    const auto seconds = static_cast<std::time_t>(std::clamp(unix_seconds, 0.0, kYear9999));
    return fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(seconds));
}

void check_history(const SurveyedNode& node, HealthFindings& findings) {
    constexpr std::string_view kRemedy =
        "Raise log-retention and log-retention-size, or back up more often. torc capacity gives the sizes.";
    // Later backups don't close a gap, so it is named for as long as the alert rule fires.
    if (const double age = node.number("backup_gap_age_seconds");
        node.has("backup_gap_age_seconds") && age >= 0 && age < 26 * 3600)
        findings.add(
            Severity::warning, HealthCheck::backup,
            fmt::format("The history of torc backup has a gap from {} to {}, which can't be restored.",
                        time_in_words(node.number("backup_gap_from_time")),
                        time_in_words(node.number("backup_gap_until_time"))),
            fmt::format("{} Back up a drained node before you stop it.", kRemedy), node.address);
    // A running backup makes a node retain its log even without log-retention. The two times are rounded.
    const double copied = node.number("last_backup_time");
    if (copied > 0 && node.number("backup_leases") == 0 &&
        node.number("log_retention_oldest_time") > copied + 2)
        findings.add(Severity::warning, HealthCheck::backup,
                     "The retained log begins after the last torc backup, so the next one may leave a gap.",
                     fmt::format("Run torc backup now. {}", kRemedy), node.address);
}

void check_restore(const SurveyedNode& node, HealthFindings& findings) {
    if (node.number("restore_waiting_prefixes") > 0)
        findings.add(
            Severity::critical, HealthCheck::consistency,
            "Keys that were linearizable in the node's backup are still leaderless.",
            "Start the other nodes on their backups. If the cluster is to stay smaller, send TORC.RING "
            "LINEARIZABLE ADD for each prefix that the node's log names.",
            node.address);
}

void check_links(const SurveyedNode& node, HealthFindings& findings) {
    if (node.number("members_relayed") > 0)
        findings.add(Severity::warning, HealthCheck::members,
                     "The node reaches a member only through another node.",
                     "Check the network and the firewalls between them. The node's log names the member.",
                     node.address);
    if (node.text("master_link_status") == "down" && !node.has("master_in_cluster"))
        findings.add(Severity::warning, HealthCheck::members,
                     "The server is not in sync with the primary that it replicates.",
                     "Check the primary and masterauth, or send REPLICAOF NO ONE.", node.address);
}

}  // namespace

void check_node(const SurveyedNode& node, HealthFindings& findings) {
    for (const auto check : {check_disk, check_damage, check_import, check_memory, check_clients,
                             check_passwords, check_backup, check_history, check_restore, check_links})
        check(node, findings);
    check_certificates(node, findings);
}

}  // namespace torc
