#include "search/schema/json_reader.h"

#include <algorithm>

#include "base/types.h"
#include "types/json/json_select.h"

namespace torc {

namespace {

/// Finding the end of a vector token by token would cost as much as reading its numbers. In an array without
/// strings and inner arrays, the first closing bracket is the end.
JsonItem take_member_value(JsonItems& items) {
    const std::string_view rest = items.rest();
    const size_t end = rest.starts_with('[') ? rest.find(']') : std::string_view::npos;
    if (end == std::string_view::npos) return items.take();
    const std::string_view contents = rest.substr(1, end - 1);
    if (contents.contains('"') || contents.contains('[')) return items.take();
    items = JsonItems(rest.substr(std::min(end + 2, rest.size())));
    return rest.substr(0, end + 1);
}

}  // namespace

SearchJsonReader::SearchJsonReader(std::string_view text, std::string& scratch)
    : text_(text), record_(scratch) {
    record_.clear();
    if (text.size() > 1 && text.starts_with('{')) unknown_ = JsonItems(json_contents(text));
}

void SearchJsonReader::select(const JsonPath& path, const std::function<bool(JsonItem)>& visit) {
    if (path.is_static()) {
        if (const std::optional<JsonItem> item = find(path)) visit(*item);
        return;
    }
    if (record_.empty()) record_.append(1, kJsonLayout).append(text_);
    JsonDocument document(record_);
    select_json(document, path.selectors, visit);
}

std::optional<JsonItem> SearchJsonReader::find(const JsonPath& static_path) {
    walker_.budget().allow_for(text_.size());
    std::optional<JsonItem> item = text_;
    for (const JsonSelector& selector : static_path.selectors) {
        if (selector.kind == JsonSelector::Kind::names) {
            const bool is_root = item->size() == text_.size();
            item = is_root ? member_of_root(selector.names[0]) : walker_.member(*item, selector.names[0]);
        } else {
            int64_t index = selector.numbers[0];
            if (json_kind(*item) != JsonKind::array) return std::nullopt;
            if (index < 0) index += static_cast<int64_t>(walker_.size_of(*item));
            item = index < 0 ? std::nullopt : walker_.element(*item, static_cast<size_t>(index));
        }
        if (!item) break;
    }
    return item;
}

std::optional<JsonItem> SearchJsonReader::member_of_root(std::string_view name) {
    for (size_t i = 0; i < known_count_; ++i)
        if (known_[i].name == name) return known_[i].item;
    for (JsonItems rest = unknown_; !rest.empty();) {
        const Member member{rest.take(), take_member_value(rest)};
        if (known_count_ < known_.size()) {
            known_[known_count_++] = member;
            unknown_ = rest;
        }
        if (member.name == name) return member.item;
    }
    return std::nullopt;
}

}  // namespace torc
