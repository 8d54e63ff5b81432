#include "http/reply_json.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/readable.h"
#include "resp/number.h"
#include "resp/reply_reader.h"

namespace torc {
namespace {

constexpr unsigned kDeepest = 32;

/// Quotes a text of the server, and keeps its line breaks.
std::string json_lines(std::string_view text) {
    std::string lines = "\"";
    while (!text.empty()) {
        const size_t end = std::min(text.find("\r\n"), text.size());
        const std::string line = json_string(text.substr(0, end));
        lines.append(line, 1, line.size() - 2);
        text.remove_prefix(std::min(end + 2, text.size()));
        if (!text.empty()) lines += "\\n";
    }
    return lines + '"';
}

/// Converts one reply.
class JsonConverter {
  public:
    explicit JsonConverter(std::string_view bytes) : reader_(bytes) {}

    size_t position() const { return reader_.position(); }
    bool is_incomplete() const { return incomplete_; }
    bool is_malformed() const { return malformed_; }

    void value(std::string& out, unsigned depth);

  private:
    void list(std::string& out, uint64_t count, unsigned depth);
    void map(std::string& out, uint64_t pairs, unsigned depth);

    ReplyReader reader_;
    bool incomplete_ = false, malformed_ = false;
};

void JsonConverter::list(std::string& out, uint64_t count, unsigned depth) {
    out += '[';
    for (uint64_t i = 0; i < count && !incomplete_ && !malformed_; ++i) {
        if (i != 0) out += ',';
        value(out, depth + 1);
    }
    out += ']';
}

void JsonConverter::map(std::string& out, uint64_t pairs, unsigned depth) {
    out += '{';
    for (uint64_t i = 0; i < pairs && !incomplete_ && !malformed_; ++i) {
        if (i != 0) out += ',';
        std::string key;
        value(key, depth + 1);
        out += key.starts_with('"') ? key : json_string(key);
        out += ':';
        value(out, depth + 1);
    }
    out += '}';
}

/// Returns nothing if the token is no valid scalar.
std::optional<std::string> json_scalar(const ReplyToken& token) {
    if (token.is_null) return "null";
    const std::string_view text = token.text;
    switch (token.kind) {
        case '+':
        case '-':
        case '$':
            return json_string(text);
        case '=':
            return json_lines(text.substr(std::min<size_t>(4, text.size())));
        case '#':
            return text == "t" ? "true" : "false";
        case ',':
        case '(':  // JSON has no number for "inf"
            if (text.empty() || text.find_first_not_of("0123456789.e+-") != std::string_view::npos)
                return json_string(text);
            return std::string(text);
        case ':':
            if (!parse_integer(text)) return std::nullopt;
            return std::string(text);
        default:
            return std::nullopt;
    }
}

void JsonConverter::value(std::string& out, unsigned depth) {
    const auto token = reader_.next();
    if (!token) {
        incomplete_ = true;
        return;
    }
    if (token->is_malformed || depth > kDeepest) {
        malformed_ = true;
        return;
    }
    if (const auto scalar = json_scalar(*token))
        out += *scalar;
    else if (token->kind == '%')
        map(out, token->count, depth);
    else if (token->kind == '*' || token->kind == '~' || token->kind == '>')
        list(out, token->count, depth);
    else
        malformed_ = true;
}

}  // namespace

std::string json_string(std::string_view bytes) {
    return fmt::format("\"{}\"", readable_for_quotes(bytes));
}

std::optional<ShownReply> reply_as_json(std::string_view bytes) {
    JsonConverter converter(bytes);
    ShownReply shown;
    converter.value(shown.json, 0);
    if (converter.is_malformed()) return ShownReply{bytes.size(), true, json_string("ERR not a reply")};
    if (converter.is_incomplete()) return std::nullopt;
    shown.size = converter.position();
    shown.is_error = bytes.starts_with('-');
    return shown;
}

std::vector<std::string_view> strings_of(std::string_view reply) {
    ReplyReader reader(reply);
    const auto list = reader.next();
    if (!list || list->kind != '*') return {};
    std::vector<std::string_view> strings;
    for (uint64_t i = 0; i < list->count; ++i) {
        const auto item = reader.next();
        if (!item || item->kind != '$' || item->is_null || item->is_malformed) return {};
        strings.push_back(item->text);
    }
    return strings;
}

}  // namespace torc
