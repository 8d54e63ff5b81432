#include "import/position_text.h"

#include <fmt/format.h>

#include <array>
#include <charconv>

#include "base/hashing/crc64.h"

namespace torc {

std::string position_text(const SourcePosition& position) {
    const std::string said = fmt::format("1 {} {} {}", position.history, position.offset, position.db);
    return fmt::format("{} {:016x}\n", said, crc64(said));
}

std::optional<SourcePosition> parse_position(std::string_view text) {
    const size_t last = text.rfind(' ');
    if (last == std::string_view::npos ||
        text != fmt::format("{} {:016x}\n", text.substr(0, last), crc64(text.substr(0, last))))
        return std::nullopt;
    std::array<std::string_view, 4> words;
    std::string_view rest = text.substr(0, last);
    for (std::string_view& word : words) {
        word = rest.substr(0, rest.find(' '));
        rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    }
    SourcePosition position{std::string(words[1]), 0, 0};
    const auto read = [](std::string_view digits, auto& number) {
        return std::from_chars(digits.data(), digits.data() + digits.size(), number).ec == std::errc();
    };
    if (words[0] != "1" || !read(words[2], position.offset) || !read(words[3], position.db))
        return std::nullopt;
    return position;
}

}  // namespace torc
