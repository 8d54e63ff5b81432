#include "tools/verify_report.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace torc {
namespace {

std::string_view verdict_name(verify::Verdict verdict) {
    if (verdict == verify::Verdict::linearizable) return "linearizable";
    return verdict == verify::Verdict::violation ? "not linearizable" : "undecided";
}

std::string json_string(std::string_view text) {
    std::string quoted = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        const bool is_plain = byte >= ' ' && byte < 0x7f && c != '"' && c != '\\';
        quoted += is_plain ? std::string(1, c) : fmt::format("\\u{:04x}", byte);
    }
    return quoted + '"';
}

std::vector<std::string> verify_explanations(const VerifyPlan& plan, const VerifyFindings& findings) {
    std::vector<std::string> lines = findings.tally.explanations;
    if (findings.tally.acknowledged_writes == 0) lines.emplace_back("No write was acknowledged.");
    if (findings.left_behind != 0)
        lines.push_back(
            fmt::format("{} sets of keys could not be read and deleted at the end. Their names begin with {}",
                        findings.left_behind, plan.prefix));
    return lines;
}

}  // namespace

std::string verify_report_text(const VerifyPlan& plan, const VerifyFindings& findings) {
    const verify::VerifyTally& tally = findings.tally;
    std::string text;
    for (const std::string& explanation : verify_explanations(plan, findings)) text += explanation + "\n\n";
    text += fmt::format("started     {:%F %T}.{:03}, ran for {:.1f} s\n",
                        fmt::localtime(static_cast<time_t>(findings.started_unix_ms / 1000)),
                        findings.started_unix_ms % 1000, static_cast<double>(findings.duration_us) / 1e6);
    text += fmt::format("operations  {}: {} acknowledged, {} refused, {} with an unknown outcome\n",
                        tally.operations(), tally.acknowledged, tally.refused, tally.unknown);
    std::vector<std::string> errors;
    errors.reserve(tally.errors.size());
    for (const auto& [kind, count] : tally.errors) errors.push_back(fmt::format("{} {}", kind, count));
    text += errors.empty() ? "errors      none\n" : fmt::format("errors      {}\n", fmt::join(errors, ", "));
    for (size_t i = 0; i < plan.nodes.size(); ++i) {
        const VerifiedNode& node = findings.nodes[i];
        text += fmt::format(
            "node {:<6} {}: {} operations, {} errors, {} failed connections, longest pause {} ms\n", i,
            plan.nodes[i].host_and_port, node.operations, node.errors, node.failed_connections,
            node.longest_pause_us / 1000);
    }
    text += fmt::format("histories   {}: {} violations, {} undecided\n", tally.histories, tally.violations,
                        tally.undecided);
    return text + fmt::format("verdict     {}\n", verdict_name(findings.verdict()));
}

std::string verify_report_json(const VerifyPlan& plan, const VerifyFindings& findings) {
    const verify::VerifyTally& tally = findings.tally;
    std::vector<std::string> errors, nodes, explanations = verify_explanations(plan, findings);
    errors.reserve(tally.errors.size());
    for (const auto& [kind, count] : tally.errors)
        errors.push_back(fmt::format("{}: {}", json_string(kind), count));
    for (size_t i = 0; i < plan.nodes.size(); ++i) {
        const VerifiedNode& node = findings.nodes[i];
        nodes.push_back(fmt::format(
            R"({{"address": {}, "operations": {}, "errors": {}, "failed_connections": {}, "longest_pause_ms": {}}})",
            json_string(plan.nodes[i].host_and_port), node.operations, node.errors, node.failed_connections,
            node.longest_pause_us / 1000));
    }
    for (std::string& explanation : explanations) explanation = json_string(explanation);
    const std::pair<std::string_view, std::string> fields[] = {
        {"verdict", json_string(verdict_name(findings.verdict()))},
        {"prefix", json_string(plan.prefix)},
        {"hash_tags", plan.hash_tags ? "true" : "false"},
        {"started_unix_ms", std::to_string(findings.started_unix_ms)},
        {"duration_ms", std::to_string(findings.duration_us / 1000)},
        {"operations", std::to_string(tally.operations())},
        {"acknowledged", std::to_string(tally.acknowledged)},
        {"refused", std::to_string(tally.refused)},
        {"unknown", std::to_string(tally.unknown)},
        {"errors", fmt::format("{{{}}}", fmt::join(errors, ", "))},
        {"nodes", fmt::format("[{}]", fmt::join(nodes, ", "))},
        {"histories", std::to_string(tally.histories)},
        {"violations", std::to_string(tally.violations)},
        {"undecided", std::to_string(tally.undecided)},
        {"left_behind", std::to_string(findings.left_behind)},
        {"explanations", fmt::format("[{}]", fmt::join(explanations, ", "))}};
    std::string text;
    for (const auto& [name, value] : fields)
        text += fmt::format("{}\n  \"{}\": {}", text.empty() ? '{' : ',', name, value);
    return text + "\n}\n";
}

}  // namespace torc
