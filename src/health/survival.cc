#include "health/survival.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace torc {
namespace {

/// The copies of the shard that is worst off.
struct ShardCopies {
    size_t all = 0, missing = 0;

    bool keeps_majority_without(size_t lost) const { return 2 * (missing + lost) < all; }
};

bool is_catching_up(const SurveyedNode& node) {
    constexpr std::string_view kFields[] = {"loading", "unsettled_shards", "linearizable_groups_transferring",
                                            "linearizable_groups_amnesiac"};
    return std::ranges::any_of(kFields, [&](std::string_view field) { return node.number(field) > 0; });
}

/// Returns true if the node's copy doesn't count. check_node() reports a failing disk.
bool check_member(const SurveyedNode& node, HealthFindings& findings) {
    if (node.has_successor) {
        findings.add(Severity::warning, HealthCheck::members,
                     "The member is gone, and a node with another id runs at its address.",
                     "Wait until that node has replaced it. If this lasts, read that node's log.",
                     node.address);
        return true;
    }
    if (node.contact == SurveyedNode::Contact::silent) {
        findings.add(Severity::warning, HealthCheck::members,
                     fmt::format("The node {}, so nothing else was checked on it.", node.failure),
                     "Start it, or check its machine and network. If it is lost, start a new node with "
                     "--cluster-replace " +
                         node.id,
                     node.address);
        return true;
    }
    if (node.contact == SurveyedNode::Contact::refused)
        findings.add(Severity::unchecked, HealthCheck::members,
                     fmt::format("The node could not be asked: the cluster {}.", node.failure),
                     "Ask a node of this release, as a user who may run INFO and TORC.ON.", node.address);
    if (is_catching_up(node))
        findings.add(Severity::warning, HealthCheck::members,
                     "The node is catching up with the other replicas.",
                     "Wait until it is in sync before you stop a node.", node.address);
    return is_catching_up(node) || node.has_failing_log() || node.number("damaged_tables") > 0;
}

/// Returns true if a majority remains after a loss. `where` is empty, or names a datacenter.
bool check_majority(const ShardCopies& copies, std::string_view where, size_t factor,
                    HealthFindings& findings) {
    if (copies.keeps_majority_without(1)) return true;
    if (copies.all < 3)
        findings.add(Severity::critical, HealthCheck::copies,
                     fmt::format("Keys have {}{}, and a majority outlasts a failure only with three.",
                                 copies.all == 2 ? "two copies" : "one copy", where),
                     factor < 3 ? "Run at least three nodes, and send TORC.RING REPLICATION-FACTOR 3."
                                : "Add nodes until there are three, and wait until they have joined.");
    if (copies.missing != 0)
        findings.add(Severity::critical, HealthCheck::copies,
                     fmt::format("Keys have as few as {} of their {} copies in service{}. {}",
                                 copies.all - copies.missing, copies.all, where,
                                 copies.keeps_majority_without(0) ? "Another failure would leave no majority."
                                                                  : "That is no majority."),
                     "Stop no node until the nodes named below are back in service.");
    return false;
}

/// check_majority() reports fewer than three copies.
void check_factor_is_met(const ShardCopies& copies, std::string_view where, size_t factor,
                         HealthFindings& findings) {
    if (copies.all < 3 || copies.all >= factor) return;
    findings.add(Severity::warning, HealthCheck::copies,
                 fmt::format("The replication factor is {}, but keys have only {} copies{}.", factor,
                             copies.all, where),
                 fmt::format("Add nodes until there are {}, or send TORC.RING REPLICATION-FACTOR {}.", factor,
                             copies.all));
}

bool needs_local_majority(const SurveyedNode& node) {
    return node.text("setting_read-consistency").ends_with("_quorum") ||
           node.text("setting_write-consistency").ends_with("_quorum");
}

/// A ring that was sharded after it had one coordinator has no fallback replicas, whatever sloppy-quorum
/// says.
bool sees_grown_ring(const SurveyedNode& node) {
    return node.number("ring_has_grown") != 0;
}

/// Returns true if the node's default levels tolerate a loss.
bool check_levels(const SurveyedNode& node, bool has_fallback, HealthFindings& findings) {
    bool tolerates = true;
    const auto object = [&](std::string_view directive, std::string_view level, std::string_view effect) {
        if (node.text(fmt::format("setting_{}", directive)) != level) return;
        tolerates = false;
        findings.add(Severity::critical, HealthCheck::consistency,
                     fmt::format("With {} {}, {}.", directive, level, effect),
                     fmt::format("Set {} quorum.", directive), node.address);
    };
    object("write-consistency", "one", "an acknowledged write can be lost with its node");
    object("read-consistency", "all", "reads fail while a replica is down");
    const auto sloppy = node.text("setting_sloppy-quorum");
    if (!has_fallback || (sloppy != "yes" && sloppy != "auto"))
        object("write-consistency", "all", "writes fail while a replica is down");
    constexpr std::string_view kWeakOptions[] = {" replication-factor=1", " replication-factor=2",
                                                 " write=one", " write=all", " read=all"};
    for (const std::string_view option : kWeakOptions)
        if (node.text("setting_key-policy").contains(option))
            findings.add(Severity::warning, HealthCheck::consistency,
                         fmt::format("The verdict doesn't cover the keys whose key-policy has{}.", option),
                         "Remove that option unless these keys may be lost or unavailable after a failure.",
                         node.address);
    return tolerates;
}

bool ring_survives(const Survey& survey, HealthFindings& findings) {
    std::map<std::string, ShardCopies> datacenters;
    size_t usable_holders = 0;
    for (const SurveyedNode& node : survey.nodes) {
        const bool is_missing = check_member(node, findings);
        if (!node.holds_keys) continue;
        ShardCopies& copies = datacenters[node.datacenter];
        copies.all = std::min(copies.all + 1, survey.replication_factor);
        copies.missing = std::min(copies.missing + (is_missing ? 1 : 0), copies.all);
        usable_holders += is_missing ? 0 : 1;
    }
    const bool counts_locally = !survey.is_all_linearizable && datacenters.size() > 1 &&
                                std::ranges::any_of(survey.nodes, needs_local_majority);
    bool survives = true;
    ShardCopies total;
    for (const auto& [name, copies] : datacenters) {
        total.all += copies.all;
        total.missing += copies.missing;
        const std::string where = datacenters.size() > 1 ? " in datacenter " + name : "";
        check_factor_is_met(copies, where, survey.replication_factor, findings);
        if (counts_locally) survives &= check_majority(copies, where, survey.replication_factor, findings);
    }
    survives &= check_majority(total, "", survey.replication_factor, findings);
    const bool has_fallback =
        usable_holders > total.all && std::ranges::none_of(survey.nodes, sees_grown_ring);
    for (const SurveyedNode& node : survey.nodes) {
        if (!survey.is_all_linearizable) survives &= check_levels(node, has_fallback, findings);
        if (node.number("linearizable_groups_without_leader") == 0) continue;
        survives = false;
        findings.add(
            Severity::critical, HealthCheck::members, "The node knows no leader for some linearizable keys.",
            "An election takes seconds. If this lasts, bring a majority of the replicas back.", node.address);
    }
    return survives;
}

}  // namespace

Survival judge_survival(const Survey& survey, HealthFindings& findings) {
    if (!survey.is_cluster) {
        findings.add(Severity::critical, HealthCheck::copies,
                     "This is a single server, so no other node would take over.",
                     "Run a cluster of three nodes. This server can join it with its data.");
        return Survival::no;
    }
    if (!survey.ring_failure.empty()) {
        findings.add(
            Severity::unchecked, HealthCheck::copies,
            fmt::format("Only one node of the cluster was checked: {}.", survey.ring_failure),
            "Ask a node that has started, as a user who may run TORC.RING, TORC.MEMBERS and TORC.ON.");
        return Survival::unknown;
    }
    if (survey.nodes.empty()) {
        findings.add(Severity::critical, HealthCheck::members, "The node belongs to no cluster yet.",
                     "Check cluster-seeds and the node's log. To start a new cluster, send TORC.RING CREATE "
                     "to one node.");
        return Survival::no;
    }
    if (!ring_survives(survey, findings)) return Survival::no;
    const bool was_refused =
        std::ranges::count(survey.nodes, SurveyedNode::Contact::refused, &SurveyedNode::contact) != 0;
    return was_refused ? Survival::unknown : Survival::yes;
}

}  // namespace torc
