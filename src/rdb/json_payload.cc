#include "rdb/json_payload.h"

#include <optional>

#include "rdb/json_cbor.h"
#include "rdb/module_data.h"
#include "types/json/json_document.h"
#include "types/json/json_parser.h"

namespace torc {
namespace {

/// The oldest encoding may name a search index behind the text.
bool pass_json_index(PayloadReader& in) {
    const auto has_index = read_module_unsigned(in);
    return has_index && (*has_index == 0 || (read_module_string(in) && read_module_string(in)));
}

}  // namespace

bool read_json_fields(PayloadReader& in, unsigned version, std::string& bytes) {
    std::optional<std::string> text = read_module_string(in);
    if (text && version == kJsonCborEncoding) text = json_of_cbor(*text);
    if (!text || (version == kOldestJsonEncoding && !pass_json_index(in))) return false;
    std::string canonical;
    if (!append_canonical_json(canonical, *text, kMostStoredJsonDepth)) return false;
    try {
        bytes = stored_json(canonical);
        return true;
    } catch (const JsonError&) {
        return false;
    }
}

void append_json_fields(std::string& out, std::string_view bytes, bool compress) {
    try {
        append_module_string(out, text_of_stored_json(bytes), compress);
    } catch (const JsonError&) {
        append_module_string(out, {}, compress);
    }
}

}  // namespace torc
