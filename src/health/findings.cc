#include "health/findings.h"

#include <algorithm>
#include <utility>

namespace torc {

void HealthFindings::add(Severity severity, HealthCheck check, std::string problem, std::string remedy,
                         const std::string& address) {
    auto same = std::ranges::find_if(all_, [&](const HealthFinding& known) {
        return known.severity == severity && known.problem == problem && known.remedy == remedy;
    });
    if (same == all_.end())
        same = all_.insert(same, {severity, check, std::move(problem), std::move(remedy)});
    if (!address.empty()) same->nodes.insert(std::ranges::upper_bound(same->nodes, address), address);
}

std::vector<HealthFinding> HealthFindings::sorted() const {
    std::vector<HealthFinding> findings = all_;
    std::ranges::stable_sort(findings, {},
                             [](const HealthFinding& one) { return std::pair(one.severity, one.check); });
    return findings;
}

}  // namespace torc
