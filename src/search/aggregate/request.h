// The words of FT.AGGREGATE, divided into clauses. Names are not looked up yet, since PARAMS and DIALECT may
// come last, and the query string that needs them names the distances.
//
// Thread rule: a value. It points into the words. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "search/aggregate/cursor_table.h"
#include "search/aggregate/value.h"
#include "search/query/query_options.h"

namespace torc::aggregate {

inline constexpr size_t kMaxClauses = 100;
static_assert(kMaxClauses < kMaxListDepth);
/// Of a row. It also bounds the fields of a LOAD, and the properties and reducers of a GROUPBY.
inline constexpr size_t kMaxProperties = 1024;
/// As in Redis.
inline constexpr size_t kMaxSortKeys = 8;

inline constexpr std::string_view kRoundWord = "_ROUND";

struct LoadClause {
    struct Field {
        std::string_view path, name;
    };
    bool loads_all = false;
    std::vector<Field> fields = {};
};

/// APPLY or FILTER.
struct ExpressionClause {
    std::string_view text;
    std::optional<std::string_view> name;  // absent for FILTER
};

/// As in Redis, the SORTBY and the LIMITs between two GROUPBYs are one step, at the place of the first.
struct SortClause {
    struct Key {
        std::string_view name;
        bool is_descending = false;
    };
    std::vector<Key> keys = {};
    uint64_t offset = 0;
    std::optional<uint64_t> count = {};  // by MAX or LIMIT, whichever is later
};

struct GroupClause {
    struct Reduce {
        std::string_view function;
        std::span<const std::string_view> arguments;
        std::string name;
    };
    std::vector<std::string_view> properties = {};
    std::vector<Reduce> reducers = {};
};

struct Request {
    std::string_view query;
    QueryOptions options;
    bool adds_scores = false;
    std::optional<CursorTable::Options> cursor;
    std::optional<std::string_view> round;  // of a cursor (page_plan.h)
    std::vector<std::variant<LoadClause, ExpressionClause, SortClause, GroupClause>> clauses;
};

/// `words` are those behind the index's name.
Result<Request> parse_request(std::span<const std::string_view> words);

}  // namespace torc::aggregate
