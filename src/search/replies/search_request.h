// What an FT.SEARCH asks for.
//
// Thread rule: a value. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/index/best_hits.h"
#include "search/query/query_node.h"
#include "search/query/query_options.h"
#include "search/schema/shown_field.h"

namespace torc {

/// Of LIMIT's offset and count together, as in Redis.
inline constexpr uint64_t kMaxSearchResults = 1'000'000;
/// Behind RETURN, with each AS and its name.
inline constexpr uint64_t kMaxReturnWords = 4096;
inline constexpr uint64_t kMaxInKeys = 1'000'000;
/// FILTER and GEOFILTER together.
inline constexpr size_t kMaxSearchFilters = 1024;

struct ReturnedField {
    enum class Kind : uint8_t { field, distance, key };

    std::string name;  // in the reply
    Kind kind = Kind::field;
    FieldSource source = {};
    size_t clause = 0;  // of a distance
};

struct SearchRequest {
    ParsedQuery query;
    TextScorer scorer = TextScorer::bm25std;
    std::optional<int64_t> timeout_ms;
    std::optional<std::span<const std::string_view>> keys;
    uint64_t offset = 0, count = 10;
    /// Without SORTBY it is by the distance of a KNN, and else by score.
    HitOrder order;
    bool has_sort_key = false;
    bool shows_scores = false, shows_sort_keys = false, shows_content = true;
    /// Each name occurs once.
    std::vector<ReturnedField> returned;
    /// No RETURN: a hash's other fields follow those.
    bool returns_all = false;
};

/// `words` are those behind the index's name. The result points into them and into `definition`.
Result<SearchRequest> parse_search_request(const IndexDefinition& definition,
                                           std::span<const std::string_view> words);

}  // namespace torc
