// Finds the first hits of a query in some order, and counts all, for FT.SEARCH.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/index/search_hit.h"
#include "search/index/visit_matches.h"

namespace torc {

/// What places a hit. At most one of `number` and `text` is set.
struct HitRank {
    std::optional<double> number;  // never NaN
    std::optional<std::string_view> text;
    std::string_view key;
};

struct HitOrder {
    enum class By : uint8_t { score, distance, field };

    By by = By::score;
    bool is_descending = true;
    size_t clause = 0;       // of a distance: its place in vector_clauses_of()
    WantedField field = {};  // of the schema

    /// It points into the hit.
    HitRank rank_of(const SearchHit& hit) const;
    /// A total order. In both directions hits without a value come last, and ties go by ascending key.
    bool is_before(const HitRank& a, const HitRank& b) const;
};

struct HitRequest {
    const ParsedQuery& query;
    const HitOrder& order;
    TextScorer scorer = TextScorer::bm25std;
    bool wants_scores = false;
    std::optional<std::span<const std::string_view>> keys = {};  // only these count
    uint64_t skipped = 0, count = 0;                             // each below 2^32
    /// Without content, a document is read only if the order or a distance needs it.
    bool wants_content = false;
    std::optional<std::span<const std::string>> content_fields = {};  // of a hash; absent: all
};

struct BestHits {
    uint64_t total = 0;
    uint64_t skipped = 0;  // hits before these
    std::vector<SearchHit> hits;
};

/// A hit that changed while it was read has its new sort value, so the caller must sort them once more.
/// The hits of a KNN come by distance, and none is skipped. Unless `order` is by that distance, all k come,
/// since only the parts together show which are the nearest.
Result<BestHits> best_hits(const SearchIndex& index, const HitRequest& request, const PartScope& scope);

}  // namespace torc
