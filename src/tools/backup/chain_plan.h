// Decides how a node's history continues a catalog. Pure functions.
//
// The node's last chain in the catalog is extended if the node still has the log after it. A new chain with a
// new base begins if the node doesn't, or if the chain has more log than base, too many segments, or a base
// that is older than `max_age_ms`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/archive/node_history.h"
#include "tools/backup/catalog.h"

namespace torc {

/// Less log than this never counts as more than the base.
inline constexpr uint64_t kMinLogForNewBase = 16 << 20;

/// A restore has all segments of a chain open, and each round of --follow adds one.
inline constexpr size_t kMaxSegmentsPerChain = 500;

/// The chains lack the checksums of their new files.
struct ChainPlan {
    std::optional<CatalogChain> extended;  // replaces the node's last chain
    std::optional<CatalogChain> added;
};

/// The node's last chain. Null if there is none.
const CatalogChain* last_chain_of(const Catalog& catalog, uint64_t node);

/// True if the node should take a base before plan_chains() is called. `history` has a live chain.
bool needs_new_base(const Catalog& catalog, const NodeHistory& history, int64_t max_age_ms = INT64_MAX);
/// Nothing is added if the node has no suitable base.
ChainPlan plan_chains(const Catalog& catalog, const NodeHistory& history, const std::string& address,
                      int64_t max_age_ms = INT64_MAX);
void apply_plan(Catalog& catalog, ChainPlan plan);

/// A chain with that base of `chain` alone, and the log after it.
CatalogChain chain_from_base(const NodeHistory& history, const Chain& chain, const ChainBase& base,
                             const std::string& address);

/// Removes the chains that no time from `from_ms` on needs. The last restorable time always stays. Returns
/// how many it removed.
size_t prune_catalog(Catalog& catalog, int64_t from_ms);

}  // namespace torc
