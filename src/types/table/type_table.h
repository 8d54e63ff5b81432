// One row for each type of value. Code outside a type's own files asks the row instead of testing for a
// module type. The five collections have paths of their own, so their rows only name them.
// rdb/module_payload.cc has the rows for payloads.
//
// The rows are constants; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "types/common/page_set.h"

namespace torc {

/// Converts a whole value to the text that TORC.GET shows for a sibling, and back. An error's message is the
/// reply.
struct TextForm {
    Result<std::string> (*to_text)(std::string_view value);
    Result<std::string> (*from_text)(std::string_view text);
    std::string_view set_command, set_path;  // `set_command key set_path text` creates a key
};

/// How a node in a minority logs the items that it adds to a value (repl/cell/blind_values.h).
struct AdditionLog {
    size_t hash_bytes;
    std::string (*hash_of)(std::string_view item);
    /// Returns a value with the settings of `model`, and only these items.
    std::string (*rebuild)(std::string_view model, std::span<const std::string_view> hashes);
};

struct TypeRow {
    ValueType type{};
    std::string_view name = {};      // for TYPE and SCAN; a module type's payloads have it too
    std::string_view encoding = {};  // for OBJECT ENCODING; empty if it depends on the value

    // ---- only for module types
    std::string_view plural = {};          // for error messages
    std::string_view acl_category = {};    // without the @
    std::string_view command_prefix = {};  // what the names of its commands have before the dot
    /// A cluster refuses the type until every member speaks this version.
    uint16_t first_bus_version = 0;
    /// A cell moves to pages at this percentage of the weight at which a collection does.
    unsigned paging_percent = 100;
    /// As pages_fit_root() (types/consistency). Null if any pages fit.
    bool (*pages_fit)(std::string_view root, PageSet& pages) = nullptr;
    /// True if racing values all stay, and commands see their concatenation. Otherwise they see the latest.
    bool unites = false;
    const TextForm* text = nullptr;          // null if TORC.GET and TORC.SET refuse the type
    const AdditionLog* additions = nullptr;  // null if the type takes no blind additions

    /// True if clients can read and resolve the values that a race has left.
    bool shows_siblings() const { return type == ValueType::string || text != nullptr; }
};

/// All rows, and those of the module types, in the order of their numbers.
std::span<const TypeRow> type_rows();
std::span<const TypeRow> module_type_rows();

/// False for a type of a later release.
bool has_type_row(ValueType type);
inline constexpr std::string_view kUnknownTypeError =
    "ERR the value has a type that needs a later release of Torc";
/// For such a type, the result has the name "unknown" and no functions.
const TypeRow& type_row(ValueType type);

}  // namespace torc
