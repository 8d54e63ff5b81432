// JSON as clients send it, and CBOR as RDB files hold it. Canonical text is a fixed point, and comes back
// unchanged from its stored form.
#include <cstdint>
#include <string>

#include "base/check.h"
#include "rdb/json_cbor.h"
#include "types/json/json_document.h"
#include "types/json/json_parser.h"

namespace {

void check_text(std::string_view input) {
    using namespace torc;
    std::string text, again, unspaced;
    if (!append_canonical_json(text, input, kMaxJsonDepth - 1)) return;
    TORC_CHECK(append_canonical_json(again, text) && again == text);
    TORC_CHECK(append_canonical_json(unspaced, spaced_json(text, {" ", "\n", " "}, SIZE_MAX)) &&
               unspaced == text);
    // With the padding it is large enough for a heap.
    const std::string large = "[" + text + ",\"" + std::string(JsonDocument::kMaxRootText, 'x') + "\"]";
    TORC_CHECK(text_of_stored_json(stored_json(large)) == large);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    const std::string_view input(reinterpret_cast<const char*>(data), size);
    check_text(input);
    if (const auto text = torc::json_of_cbor(input)) check_text(*text);
    return 0;
}
