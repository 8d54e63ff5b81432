#include "health/cluster_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>

namespace torc {
namespace {

using AddressesByValue = std::map<std::string, std::set<std::string>>;

std::string values_in_words(const AddressesByValue& values) {
    std::vector<std::string> parts;
    parts.reserve(values.size());
    for (const auto& [value, addresses] : values)
        parts.push_back(fmt::format("\"{}\" on {}", value, fmt::join(addresses, ", ")));
    return fmt::format("{}", fmt::join(parts, "; "));
}

void check_versions(const Survey& survey, HealthFindings& findings) {
    AddressesByValue versions;
    for (const SurveyedNode& node : survey.nodes)
        if (node.has("torc_version"))
            versions[node.text("torc_version") + " " + node.text("redis_git_sha1")].insert(node.address);
    if (versions.size() > 1)
        findings.add(Severity::warning, HealthCheck::versions,
                     fmt::format("The versions differ: {}.", values_in_words(versions)),
                     "Finish the upgrade, one node at a time.");
}

void check_settings(const Survey& survey, HealthFindings& findings) {
    constexpr std::string_view kPrefix = "setting_";
    std::map<std::string, AddressesByValue> settings;
    for (const SurveyedNode& node : survey.nodes)
        for (const auto& [field, value] : node.info)
            if (field.starts_with(kPrefix))
                settings[field.substr(kPrefix.size())][value].insert(node.address);
    for (const auto& [name, values] : settings)
        if (values.size() > 1)
            findings.add(Severity::warning, HealthCheck::settings,
                         fmt::format("{} differs: {}.", name, values_in_words(values)),
                         "Set it alike on all nodes, also in their configuration files.");
    if (settings["sentinel-port"].contains("set") && !survey.has_one_coordinator)
        findings.add(Severity::warning, HealthCheck::settings,
                     "Sentinel clients expect one primary, but all nodes coordinate.",
                     "Send TORC.RING COORDINATORS ONE. It takes effect when every node holds every key.");
}

void check_clocks(const Survey& survey, HealthFindings& findings) {
    constexpr double kMaxOffsetMs = 500, kMaxSkewMs = 1000;
    std::vector<double> offsets;
    double skew_ms = 0;
    for (const SurveyedNode& node : survey.nodes) {
        if (node.clock_offset_ms) offsets.push_back(*node.clock_offset_ms);
        skew_ms = std::max(skew_ms, std::abs(node.number("clock_skew_ms")));
    }
    std::ranges::sort(offsets);
    for (const SurveyedNode& node : survey.nodes) {
        // The offsets refer to the first node, whose own clock may be the wrong one.
        const double ahead_ms =
            node.clock_offset_ms ? *node.clock_offset_ms - offsets[offsets.size() / 2] : 0;
        if (std::abs(ahead_ms) > kMaxOffsetMs)
            findings.add(Severity::warning, HealthCheck::clocks,
                         fmt::format("The machine's clock is {:.1f} s {} the others.",
                                     std::abs(ahead_ms) / 1000, ahead_ms > 0 ? "ahead of" : "behind"),
                         "Run NTP on all machines.", node.address);
    }
    if (skew_ms > kMaxSkewMs)
        findings.add(
            Severity::warning, HealthCheck::clocks,
            fmt::format("The cluster time, by which keys expire, is {:.1f} s off the machines' clocks.",
                        skew_ms / 1000),
            "Correct the clocks. If they are right, send TORC.RING SYNC-CLOCK.");
}

void check_seeds(const Survey& survey, HealthFindings& findings) {
    if (survey.nodes.size() < 2) return;
    for (const SurveyedNode& node : survey.nodes)
        if (node.text("has_cluster_seeds") == "0")
            findings.add(
                Severity::warning, HealthCheck::seeds,
                "The node has no cluster-seeds. If it loses its directory, it starts an empty cluster, "
                "and may grant a lock that is held.",
                "List the members' bus addresses in its cluster-seeds, and restart it.", node.address);
}

void check_placement(const Survey& survey, HealthFindings& findings) {
    AddressesByValue hosts;
    for (const SurveyedNode& node : survey.nodes)
        if (node.holds_keys) hosts[node.address.substr(0, node.address.rfind(':'))].insert(node.address);
    for (const auto& [host, addresses] : hosts)
        if (addresses.size() > 1)
            findings.add(
                Severity::warning, HealthCheck::placement,
                fmt::format("{} nodes share the host {}, and may fail together.", addresses.size(), host),
                "Give each node its own machine.");
    if (survey.is_moving)
        findings.add(Severity::warning, HealthCheck::placement, "The ring is changing.",
                     "Wait until TORC.RING shows no move before you stop a node.");
}

void check_colocation(const Survey& survey, HealthFindings& findings) {
    constexpr double kMinKeys = 10'000;  // fewer are no burden, and an idle job queue may keep as many
    constexpr double kMaxImbalance = 1.5;
    double fewest = std::numeric_limits<double>::infinity();
    for (const SurveyedNode& node : survey.nodes)
        if (node.holds_keys && node.has("keys_held")) fewest = std::min(fewest, node.number("keys_held"));
    for (const SurveyedNode& node : survey.nodes) {
        const double held = node.number("keys_held"), in_slot = node.number("largest_slot_keys");
        if (in_slot < kMinKeys || in_slot <= held / 2 || held <= fewest * kMaxImbalance) continue;
        const auto slot = static_cast<int64_t>(node.number("largest_slot"));
        if (const SlotRules::Description rule = survey.rules.describe(slot); rule.has_prefix)
            findings.add(Severity::warning, HealthCheck::colocation,
                         fmt::format("The ring is unbalanced by {}: most of the node's keys are in slot {}.",
                                     rule.name, slot),
                         rule.remedy, node.address);
    }
}

}  // namespace

void check_cluster(const Survey& survey, HealthFindings& findings) {
    for (const auto check :
         {check_versions, check_settings, check_clocks, check_seeds, check_placement, check_colocation})
        check(survey, findings);
}

}  // namespace torc
