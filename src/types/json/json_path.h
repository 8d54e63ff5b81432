// Paths into JSON documents, in the two syntaxes of Redis.
//
//   JSONPath   $   $.a.b   $['a','b']   $.a[0,-1]   $.a[1:9:2]   $.*   $..a   $.a[?(@.n > 1 && @.s =~ "^x")]
//   legacy     .   .a.b    a.b[0]       any path that doesn't begin as JSONPath does; it is read as if it did
//
// The syntax also chooses the shape of a command's reply.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

struct JsonFilter;

/// Selects some values of an array or object.
struct JsonSelector {
    enum class Kind : uint8_t { all, names, indexes, slice, filter };

    Kind kind = Kind::all;
    bool descends = false;           // `..`: it's applied at every depth
    std::vector<std::string> names;  // canonical strings with their quotes
    std::vector<int64_t> numbers;    // the indexes, or a slice's start, end and step
    std::vector<JsonFilter> filter;  // one
};

struct JsonOperand {
    enum class Kind : uint8_t { literal, from_current, from_root };

    Kind kind = Kind::literal;
    std::string literal;  // canonical text
    std::vector<JsonSelector> selectors;
};

struct JsonFilter {
    enum class Test : uint8_t {
        any_part,
        all_parts,
        exists,
        equal,
        unequal,
        less,
        at_most,
        greater,
        at_least,
        matches,
    };

    Test test = Test::exists;
    std::vector<JsonFilter> parts;
    JsonOperand left, right;
};

struct JsonPath {
    bool is_legacy = false;
    std::vector<JsonSelector> selectors;

    bool is_root() const { return selectors.empty(); }
    /// True if each selector names one member or one element.
    bool is_static() const;
};

bool is_legacy_json_path(std::string_view text);

/// A path may have 1024 selectors, 4096 conditions, 65,536 quoted names, and filters and parentheses nested
/// 32 deep.
Result<JsonPath> parse_json_path(std::string_view text);

}  // namespace torc
