#include "command_pattern.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <sstream>
#include <stdexcept>

namespace bench {
namespace {

constexpr size_t kMaxValueBytes = 1'000'000;

}  // namespace

CommandPatterns::CommandPatterns(const std::vector<std::string>& patterns, uint64_t random_limit)
    : random_limit_(random_limit), letters_(2 * kMaxValueBytes, '\0'), bytes_(letters_) {
    for (const std::string& pattern : patterns) {
        std::vector<Word>& words = patterns_.emplace_back();
        std::istringstream stream(pattern);
        for (std::string text; stream >> text;) words.push_back(parse(text));
        if (words.empty()) throw std::runtime_error("a command is empty");
    }
    std::ranges::generate(letters_, [this] { return static_cast<char>('a' + random_() % 26); });
    std::ranges::generate(bytes_, [this] { return static_cast<char>(random_()); });
}

CommandPatterns::Word CommandPatterns::parse(const std::string& text) {
    static const std::map<std::string, Placeholder> kNames{{"<number", Placeholder::number},
                                                           {"<random", Placeholder::random},
                                                           {"<letters", Placeholder::letters},
                                                           {"<bytes", Placeholder::bytes}};
    const size_t begin = text.find('<');
    if (begin == std::string::npos || !text.ends_with('>')) return {text};
    const size_t end = text.find_first_of(":>", begin);
    const auto named = kNames.find(text.substr(begin, end - begin));
    size_t size = 0;
    const char* const last = &text.back();
    const char* const parsed =
        text[end] == ':' ? std::from_chars(&text[end + 1], last, size).ptr : &text[end];
    if (named == kNames.end() || parsed != last || size > kMaxValueBytes)
        throw std::runtime_error(text + " has a wrong placeholder; see bench/command_pattern.h");
    return {text.substr(0, begin), named->second, size};
}

void CommandPatterns::expand(const Word& word, std::string& into) {
    into = word.prefix;
    if (word.placeholder == Placeholder::letters || word.placeholder == Placeholder::bytes) {
        into.append(word.placeholder == Placeholder::letters ? letters_ : bytes_, random_() % kMaxValueBytes,
                    word.size);
    } else if (word.placeholder != Placeholder::none) {
        const std::string digits =
            std::to_string(word.placeholder == Placeholder::number ? count_ : random_() % random_limit_);
        into.append(word.size - std::min(word.size, digits.size()), '0').append(digits);
    }
}

const std::vector<std::string>& CommandPatterns::next() {
    const std::vector<Word>& pattern = patterns_[count_ % patterns_.size()];
    words_.resize(pattern.size());
    for (size_t i = 0; i < pattern.size(); ++i) expand(pattern[i], words_[i]);
    ++count_;
    return words_;
}

}  // namespace bench
