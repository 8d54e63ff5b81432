// Finds the values that a path selects, in Redis' order: by selector, and depth first in the document.
//
// A filter is applied to each value of an array or object, and to any other value itself. A path inside a
// filter has a value only if it selects exactly one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "types/json/json_document.h"
#include "types/json/json_path.h"

namespace torc {

/// Follows a selection through a document, which it must not change.
class JsonVisitor {
  public:
    virtual ~JsonVisitor() = default;

    /// The selection goes down to a member or an element, as in JsonStep. The name lasts until its leave().
    virtual void enter(std::string_view /*name*/, size_t /*index*/) {}
    virtual void leave() {}
    /// The item lasts only for this call. Returns false to end the selection.
    virtual bool found(JsonItem item) = 0;
};

/// Throws JsonError when the document's budget is spent.
void select_json(JsonDocument& document, std::span<const JsonSelector> selectors, JsonVisitor& visitor);
/// Calls `visit` as JsonVisitor::found() is called, and returns how often.
size_t select_json(JsonDocument& document, std::span<const JsonSelector> selectors,
                   const std::function<bool(JsonItem)>& visit);

enum class JsonEquality : uint8_t {
    by_value,  // 1 equals 1.0
    by_kind,   // an integer equals no double
};
/// The order of an object's members doesn't matter.
bool json_equal(JsonDocument& document, JsonItem a, JsonItem b, JsonEquality equality, size_t depth = 0);

}  // namespace torc
