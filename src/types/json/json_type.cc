#include "types/json/json_type.h"

#include "types/common/read_only_pages.h"
#include "types/json/json_document.h"
#include "types/json/json_parser.h"

namespace torc {
namespace {

bool json_item_fits(JsonDocument& document, JsonItem item, size_t depth) {
    if (!is_json_reference(item)) return true;
    check_stored_json_depth(depth);
    const auto views = document.views();
    const size_t size = document.size_of(item);
    if (std::string scratch; json_kind(item) == JsonKind::string)
        return document.bytes_of(item, scratch).size() == size;
    size_t found = 0;
    for (JsonChildren children(document, item); children.next();) {
        const bool is_indexed =
            children.name().empty() || document.member(item, children.name()) == children.item();
        if (++found > size || !is_indexed || !json_item_fits(document, children.item(), depth + 1))
            return false;
    }
    return found == size;
}

}  // namespace

/// The classes for JSON don't trust their bytes, so a walk through them is safe.
bool json_pages_fit(std::string_view root, PageSet& pages) {
    try {
        JsonDocument document(root, &pages);
        return json_item_fits(document, document.root(), 0) &&
               JsonHeap(root, &pages, UINT64_MAX, document.budget()).has_consistent_free_lists();
    } catch (const JsonError&) {
        return false;
    } catch (const ReadOnlyPages::Missing&) {
        return true;
    }
}

Result<std::string> json_to_text(std::string_view value) try {
    return text_of_stored_json(value);
} catch (const JsonError& error) {
    return fail(ErrorKind::corrupt, error.reply);
}

Result<std::string> json_from_text(std::string_view text) try {
    return stored_json(json_argument(text));
} catch (const JsonError& error) {
    return fail(ErrorKind::invalid, error.reply);
}

}  // namespace torc
