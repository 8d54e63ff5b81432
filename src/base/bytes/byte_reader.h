// A bounds-checked reader for untrusted bytes: little-endian integers, varints (varint.h) and strings.
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc {

/// After the first read that is malformed or passes the end, ok() is false and every read returns zero or an
/// empty string. A varint with a superfluous zero byte at its end is malformed, so each number has one form.
/// The bytes belong to the caller, and the returned views point into them.
class ByteReader {
  public:
    explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

    bool ok() const { return ok_; }
    bool at_end() const { return rest_.empty(); }
    size_t left() const { return rest_.size(); }
    void fail() {
        ok_ = false;
        rest_ = {};
    }

    std::string_view bytes(size_t size) {
        if (__builtin_expect(size > rest_.size(), 0)) {
            fail();
            return {};
        }
        const std::string_view taken = rest_.substr(0, size);
        rest_.remove_prefix(size);
        return taken;
    }

    template <class T>
    T fixed() {
        const std::string_view taken = bytes(sizeof(T));
        return ok_ ? load_le<T>(taken.data()) : T{};
    }

    [[gnu::always_inline]] uint64_t varint() {
        if (__builtin_expect(!rest_.empty() && static_cast<unsigned char>(rest_[0]) < 0x80, 1)) {
            const auto value = static_cast<unsigned char>(rest_[0]);
            rest_.remove_prefix(1);
            return value;
        }
        const Long found = long_varint(rest_);
        rest_.remove_prefix(found.size);
        if (__builtin_expect(found.size == 0, 0)) fail();
        return found.value;
    }
    [[gnu::always_inline]] std::string_view text() { return bytes(varint()); }
    unsigned __int128 wide_varint() { return read<unsigned __int128>(); }

  private:
    struct Long {
        uint64_t value = 0;
        size_t size = 0;  // 0: malformed
    };
    /// Up to eight bytes at once: a collection has a stamp of four or five for each element. Static, so that
    /// a caller's reader can stay in registers.
    [[gnu::noinline]] static Long long_varint(std::string_view bytes) {
        if (bytes.size() < 8) return byte_by_byte(bytes);
        const auto word = load_le<uint64_t>(bytes.data());
        if (static_cast<signed char>(word >> 8) > 0) return {(word & 0x7f) | (word & 0x7f00) >> 1, 2};
        const uint64_t ends = ~word & 0x8080808080808080;
        const auto last = static_cast<size_t>(std::countr_zero(ends)) / 8;
        if (ends == 0 || bytes[last] == 0) return byte_by_byte(bytes);
        uint64_t value = word & (ends ^ (ends - 1));
        value = (value & 0x007f007f007f007f) | (value & 0x7f007f007f007f00) >> 1;
        value = (value & 0x00003fff00003fff) | (value & 0x3fff00003fff0000) >> 2;
        return {(value & 0x000000000fffffff) | (value & 0x0fffffff00000000) >> 4, last + 1};
    }
    [[gnu::noinline]] static Long byte_by_byte(std::string_view bytes) {
        ByteReader from(bytes);
        const auto value = from.read<uint64_t>();
        return {value, from.ok() ? bytes.size() - from.left() : 0};
    }

    template <class Unsigned>
    Unsigned read() {
        constexpr unsigned kBits = 8 * sizeof(Unsigned);
        Unsigned value = 0;
        const size_t end = rest_.size();
        size_t at = 0;
        for (unsigned shift = 0; shift < kBits && at < end; shift += 7) {
            const auto byte = static_cast<unsigned char>(rest_[at++]);
            const Unsigned part = byte & 0x7f;
            if (shift + 7 > kBits && (part >> (kBits - shift)) != 0) break;
            value |= part << shift;
            if ((byte & 0x80) != 0) continue;
            if (byte == 0 && shift != 0) break;
            rest_.remove_prefix(at);
            return value;
        }
        fail();
        return 0;
    }

    std::string_view rest_;
    bool ok_ = true;
};

}  // namespace torc
