// A field or a path of a document, as RETURN and LOAD show it in dialects 1 and 2.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "search/schema/definition.h"
#include "search/schema/document.h"
#include "types/json/json_text.h"

namespace torc {

/// What a name behind RETURN, LOAD or SORTBY stands for.
struct FieldSource {
    const FieldSpec* spec = nullptr;  // null: it isn't in the schema
    std::string path;                 // the field of a hash to read, or a JSON path
    /// Absent for hashes, and for a name that is neither in the schema nor begins with `$`.
    std::optional<JsonPath> json_path;
};
/// `name` has no `@`. It is the name of a field of the schema, or else any field of a hash or any JSON path.
/// Fails for a malformed path. The result points into `definition`.
Result<FieldSource> field_source(const IndexDefinition& definition, std::string_view name);

struct ShownField {
    /// A JSON string has no quotes, a boolean is 1 or 0, and other JSON values are their text.
    std::string text;
    JsonKind kind = JsonKind::string;  // all values of a hash are strings
};
/// Shows a path's first match, or nothing if it has none or is too costly (types/json/json_budget.h). A JSON
/// null is a match, with the kind `null`.
std::optional<ShownField> show_field(const FieldSource& source, const Document& document);

}  // namespace torc
