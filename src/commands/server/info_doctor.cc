#include "commands/server/info_doctor.h"

#include <algorithm>
#include <numeric>

#include "base/config/config.h"
#include "base/text/readable.h"
#include "commands/acl/user_table.h"
#include "commands/backup_access.h"
#include "commands/cluster_view.h"

namespace torc {
namespace {

/// If these differ between members, a client's results depend on its node, or change with a failover.
constexpr std::string_view kDirectivesToSetAlike[] = {"appendfsync",
                                                      "appendonly",
                                                      "busy-reply-threshold",
                                                      "cluster-keyspace-scope",
                                                      "cluster-preferred-endpoint-type",
                                                      "cluster-redirect",
                                                      "cluster-request-timeout",
                                                      "databases",
                                                      "early-reaping",
                                                      "key-policy",
                                                      "log-retention",
                                                      "max-entry-size",
                                                      "max-reply-size",
                                                      "max-siblings",
                                                      "maxmemory",
                                                      "maxmemory-policy",
                                                      "notify-keyspace-events",
                                                      "proto-max-bulk-len",
                                                      "read-consistency",
                                                      "sentinel-master-name",
                                                      "sibling-policy",
                                                      "sloppy-quorum",
                                                      "tombstone-horizon",
                                                      "tombstone-limit",
                                                      "write-consistency"};
/// Their numbers may differ.
constexpr std::string_view kPortsToOpenAlike[] = {"cluster-client-port", "sentinel-port", "tls-port"};

void write_key_spread(const ClusterView& cluster, InfoText& out) {
    const std::vector<uint64_t> keys = cluster.keys_by_slot();
    const auto largest = std::ranges::max_element(keys);
    out.field("keys_held", std::reduce(keys.begin(), keys.end()));
    out.field("largest_slot", largest - keys.begin());
    out.field("largest_slot_keys", *largest);
}

}  // namespace

void write_backup_shortfalls(NodeView& node, InfoText& out) {
    const BackupAccess* const access = node.backup_access();
    const auto shortfalls = access != nullptr ? access->shortfalls() : BackupAccess::Shortfalls();
    out.field("backup_gap_from_time", shortfalls.last_gap.from_ms / 1000);
    out.field("backup_gap_until_time", (shortfalls.last_gap.until_ms + 999) / 1000);
    out.field("backup_gap_age_seconds", shortfalls.gap_age_s);
    out.field("restore_waiting_prefixes", shortfalls.waiting_prefixes);
}

void write_doctor_section(NodeView& node, InfoText& out) {
    out.section("Doctor");
    const auto user = node.users().find(kDefaultUser);
    out.field("password_required", !user->is_on() || !user->needs_no_password());
    const Config& config = node.config();
    out.field("memory_only", config.text("appendonly") == "no" && config.text("save").empty());
    if (node.cluster() == nullptr) return;
    const ClusterPicture picture = node.cluster()->picture();
    const ClusterNode* const self = picture.node(picture.self);
    out.field("log_failing", self != nullptr && self->has_failing_log);
    out.field("has_cluster_seeds", !config.text("cluster-seeds").empty());
    out.field("ring_has_grown", picture.coordinators == Coordinators::grown);
    out.field("members_have_transactions", node.cluster()->figures().members_have_transactions);
    out.field("configured_for_one_coordinator", config.text("cluster-coordinators") == "one");
    write_key_spread(*node.cluster(), out);
    for (const std::string_view name : kDirectivesToSetAlike)
        out.field(fmt::format("setting_{}", name), readable(config.text(name)));
    for (const std::string_view name : kPortsToOpenAlike)
        out.field(fmt::format("setting_{}", name),
                  std::string_view(config.text(name) == "0" ? "unset" : "set"));
}

}  // namespace torc
