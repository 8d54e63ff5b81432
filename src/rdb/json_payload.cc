#include "rdb/json_payload.h"

#include <optional>

#include "rdb/json_cbor.h"
#include "rdb/json_nodes.h"
#include "rdb/module_data.h"
#include "types/json/json_document.h"
#include "types/json/json_parser.h"

namespace torc {
namespace {

/// kJsonIndexedEncoding may name a search index behind the text.
bool pass_json_index(PayloadReader& in) {
    const auto has_index = read_module_unsigned(in);
    return has_index && (*has_index == 0 || (read_module_string(in) && read_module_string(in)));
}

}  // namespace

bool read_json_fields(PayloadReader& in, unsigned version, std::string& bytes) {
    std::optional<std::string> text =
        version == kJsonNodeEncoding ? json_of_nodes(in) : read_module_string(in);
    if (text && version == kJsonCborEncoding) text = json_of_cbor(*text);
    if (!text || (version == kJsonIndexedEncoding && !pass_json_index(in))) return false;
    std::string canonical;
    if (!append_canonical_json(canonical, *text, kMostStoredJsonDepth)) return false;
    try {
        bytes = stored_json(canonical);
        return true;
    } catch (const JsonError&) {
        return false;
    }
}

void append_json_fields(std::string& out, std::string_view record, bool compress, PageSet* pages) {
    try {
        append_module_string(out, text_of_stored_json(record, pages), compress);
    } catch (const JsonError&) {
        append_module_string(out, {}, compress);
    }
}

}  // namespace torc
