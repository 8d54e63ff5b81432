// JsonDocument: reading. json_document_changes.cc has the rest.
#include "types/json/json_document.h"

#include <algorithm>

#include "types/json/json_array.h"
#include "types/json/json_object.h"

namespace torc {

JsonDocument::JsonDocument(std::string_view record, PageSet* pages, const JsonLimits& limits)
    : budget_(limits.budget != nullptr ? *limits.budget : own_budget_),
      most_bytes_(limits.most_bytes),
      most_cleanup_bytes_(limits.most_cleanup_bytes),
      root_("null") {
    if (record.empty()) return;
    if (pages != nullptr || JsonHeap::is_heap(record)) {
        heap_ = std::make_unique<JsonHeap>(record, pages, most_bytes_, budget_);
        root_ = heap_->root();
    } else {
        root_ = record.substr(1);
        if (root_.empty() || is_json_reference(root_)) throw_json_damaged();
    }
    budget_.allow_for(stored_bytes());
}

JsonHeap& JsonDocument::heap() {
    if (!heap_) throw_json_damaged();
    return *heap_;
}

std::optional<JsonItem> JsonDocument::member(JsonItem object, std::string_view name) {
    if (json_kind(object) != JsonKind::object) return std::nullopt;
    if (is_json_reference(object)) {
        const JsonMember found = JsonObject(heap(), json_address(object)).find(name);
        return found.address != 0 ? std::optional(found.item) : std::nullopt;
    }
    std::optional<JsonItem> found;
    JsonItems items(json_contents(object));
    while (!found && !items.empty()) {
        const bool is_it = items.take() == name;
        const JsonItem item = items.take();
        if (is_it) found = item;
    }
    budget_.spend_on_scan(object.size() - items.rest().size());
    return found;
}

std::optional<JsonItem> JsonDocument::element(JsonItem array, size_t index) {
    if (json_kind(array) != JsonKind::array) return std::nullopt;
    JsonChildren elements(*this, array, index);
    return elements.next() ? std::optional(elements.item()) : std::nullopt;
}

std::optional<JsonItem> JsonDocument::child(JsonItem item, const JsonStep& step) {
    return step.name.empty() ? element(item, step.index) : member(item, step.name);
}

std::optional<JsonItem> JsonDocument::find(std::span<const JsonStep> location) {
    std::optional<JsonItem> item = root_;
    for (size_t i = 0; item && i < location.size(); ++i) item = child(*item, location[i]);
    return item;
}

size_t JsonDocument::size_of(JsonItem item) {
    const JsonKind kind = json_kind(item);
    if (is_json_reference(item)) {
        const JsonAddress address = json_address(item);
        if (kind == JsonKind::string) return heap().field(address, 0);
        return kind == JsonKind::array ? JsonArray(heap(), address).size()
                                       : JsonObject(heap(), address).size();
    }
    budget_.spend_on_scan(item.size());
    std::string scratch;
    if (kind == JsonKind::string) return bytes_of(item, scratch).size();
    return JsonItems(json_contents(item)).skip(SIZE_MAX) / (kind == JsonKind::object ? 2 : 1);
}

std::string_view JsonDocument::contents_of_string(JsonItem string) {
    if (!is_json_reference(string)) return json_contents(string);
    const std::string_view block = heap().get(json_address(string));
    if (block.size() < sizeof(uint32_t)) throw_json_damaged();
    return block.substr(sizeof(uint32_t));
}

std::string_view JsonDocument::bytes_of(JsonItem string, std::string& scratch) {
    return json_unescaped(contents_of_string(string), scratch);
}

void JsonDocument::append_text(std::string& out, JsonItem item, size_t depth) {
    if (!is_json_reference(item)) {
        out += item;
        return;
    }
    check_stored_json_depth(depth);
    const auto scope = views();
    const JsonKind kind = json_kind(item);
    if (kind == JsonKind::string) {
        out.append("\"").append(contents_of_string(item)).append("\"");
        return;
    }
    out += kind == JsonKind::array ? '[' : '{';
    for (JsonChildren children(*this, item); children.next();) {
        if (children.index() != 0) out += ',';
        if (kind == JsonKind::object) out.append(children.name()).append(":");
        append_text(out, children.item(), depth + 1);
    }
    out += kind == JsonKind::array ? ']' : '}';
}

std::string stored_json(std::string_view text) {
    JsonDocument document;
    document.replace({}, text);
    return document.take_whole();
}

std::string text_of_stored_json(std::string_view record, PageSet* pages) {
    JsonDocument document(record, pages);
    std::string text;
    document.append_text(text, document.root());
    return text;
}

JsonChildren::JsonChildren(JsonDocument& document, JsonItem container, size_t first)
    : document_(document), is_object_(json_kind(container) == JsonKind::object), next_index_(first) {
    if (!is_object_ && json_kind(container) != JsonKind::array) return;
    if (is_json_reference(container)) {
        container_ = json_address(container);
        if (is_object_) next_member_ = JsonObject(document.heap(), container_).first();
        return;
    }
    document.budget().spend_on_scan(container.size());
    items_ = JsonItems(json_contents(container));
    items_.skip(first);
}

bool JsonChildren::next() {
    document_.budget().spend(1);
    if (container_ != 0 && is_object_) {
        const JsonMember member = JsonObject(document_.heap(), container_).member_at(next_member_);
        if (member.address == 0) return false;
        next_member_ = member.next;
        name_ = member.name;
        item_ = member.item;
    } else {
        if (container_ != 0 && items_.empty())
            items_ = JsonArray(document_.heap(), container_).items_from(next_index_);
        if (items_.empty()) return false;
        if (is_object_) name_ = items_.take();
        item_ = items_.take();
    }
    ++next_index_;
    return true;
}

}  // namespace torc
