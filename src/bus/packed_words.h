// Reads a peer's command in the format of PackedCommands. The views point into the input. Any thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes/byte_reader.h"

namespace torc {

inline std::string_view take_word(ByteReader& in) {
    return in.bytes(in.fixed<uint32_t>());
}

inline void take_words(ByteReader& in, std::vector<std::string_view>& words) {
    const size_t count = in.fixed<uint32_t>();
    if (count == 0 || count > in.left() / sizeof(uint32_t)) return in.fail();
    words.resize(count);
    for (std::string_view& word : words) word = take_word(in);
}

/// Returns no words unless the bytes are exactly one command.
inline std::vector<std::string_view> decode_words(std::string_view bytes) {
    ByteReader in(bytes);
    std::vector<std::string_view> words;
    take_words(in, words);
    if (!in.ok() || !in.at_end()) words.clear();
    return words;
}

}  // namespace torc
