#include "types/stream/entry_coding.h"

#include <algorithm>
#include <array>

#include "types/stream/stream_names.h"

namespace torc {
namespace {
namespace entry_coding_cc {

constexpr std::string_view kAlphabet = "0123456789.-:+ /";
constexpr uint8_t kNotInAlphabet = 16;
constexpr std::array<uint8_t, 256> kCodes = [] {
    std::array<uint8_t, 256> codes{};
    codes.fill(kNotInAlphabet);
    for (size_t code = 0; code < kAlphabet.size(); ++code)
        codes[static_cast<uint8_t>(kAlphabet[code])] = static_cast<uint8_t>(code);
    return codes;
}();

unsigned code_of(char character) {
    return kCodes[static_cast<uint8_t>(character)];
}

/// Returns the end, or null if the word has another character.
char* pack(char* to, std::string_view word) {
    for (size_t i = 0; i < word.size(); i += 2) {
        const unsigned low = code_of(word[i]), high = i + 1 < word.size() ? code_of(word[i + 1]) : 0;
        if ((low | high) >= kNotInAlphabet) return nullptr;
        *to++ = static_cast<char>(low | high << 4);
    }
    return to;
}

/// Writes one character more if `size` is odd.
void unpack(char* to, const char* from, size_t size) {
    for (size_t i = 0; i < size; i += 2) {
        const auto both = static_cast<uint8_t>(*from++);
        to[i] = kAlphabet[both & 15];
        to[i + 1] = kAlphabet[both >> 4];
    }
}

std::string_view take(const char*& at, size_t size) {
    at += size;
    return {at - size, size};
}

}  // namespace entry_coding_cc
}  // namespace

size_t EntryCoding::max_bytes(Words words) {
    size_t bytes_bound = (4 + words.size()) * kLongestVarint;
    for (const std::string_view word : words) bytes_bound += word.size();
    return bytes_bound;
}

char* EntryCoding::write_word(char* to, std::string_view word) const {
    if (is_compact_ && word.size() > 1)
        if (char* const end = entry_coding_cc::pack(write_varint(to, 2 * word.size() + 1), word)) return end;
    return std::ranges::copy(word, write_varint(to, is_compact_ ? 2 * word.size() : word.size())).out;
}

char* EntryCoding::write(char* to, StreamId id, size_t set, Words words) const {
    to = write_varint(to, id.ms - base_ms_);
    to = write_varint(to, id.sequence);
    to = write_varint(to, set);
    if (set == 0) to = write_varint(to, words.size());
    for (size_t i = set == 0 ? 0 : 1; i < words.size(); i += set == 0 ? 1 : 2) to = write_word(to, words[i]);
    return to;
}

void EntryCoding::read(std::string_view entry, std::string_view names, std::vector<std::string_view>& words,
                       std::string& unpacked) const {
    using namespace entry_coding_cc;
    const char* at = entry.data();
    read_varint(at);
    read_varint(at);
    const size_t set = read_varint(at);
    const char* name = set != 0 ? stream_names::begin_of(names, set) : nullptr;
    words.resize(set != 0 ? 2 * read_varint(name) : read_varint(at));
    size_t used = 0;
    for (size_t i = 0; i < words.size(); ++i) {
        const bool is_shared = set != 0 && i % 2 == 0;
        const size_t head = read_varint(is_shared ? name : at);
        if (is_shared || !is_compact_) {
            words[i] = take(is_shared ? name : at, head);
        } else if (const size_t size = head / 2; head % 2 == 0) {
            words[i] = take(at, size);
        } else {
            // Room for all words at once, so that the earlier ones don't move.
            if (unpacked.size() < 2 * entry.size()) unpacked.resize(2 * entry.size());
            unpack(unpacked.data() + used, take(at, (size + 1) / 2).data(), size);
            words[i] = {unpacked.data() + used, size};
            used += size;
        }
    }
}

}  // namespace torc
