#include "resp/reply_reader.h"

#include "resp/number.h"

namespace torc {

std::optional<ReplyToken> ReplyReader::next() {
    const size_t line_end = bytes_.find("\r\n", at_);
    if (line_end == std::string_view::npos) return std::nullopt;
    const std::string_view line = bytes_.substr(at_, line_end - at_);
    size_t end = line_end + 2;

    ReplyToken token;
    token.kind = bytes_[at_];
    const bool is_string = token.kind == '$' || token.kind == '=';
    const bool is_aggregate =
        token.kind == '*' || token.kind == '~' || token.kind == '>' || token.kind == '%';
    const bool has_length = is_string || is_aggregate;
    const auto length = has_length ? parse_integer(line.substr(1)) : std::nullopt;
    if (line.empty() || (has_length && !length)) {
        token.is_malformed = true;
    } else if (!has_length) {
        token.text = line.substr(1);
        token.is_null = token.kind == '_';
    } else if (*length < 0) {
        token.is_null = true;
    } else if (is_aggregate) {
        token.count = static_cast<uint64_t>(*length);
    } else {
        const auto size = static_cast<size_t>(*length);
        if (bytes_.size() - end < size + 2) return std::nullopt;
        token.text = bytes_.substr(end, size);
        end += size + 2;
    }
    at_ = end;
    return token;
}

size_t reply_size(std::string_view bytes) {
    ReplyReader reader(bytes);
    for (uint64_t missing = 1; missing > 0; --missing) {
        const auto token = reader.next();
        // Every element takes at least a byte. Checking that also keeps `missing` from overflowing.
        if (!token || token->count > bytes.size() || missing > bytes.size()) return 0;
        missing += token->kind == '%' ? 2 * token->count : token->count;
    }
    return reader.position();
}

}  // namespace torc
