#include "tools/restore/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "rdb/function_payload.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

struct NotedDefinitions {
    std::vector<SavedIndex> indexes;
    std::vector<std::string> functions;

    auto operator<=>(const NotedDefinitions&) const = default;
};

/// Libraries and indexes reach the nodes of a cluster one by one, so this takes those that most of them had.
Result<NotedDefinitions> agreed_definitions(const std::vector<PlannedNode>& nodes) {
    std::map<NotedDefinitions, unsigned> votes;
    NotedDefinitions agreed;
    for (const PlannedNode& node : nodes) {
        std::string_view note = node.files.functions;
        (void)take_setup_note(note);
        std::vector<SavedIndex> indexes = take_saved_indexes(note);
        auto sources = note.empty() ? std::vector<std::string>() : read_functions(note);
        if (!sources)
            return fail(ErrorKind::corrupt, "the functions can't be read: " + sources.error().message);
        std::ranges::sort(*sources);
        NotedDefinitions noted{std::move(indexes), std::move(*sources)};
        const unsigned count = ++votes[noted];
        if (count > votes[agreed]) agreed = std::move(noted);
    }
    return agreed;
}

/// The nodes' configurations may differ, and during an upgrade only some of them record their setup.
std::optional<NodeSetup> agreed_setup(const std::vector<PlannedNode>& nodes) {
    std::map<NodeSetup, unsigned> votes;
    for (const PlannedNode& node : nodes) {
        std::string_view note = node.files.functions;
        if (const auto setup = take_setup_note(note)) ++votes[*setup];
    }
    if (votes.empty()) return std::nullopt;
    // At a tie, more users or settings win.
    return std::ranges::max_element(
               votes, {},
               [](const auto& vote) {
                   return std::pair(vote.second, vote.first.users.size() + vote.first.settings.size());
               })
        ->first;
}

/// Adds what of `index` has a free name.
void add_unless_taken(SavedIndex index, std::vector<SavedIndex>& all) {
    const auto is_taken = [&all](const std::string& name) {
        return std::ranges::any_of(all, [&name](const SavedIndex& other) {
            return other.name() == name || std::ranges::contains(other.aliases, name);
        });
    };
    std::erase_if(index.aliases, is_taken);
    if (!is_taken(index.name())) all.push_back(std::move(index));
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
    auto definitions = agreed_definitions(plan.nodes);
    if (!definitions) return fail(definitions.error());
    plan.functions = std::move(definitions->functions);
    plan.indexes = std::move(definitions->indexes);
    plan.setup = {catalog.source_id, agreed_setup(plan.nodes), found->ring.value_or(RingState())};
    return plan;
}

void add_just_dropped_indexes(const Catalog& catalog, RestorePlan& plan) {
    constexpr int64_t kJustBeforeMs = 2000;
    const int64_t moment_ms = ms_of_lsn(plan.moment);
    const auto found = moment_at(catalog, moment_ms);
    if (!found) return;
    for (const CatalogChain* const chain : found->chains)
        for (const auto& [earlier, later] :
             chain->chain.functions | std::views::pairwise | std::views::reverse) {
            if (later.time_ms > moment_ms || later.time_ms < moment_ms - kJustBeforeMs) continue;
            std::string_view note = earlier.bytes;
            (void)take_setup_note(note);
            for (SavedIndex& index : take_saved_indexes(note))
                add_unless_taken(std::move(index), plan.indexes);
        }
}

}  // namespace torc
