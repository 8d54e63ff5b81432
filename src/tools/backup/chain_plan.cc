#include "tools/backup/chain_plan.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "tools/backup/moments.h"

namespace torc {
namespace {

/// The node's notes are complete from their first on.
void merge_notes(std::vector<ChainNote>& ours, const std::vector<ChainNote>& nodes) {
    if (nodes.empty()) return;
    std::erase_if(ours, [&nodes](const ChainNote& note) { return note.time_ms >= nodes.front().time_ms; });
    ours.insert(ours.end(), nodes.begin(), nodes.end());
}

std::optional<CatalogChain> extend_chain(const CatalogChain* last, const NodeHistory& history) {
    if (last == nullptr || last->chain.is_ended) return std::nullopt;
    const auto source = std::ranges::find_if(history.chains, [last](const Chain& chain) {
        return chain.id == last->chain.id && chain.has_position(last->chain.end());
    });
    if (source == history.chains.end()) return std::nullopt;
    CatalogChain longer = *last;
    for (const ChainSegment& segment : source->log_after(last->chain.end().lsn)) {
        // A server on an older copy of its directory reuses the ids that compaction has taken since.
        if (last->checksums.contains(file_of(segment).name)) return std::nullopt;
        longer.chain.log.push_back(segment);
    }
    longer.chain.until_ms = std::max(longer.chain.until_ms, source->until_ms);
    longer.chain.is_ended = source->is_ended;
    merge_notes(longer.chain.functions, source->functions);
    merge_notes(longer.chain.rings, source->rings);
    return longer;
}

bool has_outgrown_base(const Chain& chain, int64_t max_age_ms) {
    const ChainBase& base = chain.bases.front();
    if (chain.log.empty()) return false;
    if (chain.until_ms - base.time_ms > max_age_ms) return true;
    // A large base has many segments of its own.
    if (chain.log.size() > std::max(kMaxSegmentsPerChain, base.manifest.segments.size())) return true;
    return bytes_of(chain.log) > std::max(bytes_of(files_of(base)), kMinLogForNewBase);
}

bool wants_new_chain(const std::optional<CatalogChain>& extended, int64_t max_age_ms) {
    return !extended || extended->chain.is_ended || has_outgrown_base(extended->chain, max_age_ms);
}

/// A node that joined, or whose chain broke, is copied from as early as possible: otherwise the times since
/// the last run would lack it.
bool wants_oldest_base(const Catalog& catalog, const NodeHistory& history) {
    const CatalogChain* const last = last_chain_of(catalog, history.node);
    return !catalog.chains.empty() && (last == nullptr || last->chain.id != history.chains.back().id);
}

}  // namespace

const CatalogChain* last_chain_of(const Catalog& catalog, uint64_t node) {
    const auto last = std::find_if(catalog.chains.rbegin(), catalog.chains.rend(),
                                   [node](const CatalogChain& chain) { return chain.node == node; });
    return last == catalog.chains.rend() ? nullptr : &*last;
}

bool needs_new_base(const Catalog& catalog, const NodeHistory& history, int64_t max_age_ms) {
    if (!wants_new_chain(extend_chain(last_chain_of(catalog, history.node), history), max_age_ms))
        return false;
    const Chain& live = history.chains.back();
    return live.bases.empty() ||
           (!wants_oldest_base(catalog, history) && live.bases.back().lsn() != live.end().lsn);
}

CatalogChain chain_from_base(const NodeHistory& history, const Chain& chain, const ChainBase& base,
                             const std::string& address) {
    CatalogChain entry{history.node, address, history.run_id, history.prefix_factors, chain, {}};
    entry.chain.drop_before(base.lsn());
    entry.chain.bases = {base};
    return entry;
}

ChainPlan plan_chains(const Catalog& catalog, const NodeHistory& history, const std::string& address,
                      int64_t max_age_ms) {
    const CatalogChain* const last = last_chain_of(catalog, history.node);
    ChainPlan plan{extend_chain(last, history), std::nullopt};
    if (plan.extended) plan.extended->address = address;
    const Chain& live = history.chains.back();
    if (!wants_new_chain(plan.extended, max_age_ms) || live.bases.empty()) return plan;
    const ChainBase& base = wants_oldest_base(catalog, history) ? live.bases.front() : live.bases.back();
    // The log may have outgrown its base only since needs_new_base() was asked.
    const bool is_continued = plan.extended && !plan.extended->chain.is_ended;
    if (!is_continued ||
        (base.lsn() >= last->chain.end().lsn && base.lsn() > last->chain.bases.front().lsn()))
        plan.added = chain_from_base(history, live, base, address);
    return plan;
}

void apply_plan(Catalog& catalog, ChainPlan plan) {
    if (plan.extended) {
        const auto at = last_chain_of(catalog, plan.extended->node) - catalog.chains.data();
        catalog.chains[static_cast<size_t>(at)] = std::move(*plan.extended);
    }
    if (plan.added) catalog.chains.push_back(std::move(*plan.added));
}

size_t prune_catalog(Catalog& catalog, int64_t from_ms) {
    const std::vector<TimeWindow> windows = restorable_windows(catalog);
    if (windows.empty()) return 0;
    from_ms = std::min(from_ms, windows.back().until_ms);
    std::vector<CatalogChain> kept;
    std::set<uint64_t> covered;  // nodes with a later chain that has `from_ms`
    for (auto it = catalog.chains.rbegin(); it != catalog.chains.rend(); ++it) {
        if (it->chain.until_ms < from_ms || covered.contains(it->node)) continue;
        if (it->chain.covers(from_ms)) covered.insert(it->node);
        kept.push_back(std::move(*it));
    }
    std::ranges::reverse(kept);
    const size_t removed = catalog.chains.size() - kept.size();
    catalog.chains = std::move(kept);
    return removed;
}

}  // namespace torc
