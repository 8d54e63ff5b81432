#include "types/stream/entry_element.h"

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"

namespace torc {

char* write_entry_name(char* to, StreamId id) {
    store_le(to, __builtin_bswap64(id.ms));
    store_le(to + 8, __builtin_bswap64(id.sequence));
    return to + kEntryNameBytes;
}

StreamId read_entry_name(const char* from) {
    return {__builtin_bswap64(load_le<uint64_t>(from)), __builtin_bswap64(load_le<uint64_t>(from + 8))};
}

size_t entry_element_bytes(std::span<const std::string_view> words) {
    size_t bytes = kEntryNameBytes;
    for (const std::string_view word : words) bytes += varint_size(word.size()) + word.size();
    return bytes;
}

Element write_entry_element(char* to, StreamId id, std::span<const std::string_view> words) {
    char* at = write_entry_name(to, id);
    for (const std::string_view word : words) at = std::ranges::copy(word, write_varint(at, word.size())).out;
    return {{to, kEntryNameBytes}, {to + kEntryNameBytes, at}};
}

Element element_of_entry(StreamId id, std::span<const std::string_view> words, std::string& bytes) {
    bytes.resize(entry_element_bytes(words));
    return write_entry_element(bytes.data(), id, words);
}

}  // namespace torc
