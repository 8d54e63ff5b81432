#include "rdb/json_payload.h"

#include <cmath>
#include <cstdint>
#include <optional>

#include "rdb/json_cbor.h"
#include "rdb/module_data.h"
#include "rdb/payload_codec.h"
#include "types/json/json_document.h"
#include "types/json/json_number.h"
#include "types/json/json_parser.h"
#include "types/json/json_text.h"

namespace torc {
namespace {
namespace json_payload_cc {

// ---- RedisJSON 1
//
// Turns the tree of nodes in which RedisJSON 1 saves a document into JSON text. A node is a run of module
// fields (module_data.h): the number of its kind, and then
//
//   1    null      nothing              16    boolean   the string "1" or "0"
//   2    string    its bytes            32    object    a count, and so many members
//   4    number    a double             64    array     a count, and so many nodes
//   8    integer   a signed number      128   member    its name, and a node

constexpr uint64_t kNull = 1, kString = 2, kNumber = 4, kInteger = 8, kBoolean = 16, kObject = 32,
                   kArray = 64, kMember = 128;

/// Each method appends what it reads, and returns false if that is malformed.
class NodeReader {
  public:
    NodeReader(PayloadReader& in, std::string& out) : in_(in), out_(out) {}

    bool node(size_t depth) {
        const uint64_t kind = read_module_unsigned(in_).value_or(0);
        if (kind == kString) return string();
        if (kind == kNumber) return number();
        if (kind == kInteger) return integer();
        if (kind == kBoolean) return boolean();
        if (kind == kObject || kind == kArray) return container(kind == kObject, depth);
        out_ += "null";
        return kind == kNull;
    }

  private:
    bool string() {
        const auto bytes = read_module_string(in_);
        if (bytes) out_ += json_quoted(*bytes);
        return bytes.has_value();
    }

    bool number() {
        const auto value = read_module_double(in_);
        if (!value || !std::isfinite(*value)) return false;
        append_json_double(out_, *value);
        return true;
    }

    bool integer() {
        const auto value = read_module_signed(in_);
        if (value) out_ += std::to_string(*value);
        return value.has_value();
    }

    bool boolean() {
        const auto digit = read_module_string(in_);
        out_ += digit == "1" ? "true" : "false";
        return digit == "1" || digit == "0";
    }

    bool container(bool is_object, size_t depth) {
        const auto count = read_module_unsigned(in_);
        if (!count || depth >= kMaxStoredJsonDepth) return false;
        out_ += is_object ? '{' : '[';
        for (uint64_t i = 0; i < *count; ++i) {
            if (i != 0) out_ += ',';
            if (is_object && (read_module_unsigned(in_) != kMember || !string())) return false;
            if (is_object) out_ += ':';
            if (!node(depth + 1)) return false;
        }
        out_ += is_object ? '}' : ']';
        return true;
    }

    PayloadReader& in_;
    std::string& out_;
};

/// Returns nothing if the fields are malformed. The text's UTF-8 is not checked.
std::optional<std::string> json_of_nodes(PayloadReader& in) {
    std::string text;
    if (!NodeReader(in, text).node(0)) return std::nullopt;
    return text;
}

// ---- later encodings

/// kJsonIndexedEncoding may name a search index behind the text.
bool pass_json_index(PayloadReader& in) {
    const auto has_index = read_module_unsigned(in);
    return has_index && (*has_index == 0 || (read_module_string(in) && read_module_string(in)));
}

}  // namespace json_payload_cc
}  // namespace

bool read_json_fields(PayloadReader& in, unsigned version, std::string& bytes) {
    using namespace json_payload_cc;
    std::optional<std::string> text =
        version == kJsonNodeEncoding ? json_of_nodes(in) : read_module_string(in);
    if (text && version == kJsonCborEncoding) text = json_of_cbor(*text);
    if (!text || (version == kJsonIndexedEncoding && !pass_json_index(in))) return false;
    std::string canonical;
    if (!append_canonical_json(canonical, *text, kMaxStoredJsonDepth)) return false;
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
