#include "health/diagnosis.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/readable.h"
#include "health/cluster_checks.h"
#include "health/node_checks.h"

namespace torc {
namespace {

std::string verdict_on(const Survey& survey, Survival survival) {
    if (!survey.is_cluster) return "The server would NOT survive the loss of its machine.";
    if (survival == Survival::unknown)
        return "It is unknown whether the cluster would survive the loss of a node.";
    if (survival == Survival::no) return "The cluster would NOT survive the loss of a node now.";
    return fmt::format("The cluster would survive the loss of any one of its {} nodes.", survey.nodes.size());
}

std::string finding_as_json(const HealthFinding& finding) {
    std::string nodes;
    for (const std::string& node : finding.nodes)
        nodes += fmt::format("{}\"{}\"", nodes.empty() ? "" : ",", readable_for_quotes(node));
    return fmt::format(R"({{"severity":"{}","check":"{}","problem":"{}","remedy":"{}","nodes":[{}]}})",
                       kSeverityNames[std::to_underlying(finding.severity)],
                       kHealthCheckNames[std::to_underlying(finding.check)],
                       readable_for_quotes(finding.problem), readable_for_quotes(finding.remedy), nodes);
}

}  // namespace

Diagnosis diagnose(const Survey& survey) {
    HealthFindings findings;
    const Survival survival = judge_survival(survey, findings);
    if (survey.is_cluster && survey.ring_failure.empty()) check_cluster(survey, findings);
    for (const SurveyedNode& node : survey.nodes)
        if (node.contact == SurveyedNode::Contact::answered) check_node(node, findings);
    return {survival, verdict_on(survey, survival), findings.sorted()};
}

std::string Diagnosis::as_text() const {
    std::string text = verdict + "\n";
    for (const HealthFinding& finding : findings) {
        text += fmt::format("\n{} [{}] {}\n", kSeverityNames[std::to_underlying(finding.severity)],
                            kHealthCheckNames[std::to_underlying(finding.check)], finding.problem);
        if (!finding.nodes.empty()) text += fmt::format("  On:     {}\n", fmt::join(finding.nodes, ", "));
        text += fmt::format("  Remedy: {}\n", finding.remedy);
    }
    return text;
}

std::string Diagnosis::as_json() const {
    constexpr std::string_view kSurvives[] = {"true", "false", "null"};
    std::string list;
    for (const HealthFinding& finding : findings)
        list += (list.empty() ? "" : ",") + finding_as_json(finding);
    return fmt::format(R"({{"survives":{},"verdict":"{}","findings":[{}]}})",
                       kSurvives[std::to_underlying(survival)], verdict, list);
}

}  // namespace torc
