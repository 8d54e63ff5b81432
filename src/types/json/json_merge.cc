#include "types/json/json_merge.h"

#include <optional>
#include <string>

namespace torc {
namespace {

/// The result of a patch whose target is no object.
void append_without_nulls(std::string& out, JsonItem patch) {
    if (json_kind(patch) != JsonKind::object) {
        out += patch;
        return;
    }
    out += '{';
    const size_t begin = out.size();
    for (JsonItems items(json_contents(patch)); !items.empty();) {
        const JsonItem name = items.take(), value = items.take();
        if (value == "null") continue;
        out.append(out.size() == begin ? "" : ",").append(name).append(":");
        append_without_nulls(out, value);
    }
    out += '}';
}

std::string without_nulls(JsonItem patch) {
    std::string text;
    append_without_nulls(text, patch);
    return text;
}

std::optional<JsonKind> json_kind_at(JsonDocument& document, const JsonLocation& location) {
    const auto scope = document.views();
    const auto item = document.find(location);
    return item ? std::optional(json_kind(*item)) : std::nullopt;
}

void merge_json_at(JsonDocument& document, JsonLocation& location, JsonKind kind, JsonItem patch) {
    document.budget().spend_on_scan(patch.size());
    if (kind != JsonKind::object || json_kind(patch) != JsonKind::object)
        return document.replace(location, without_nulls(patch));
    for (JsonItems items(json_contents(patch)); !items.empty();) {
        const JsonItem name = items.take(), value = items.take();
        location.push_back({std::string(name), 0});
        const auto present = json_kind_at(document, location);
        if (present && value == "null")
            document.erase(location);
        else if (present)
            merge_json_at(document, location, *present, value);
        location.pop_back();
        if (!present && value != "null") document.add_member(location, name, without_nulls(value));
    }
}

}  // namespace

bool merge_json(JsonDocument& document, JsonLocation location, std::string_view patch) {
    const auto kind = json_kind_at(document, location);
    if (kind) merge_json_at(document, location, *kind, patch);
    return kind.has_value();
}

}  // namespace torc
