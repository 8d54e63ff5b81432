#include "rdb/json_payload.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <vector>

#include "rdb/json_cbor.h"
#include "rdb/module_data.h"
#include "rdb/module_payload.h"
#include "rdb/payload_codec.h"
#include "resp/command_text.h"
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

// ---- pieces
//
// A large array or object is created empty and then filled. A string stays whole, and so does an object with
// a name that servers may read differently in a path. Only RESTORE takes a document that is deeper than
// kMaxJsonDepth.

/// The depth to which arrays and objects are nested in an item that lies at `depth`.
size_t nesting_of(JsonDocument& document, JsonItem item, size_t depth) {
    check_stored_json_depth(depth);
    if (!is_json_reference(item)) return json_depth(item);
    if (!is_json_container(json_kind(item))) return 0;
    size_t deepest = 0;
    for (JsonChildren child(document, item); child.next();)
        deepest = std::max(deepest, nesting_of(document, child.item(), depth + 1));
    return deepest + 1;
}

class JsonSplitter {
  public:
    JsonSplitter(JsonDocument& document, const PieceSink& sink) : document_(document), sink_(sink) {}

    Result<void> run() {
        set("$", document_.root(), 0);
        return outcome_;
    }

  private:
    /// Estimates the length of the item's text, but stops counting beyond a piece.
    size_t weigh(JsonItem item, size_t depth) {
        check_stored_json_depth(depth);
        if (!is_json_reference(item)) return item.size();
        if (!is_json_container(json_kind(item))) return document_.size_of(item);
        size_t bytes = 0;
        for (JsonChildren child(document_, item); bytes <= kValuePieceBytes && child.next();)
            bytes += child.name().size() + weigh(child.item(), depth + 1);
        return bytes;
    }

    bool should_split(JsonItem item, size_t depth) {
        if (!is_json_container(json_kind(item)) || weigh(item, depth) <= kValuePieceBytes) return false;
        if (json_kind(item) == JsonKind::array) return true;
        for (JsonChildren member(document_, item); member.next();)
            if (json_contents(member.name()).empty() || member.name().contains('\\')) return false;
        return true;
    }

    std::string text_of(JsonItem item) {
        std::string text;
        document_.append_text(text, item);
        return text;
    }

    void set(const std::string& path, JsonItem item, size_t depth) {
        if (!should_split(item, depth)) return send({"JSON.SET", path, text_of(item)});
        const bool is_array = json_kind(item) == JsonKind::array;
        send({"JSON.SET", path, is_array ? "[]" : "{}"});
        if (is_array) return fill_array(path, item, depth);
        for (JsonChildren member(document_, item); outcome_ && member.next();)
            set(fmt::format("{}[{}]", path, member.name()), member.item(), depth + 1);
    }

    void fill_array(const std::string& path, JsonItem array, size_t depth) {
        std::vector<std::string> words = {"JSON.ARRAPPEND", path};
        size_t bytes = 0;
        for (JsonChildren element(document_, array); outcome_ && element.next();) {
            const bool is_split = should_split(element.item(), depth + 1);
            bytes +=
                words.emplace_back(is_split ? "null" : text_of(element.item())).size() + sizeof(std::string);
            if (!is_split && bytes < kValuePieceBytes) continue;
            send(words);
            words.resize(2);
            bytes = 0;
            if (is_split) set(fmt::format("{}[{}]", path, element.index()), element.item(), depth + 1);
        }
        if (bytes != 0) send(words);
    }

    void send(const std::vector<std::string>& words) {
        std::string command;
        append_command(command, words);
        if (outcome_) outcome_ = sink_(command);
    }

    JsonDocument& document_;
    const PieceSink& sink_;
    Result<void> outcome_;
};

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

Result<void> send_json_pieces(const PieceSource& value, const PieceSink& sink) {
    try {
        JsonDocument document(value.record, value.pages);
        // Each level of nesting weighs its contents again.
        document.budget().allow_for(document.stored_bytes() * kMaxJsonDepth);
        if (json_payload_cc::nesting_of(document, document.root(), 0) <= kMaxJsonDepth)
            return json_payload_cc::JsonSplitter(document, sink).run();
        std::string command;
        append_command(command, {"RESTORE", "0", dump_module_value(value.record, false, value.pages)});
        return sink(command);
    } catch (const JsonError& error) {
        return fail(ErrorKind::corrupt, error.reply);
    }
}

}  // namespace torc
