// JSON as Torc stores it: *canonical text*, which is what JSON.GET replies. It has no white space, one
// spelling for each string and number, and no name twice in an object. json_parser.h makes it.
//
// An *item* is a value in canonical text, or a *reference* to a large value in a document's heap:
//
//   reference   [kind 1][address 4]     the kind is below 0x20, as no byte of canonical text is
//
// Nothing here trusts its input: damaged bytes cause a JsonError, never a read beyond the view.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace torc {

/// Thrown by any function of this folder that isn't said to return its errors. Nothing has been stored then.
struct JsonError {
    std::string reply;  // with its error code
};
[[noreturn]] void throw_json_damaged();
[[noreturn]] void throw_json_too_large();

/// Arrays and objects may be nested this deep, as in Redis.
inline constexpr size_t kMaxJsonDepth = 127;
/// Older releases of Redis let documents grow deeper step by step. Such documents can be imported.
inline constexpr size_t kMaxStoredJsonDepth = 512;
inline void check_stored_json_depth(size_t depth) {
    if (depth > kMaxStoredJsonDepth) throw_json_damaged();
}

/// The numbers are on disk, in references.
enum class JsonKind : uint8_t { null, boolean, integer, number, string, array, object };

/// Never empty.
using JsonItem = std::string_view;

inline constexpr size_t kJsonReferenceBytes = 5;
inline bool is_json_reference(JsonItem item) {
    return static_cast<unsigned char>(item[0]) < ' ';
}
JsonKind json_kind(JsonItem item);
inline bool is_json_number(JsonKind kind) {
    return kind == JsonKind::integer || kind == JsonKind::number;
}
inline bool is_json_container(JsonKind kind) {
    return kind == JsonKind::array || kind == JsonKind::object;
}

/// The size of the item with which `text` begins, or 0 if it doesn't end within `text`.
size_t json_item_size(std::string_view text);

/// The text between the quotes or brackets.
inline std::string_view json_contents(std::string_view text) {
    if (text.size() < 2) throw_json_damaged();
    return text.substr(1, text.size() - 2);
}

/// Items with one separator between them: an array's elements, or an object's names and values in turn.
class JsonItems {
  public:
    JsonItems() = default;
    explicit JsonItems(std::string_view run) : rest_(run) {}

    bool empty() const { return rest_.empty(); }
    std::string_view rest() const { return rest_; }
    JsonItem take() {
        const JsonItem item = rest_.substr(0, json_item_size(rest_));
        if (item.empty()) throw_json_damaged();
        rest_.remove_prefix(std::min(item.size() + 1, rest_.size()));
        return item;
    }
    /// Passes `count` items, or all if there are fewer. Returns their number.
    size_t skip(size_t count) {
        size_t skipped = 0;
        for (; skipped < count && !empty(); ++skipped) take();
        return skipped;
    }

  private:
    std::string_view rest_;
};

/// The comma-separated `run` with the items of `added` in the place of `removed` items from `index` on.
std::string splice_json_run(std::string_view run, size_t index, size_t removed, std::string_view added);

/// The depth to which arrays and objects are nested in canonical text; 0 for other values.
size_t json_depth(std::string_view text);

/// Appends UTF-8 as the contents of a canonical string.
void append_json_escaped(std::string& out, std::string_view bytes);
std::string json_quoted(std::string_view bytes);
/// The bytes for which the contents of a canonical string stand. The view may be of `scratch`.
std::string_view json_unescaped(std::string_view contents, std::string& scratch);

/// The white space that JSON.GET can add.
struct JsonSpacing {
    std::string_view indent, newline, space;

    bool is_none() const { return indent.empty() && newline.empty() && space.empty(); }
};
/// Stops early once the result is longer than `max_bytes`.
std::string spaced_json(std::string_view text, const JsonSpacing& spacing, size_t max_bytes);

}  // namespace torc
