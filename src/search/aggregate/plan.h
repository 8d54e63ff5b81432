// How an aggregation runs. Its steps are cut into segments, each of which ends with a step that needs all
// rows:
//
//   documents -> APPLY, FILTER, ... -> SORTBY or GROUPBY  |  APPLY, ... -> SORTBY or GROUPBY  |  APPLY, ...
//                the first segment, on every node         |  the others, on the node that merges
//
// The first segment always has such an end, and the state of that step is a node's part. With KNN it only
// keeps the nearest documents, so that no step sees one that another node's documents displace.
//
// Thread rule: a value. It points into the definition. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/reducers.h"
#include "search/aggregate/request.h"
#include "search/index/visit_matches.h"

namespace torc::aggregate {

/// As in Redis, a SORTBY without MAX or LIMIT keeps so many rows.
inline constexpr uint64_t kDefaultSortedRows = 10;

/// Where a property of a document's row comes from. All are loaded at once, wherever their LOAD stands.
struct Source {
    /// `whole` is the document as a list of names and values.
    enum class Kind : uint8_t { key, score, distance, field, whole };

    Kind kind = Kind::key;
    size_t number = 0;  // among the query's vector clauses, or among Plan::fields
    Slot slot = 0;
};

/// APPLY or FILTER.
struct RowStep {
    Expression expression;
    std::optional<Slot> target;  // absent for FILTER
};

struct Sorting {
    struct Key {
        Slot slot = 0;
        bool is_descending = false;
    };
    std::vector<Key> keys = {};
    uint64_t offset = 0, count = INT64_MAX;
};

/// Its rows begin with the values of `keys` and then the results of `reducers`.
struct Grouping {
    std::vector<Slot> keys;
    std::vector<Reducer> reducers;
};

struct Segment {
    size_t slots = 0;  // of its rows
    std::vector<RowStep> steps;
    std::variant<std::monostate, Sorting, Grouping> end;  // only the last segment has none
    std::vector<Slot> dropped = {};                       // that nothing needs behind the steps
};

struct Plan {
    ParsedQuery query;
    std::optional<TextScorer> scorer;
    std::vector<WantedField> fields;
    std::vector<Source> sources;
    std::vector<Segment> segments;   // at least two
    std::vector<std::string> names;  // of the result's properties, by slot
    /// Of LOAD *. It lies behind the named slots, and the result shows the fields that those don't.
    std::optional<Slot> whole_slot;

    // ---- in the rounds of a cursor (page_plan.h)
    /// Only documents with higher keys count, and the total has no meaning.
    std::optional<std::string_view> after_key;
    /// Only these documents count, and their rows come in this order.
    std::optional<std::vector<std::string_view>> keys;
    std::map<std::string_view, uint64_t> rank_of_key;
};

Result<Plan> make_plan(const IndexDefinition& definition, const Request& request);

}  // namespace torc::aggregate
