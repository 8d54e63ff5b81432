// Integers of variable length (LEB128): seven bits a byte, the lowest first; the top bit says that another
// byte follows. Collections, cells and bus messages all use this form. Untrusted bytes are read with
// ByteReader (byte_reader.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>

namespace torc {

/// Bytes that the largest 64-bit value takes.
inline constexpr size_t kLongestVarint = 10;

/// Writes `value` through the output iterator `to`, and returns the position behind it.
template <class Output, class Unsigned>
[[gnu::always_inline]] inline Output write_any_varint(Output to, Unsigned value) {
    for (; value >= 0x80; value >>= 7) *to++ = static_cast<char>(0x80 | value);
    *to++ = static_cast<char>(value);
    return to;
}

/// Needs room for varint_size(value) bytes. Returns the position behind them.
[[gnu::always_inline]] inline char* write_varint(char* to, uint64_t value) {
    return write_any_varint(to, value);
}

inline void append_varint(std::string& to, uint64_t value) {
    write_any_varint(std::back_inserter(to), value);
}

/// Appends the length and then the bytes, for ByteReader::text().
inline void append_text(std::string& to, std::string_view text) {
    append_varint(to, text.size());
    to += text;
}

inline size_t varint_size(uint64_t value) {
    size_t bytes = 1;
    for (; value >= 0x80; value >>= 7) ++bytes;
    return bytes;
}

/// Reads a varint that is known to be well-formed, without bounds checks, and moves `from` behind it.
inline uint64_t read_varint(const char*& from) {
    auto byte = static_cast<unsigned char>(*from++);
    if (__builtin_expect(byte < 0x80, 1)) return byte;
    uint64_t value = byte & 0x7f;
    for (unsigned shift = 7; byte >= 0x80; shift += 7) {
        byte = static_cast<unsigned char>(*from++);
        value |= static_cast<uint64_t>(byte & 0x7f) << shift;
    }
    return value;
}

}  // namespace torc
