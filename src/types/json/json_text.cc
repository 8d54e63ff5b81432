#include "types/json/json_text.h"

#include <charconv>

namespace torc {
namespace {

constexpr std::string_view kShortEscaped = "\"\\\b\f\n\r\t", kShortEscapes = "\"\\bfnrt";

/// The position behind the string that begins at `at`, or npos.
size_t json_string_end(std::string_view text, size_t at) {
    while (true) {
        at = text.find('"', at + 1);
        if (at == std::string_view::npos) return at;
        size_t backslashes = 0;
        while (text[at - 1 - backslashes] == '\\') ++backslashes;
        if (backslashes % 2 == 0) return at + 1;
    }
}

/// Calls visit(token) for each string and each other byte, until it returns false. Returns the position
/// behind that token, or 0 if the text ends first.
template <class Visit>
size_t visit_json_tokens(std::string_view text, const Visit& visit) {
    for (size_t at = 0; at < text.size();) {
        const size_t end = text[at] == '"' ? json_string_end(text, at) : at + 1;
        if (end == std::string_view::npos) break;
        if (!visit(std::string_view(text.data() + at, end - at))) return end;
        at = end;
    }
    return 0;
}

bool opens_json(char c) {
    return c == '[' || c == '{';
}

bool closes_json(char c) {
    return c == ']' || c == '}';
}

}  // namespace

void throw_json_damaged() {
    throw JsonError{"CORRUPT the stored JSON document is malformed"};
}

void throw_json_too_large() {
    throw JsonError{
        "ERR the document would be larger than max-entry-size or proto-max-bulk-len, or than 24 MB on a "
        "cluster with older members"};
}

JsonKind json_kind(JsonItem item) {
    switch (item[0]) {
        case '"':
        case static_cast<char>(JsonKind::string):
            return JsonKind::string;
        case '[':
        case static_cast<char>(JsonKind::array):
            return JsonKind::array;
        case '{':
        case static_cast<char>(JsonKind::object):
            return JsonKind::object;
        case 'n':
            return JsonKind::null;
        case 't':
        case 'f':
            return JsonKind::boolean;
        default:
            if (is_json_reference(item)) throw_json_damaged();
            return item.contains('.') || item.contains('e') ? JsonKind::number : JsonKind::integer;
    }
}

size_t json_item_size(std::string_view text) {
    if (text.empty()) return 0;
    if (is_json_reference(text)) return text.size() < kJsonReferenceBytes ? 0 : kJsonReferenceBytes;
    if (text[0] == '"' || opens_json(text[0])) {
        size_t depth = 0;
        return visit_json_tokens(text, [&depth](std::string_view token) {
            if (opens_json(token[0])) ++depth;
            if (closes_json(token[0])) --depth;
            return depth != 0;
        });
    }
    size_t size = 1;
    while (size < text.size() && text[size] != ',' && !closes_json(text[size])) ++size;
    return size;
}

std::string splice_json_run(std::string_view run, size_t index, size_t removed, std::string_view added) {
    JsonItems items(run);
    items.skip(index);
    std::string_view before = run.substr(0, run.size() - items.rest().size());
    if (!before.empty() && !items.empty()) before.remove_suffix(1);
    items.skip(removed);
    std::string spliced;
    spliced.reserve(before.size() + added.size() + items.rest().size() + 2);
    for (const std::string_view part : {before, added, items.rest()}) {
        if (!spliced.empty() && !part.empty()) spliced += ',';
        spliced += part;
    }
    return spliced;
}

size_t json_depth(std::string_view text) {
    size_t depth = 0, deepest = 0;
    visit_json_tokens(text, [&](std::string_view token) {
        if (opens_json(token[0])) deepest = std::max(deepest, ++depth);
        if (closes_json(token[0])) --depth;
        return true;
    });
    return deepest;
}

void append_json_escaped(std::string& out, std::string_view bytes) {
    for (const char c : bytes) {
        const auto code = static_cast<unsigned char>(c);
        if (code >= ' ' && c != '"' && c != '\\') {
            out += c;
        } else if (const size_t which = kShortEscaped.find(c); which != std::string_view::npos) {
            out += {'\\', kShortEscapes[which]};
        } else {
            constexpr std::string_view kDigits = "0123456789abcdef";
            out += {'\\', 'u', '0', '0', kDigits[code / 16], kDigits[code % 16]};
        }
    }
}

std::string json_quoted(std::string_view bytes) {
    std::string quoted(1, '"');
    append_json_escaped(quoted, bytes);
    quoted += '"';
    return quoted;
}

std::string_view json_unescaped(std::string_view contents, std::string& scratch) {
    constexpr size_t kLongEscapeBytes = 6;
    size_t at = contents.find('\\');
    if (at == std::string_view::npos) return contents;
    scratch.clear();
    for (; at != std::string_view::npos; at = contents.find('\\')) {
        scratch += contents.substr(0, at);
        contents.remove_prefix(at);
        const size_t which = contents.size() < 2 ? std::string_view::npos : kShortEscapes.find(contents[1]);
        if (which != std::string_view::npos) {
            scratch += kShortEscaped[which];
            contents.remove_prefix(2);
            continue;
        }
        if (contents.size() < kLongEscapeBytes) throw_json_damaged();
        uint8_t code = 0;
        std::from_chars(contents.data() + 2, contents.data() + kLongEscapeBytes, code, 16);
        scratch += static_cast<char>(code);
        contents.remove_prefix(kLongEscapeBytes);
    }
    return scratch += contents;
}

std::string spaced_json(std::string_view text, const JsonSpacing& spacing, size_t max_bytes) {
    std::string out;
    size_t depth = 0;
    char previous = 0;
    visit_json_tokens(text, [&](std::string_view token) {
        const char c = token[0];
        if (closes_json(c) && depth != 0) --depth;
        // An empty array or object stays on one line.
        if (previous == ',' || opens_json(previous) != closes_json(c)) {
            out += spacing.newline;
            for (size_t level = 0; level < depth && out.size() <= max_bytes; ++level) out += spacing.indent;
        }
        out += token;
        if (c == ':') out += spacing.space;
        if (opens_json(c)) ++depth;
        previous = c;
        return out.size() <= max_bytes;
    });
    return out;
}

}  // namespace torc
