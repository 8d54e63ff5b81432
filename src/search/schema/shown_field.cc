#include "search/schema/shown_field.h"

#include <algorithm>
#include <utility>

#include "search/schema/json_reader.h"
#include "search/schema/option_words.h"

namespace torc {

namespace {

ShownField shown_json_item(JsonItem item) {
    const JsonKind kind = json_kind(item);
    if (kind == JsonKind::boolean) return {item == "true" ? "1" : "0", kind};
    std::string scratch;
    return {std::string(kind == JsonKind::string ? json_unescaped(json_contents(item), scratch) : item),
            kind};
}

}  // namespace

Result<FieldSource> field_source(const IndexDefinition& definition, std::string_view name) {
    FieldSource source;
    source.spec = definition.field(name);
    source.path = source.spec != nullptr ? std::string_view(source.spec->path) : name;
    if (!definition.is_on_json) return source;
    if (source.spec != nullptr) {
        source.json_path = source.spec->json_path;
    } else if (name.starts_with('$')) {
        Result<JsonPath> path = parse_json_path(name);
        if (!path) return fail(ErrorKind::invalid, "ERR Invalid JSONPath '" + word_for_error(name) + "'");
        source.json_path = std::move(*path);
    }
    return source;
}

std::optional<ShownField> show_field(const FieldSource& source, const Document& document) {
    if (!document.is_json()) {
        const auto found = std::ranges::find(document.fields, source.path, &Document::Field::name);
        if (found == document.fields.end()) return std::nullopt;
        return ShownField{found->value};
    }
    if (!source.json_path) return std::nullopt;
    if (source.json_path->is_root()) return ShownField{document.json, json_kind(document.json)};

    std::optional<ShownField> shown;
    std::string scratch;
    try {
        SearchJsonReader(document.json, scratch).select(*source.json_path, [&shown](JsonItem item) {
            shown = shown_json_item(item);
            return false;
        });
    } catch (const JsonError&) {
        return std::nullopt;
    }
    return shown;
}

}  // namespace torc
