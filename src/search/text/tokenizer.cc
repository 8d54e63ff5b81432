#include "search/text/tokenizer.h"

#include <array>
#include <cstdint>

#include "search/text/characters.h"
#include "search/text/letter_case.h"

namespace torc {

namespace {
namespace tokenizer_cc {

enum ByteClass : uint8_t { separator = 0, plain = 1, may_fold = 2, backslash = 4 };

constexpr auto kByteClasses = [] {
    std::array<ByteClass, 256> classes{};
    for (size_t byte = 0; byte < classes.size(); ++byte) {
        if (!is_search_word_byte(static_cast<char>(byte))) continue;
        classes[byte] = byte >= 0x80 || (byte >= 'A' && byte <= 'Z') ? may_fold : plain;
    }
    classes['\\'] = backslash;
    return classes;
}();

ByteClass class_of(char c) {
    return kByteClasses[static_cast<uint8_t>(c)];
}

/// Unlike in a query, a backslash may stand before any character.
std::string_view without_backslashes(std::string_view word, std::string& scratch) {
    scratch.clear();
    for (size_t i = 0; i < word.size(); ++i) {
        if (word[i] == '\\') ++i;
        if (i < word.size()) scratch.push_back(word[i]);
    }
    return scratch;
}

}  // namespace tokenizer_cc
}  // namespace

bool WordTokenizer::next() {
    using namespace tokenizer_cc;
    const size_t size = rest_.size();
    size_t begin = 0;
    while (begin < size && class_of(rest_[begin]) == separator) ++begin;

    unsigned seen = 0;
    size_t end = begin;
    for (; end < size; ++end) {
        const ByteClass byte_class = class_of(rest_[end]);
        if (byte_class == separator) break;
        seen |= byte_class;
        if (byte_class == backslash && end + 1 < size) ++end;
    }
    word_ = std::string_view(rest_.data() + begin, end - begin);
    rest_.remove_prefix(end);

    if ((seen & backslash) != 0) word_ = without_backslashes(word_, unescaped_);
    if (seen > plain) word_ = folded_text(word_, folded_);
    // Only a lone backslash at the text's end leaves an empty word.
    return !word_.empty();
}

void append_unescaped_word(std::string& out, std::string_view word) {
    for (size_t i = 0; i < word.size(); ++i) {
        if (word[i] == '\\' && i + 1 < word.size() && is_search_escapable(word[i + 1])) ++i;
        out.push_back(word[i]);
    }
}

}  // namespace torc
