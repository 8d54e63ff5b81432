// A parsed query string. Parameters are filled in, escapes are removed, words and tags have the case in which
// they are indexed, and stop words are gone.
//
// Thread rule: a value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "search/schema/definition.h"

namespace torc {

/// A word or a tag, or a pattern for several.
struct TermPattern {
    enum class Kind : uint8_t { exact, prefix, suffix, infix, wildcard, fuzzy };

    Kind kind = Kind::exact;
    std::string text = {};    // of a wildcard: with `*`, `?` and `\`
    uint8_t distance = 0;     // fuzzy: 1 to 3 edits
    bool is_stemmed = false;  // an exact word also matches the words that have its stem
};

struct NumberRange {
    double low = 0, high = 0;
    bool has_low = true, has_high = true;  // false: that bound itself is left out
};

struct GeoCircle {
    double longitude = 0, latitude = 0, radius_meters = 0;
};

/// KNN or VECTOR_RANGE.
struct VectorClause {
    FieldNumber field = 0;
    std::string blob = {};  // of the field's type and size
    uint64_t count = 0;     // KNN
    double radius = 0;      // VECTOR_RANGE
    std::optional<uint32_t> ef_runtime = {};
    std::optional<double> epsilon = {};
    std::string distance_name = {};  // of the field that shows the distance; empty: none does
};

struct QueryNode {
    enum class Kind : uint8_t {
        nothing,       // as a query of stop words
        everything,    // `*`
        all_of,        // children
        any_of,        // children
        negation,      // one child
        optional,      // one child, which only adds to the score
        word,          // terms[0], in any of `fields`
        tags,          // any of `terms`, in fields[0]
        number,        // `range`, in fields[0]
        geo,           // `circle`, in fields[0]
        vector_range,  // `vector`
        missing,       // fields[0]
    };

    Kind kind = Kind::nothing;
    std::vector<QueryNode> children = {};
    std::vector<FieldNumber> fields = {};  // ascending; of a word without a field name: all TEXT fields
    std::vector<TermPattern> terms = {};
    NumberRange range = {};
    GeoCircle circle = {};
    VectorClause vector = {};
    double weight = 1;
    /// all_of: at most so many other words may lie between the children's. A phrase has 0, and is in order.
    std::optional<uint32_t> slop = {};
    bool is_in_order = false;
};

struct ParsedQuery {
    QueryNode filter;
    std::optional<VectorClause> nearest;  // `=>[KNN ...]`
    std::string language = {};            // in which the query's words are stemmed
};

}  // namespace torc
