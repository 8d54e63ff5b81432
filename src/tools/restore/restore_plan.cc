#include "tools/restore/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "rdb/function_payload.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

/// Libraries reach the nodes of a cluster one by one, so this takes the set that most of them had.
Result<std::vector<std::string>> agreed_functions(const std::vector<PlannedNode>& nodes) {
    std::map<std::vector<std::string>, unsigned> votes;
    std::vector<std::string> agreed;
    for (const PlannedNode& node : nodes) {
        auto sources =
            node.files.functions.empty() ? std::vector<std::string>() : read_functions(node.files.functions);
        if (!sources)
            return fail(ErrorKind::corrupt, "the functions can't be read: " + sources.error().message);
        std::ranges::sort(*sources);
        const unsigned count = ++votes[*sources];
        if (count > votes[agreed]) agreed = std::move(*sources);
    }
    return agreed;
}

}  // namespace

Result<Lsn> reachable_moment(const std::vector<TimeWindow>& windows, Lsn wanted) {
    for (const TimeWindow& window : std::views::reverse(windows))
        if (window.from_ms <= ms_of_lsn(wanted)) return std::min(wanted, lsn_at_end_of(window.until_ms));
    if (windows.empty())
        return fail(ErrorKind::not_found,
                    "no moment can be restored, because too few nodes have been copied");
    return fail(ErrorKind::not_found,
                fmt::format("{} is too early: the history begins at {}", time_text(ms_of_lsn(wanted)),
                            time_text(windows.front().from_ms)));
}

Result<RestorePlan> plan_restore(const std::string& directory, const Catalog& catalog, Lsn moment) {
    const auto found = moment_at(catalog, ms_of_lsn(moment));
    if (!found) return fail(found.error());
    RestorePlan plan;
    plan.moment = moment;
    if (found->ring) plan.ring = std::make_shared<RingTable>(*found->ring);
    for (const NodeId node : found->missing)
        if (plan.ring && !plan.ring->state().is_spare(node)) plan.missing.push_back(node);
    plan.nodes.reserve(found->chains.size());
    for (const CatalogChain* const chain : found->chains) {
        auto files = files_at(posix_disk(), directory, *chain, ms_of_lsn(moment), CheckDepth::sizes);
        if (!files) return fail(files.error());
        plan.nodes.push_back({catalog.is_cluster ? chain->node : 0, std::move(*files)});
    }
    auto functions = agreed_functions(plan.nodes);
    if (!functions) return fail(functions.error());
    plan.functions = std::move(*functions);
    return plan;
}

}  // namespace torc
