// Finds the values that a path selects, in Redis' order: by selector, and depth first in the document.
//
// A filter is applied to each value of an array or object, and to any other value itself. A path inside a
// filter has a value only if it selects exactly one. Regular expressions are RE2's, which take linear time;
// one that doesn't compile matches nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "types/json/json_document.h"
#include "types/json/json_path.h"

namespace torc {

struct JsonMatch {
    JsonItem item;
    JsonLocation location;
};

/// Stops after `most` values.
std::vector<JsonItem> select_json(JsonDocument& document, std::span<const JsonSelector> selectors,
                                  size_t most = SIZE_MAX);
/// For a command that is going to change the values.
std::vector<JsonMatch> locate_json(JsonDocument& document, std::span<const JsonSelector> selectors);

/// Drops the matches that repeat another or lie inside one. The rest are put in an order in which they can be
/// erased: the later elements of an array come first.
void keep_outermost(std::vector<JsonMatch>& matches);

enum class JsonEquality : uint8_t {
    by_value,  // 1 equals 1.0
    by_kind,   // an integer equals no double
};
/// The order of an object's members doesn't matter.
bool json_equal(JsonDocument& document, JsonItem a, JsonItem b, JsonEquality equality, size_t depth = 0);

}  // namespace torc
