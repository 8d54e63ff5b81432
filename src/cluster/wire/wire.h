// Writing and reading the fields of bus messages: little-endian integers, varints, strings behind their
// length. What a message means is the business of its codec; here is only that a reader stays inside its
// bytes, whoever wrote them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"

namespace torc {

/// Appends fields to a string. A value; no thread rule.
class WireWriter {
  public:
    void u8(uint8_t value) { append_le(bytes_, value); }
    void u16(uint16_t value) { append_le(bytes_, value); }
    void u32(uint32_t value) { append_le(bytes_, value); }
    void u64(uint64_t value) { append_le(bytes_, value); }
    void i64(int64_t value) { append_le(bytes_, value); }
    /// 7 bits a byte, lowest first: 1 byte below 128, at most 10.
    void varint(uint64_t value) { append_varint(bytes_, value); }
    /// Its length as a varint, then its bytes.
    void string(std::string_view bytes) {
        varint(bytes.size());
        raw(bytes);
    }
    /// Bytes as they are; the reader must know how many.
    void raw(std::string_view bytes) { bytes_.append(bytes); }

    size_t size() const { return bytes_.size(); }
    const std::string& bytes() const { return bytes_; }
    /// Hands the bytes over and begins anew.
    std::string take() { return std::exchange(bytes_, {}); }

  private:
    std::string bytes_;
};

/// Reads fields in the order in which they were written. Never looks past its end. After the first field that
/// isn't there or breaks its bound, ok() is false for good and every further read gives zero or an empty
/// string: a codec reads a whole message and asks once. The bytes belong to the caller, and so do the views
/// handed out.
class WireReader {
  public:
    explicit WireReader(std::string_view bytes) : in_(bytes) {}

    uint8_t u8() { return in_.fixed<uint8_t>(); }
    uint16_t u16() { return in_.fixed<uint16_t>(); }
    uint32_t u32() { return in_.fixed<uint32_t>(); }
    uint64_t u64() { return in_.fixed<uint64_t>(); }
    int64_t i64() { return in_.fixed<int64_t>(); }
    /// Fails on a byte other than 0 and 1.
    bool flag() { return varint(1) == 1; }
    void read(bool& field) { field = flag(); }
    template <class Integer>
    void read(Integer& field) {
        field = in_.fixed<Integer>();
    }
    /// Fails on more than 64 bits and on a longer form than needed: one value, one form.
    uint64_t varint() { return in_.varint(); }
    /// A varint that may not exceed `most`: counts, and the lengths of what follows.
    uint64_t varint(uint64_t most) {
        const uint64_t value = varint();
        if (value <= most) return value;
        fail();
        return 0;
    }
    /// Fails when it's longer than `longest`.
    std::string_view string(size_t longest) { return raw(varint(longest)); }
    std::string_view raw(size_t count) { return in_.bytes(count); }
    std::string_view rest() { return raw(left()); }

    bool ok() const { return in_.ok(); }
    /// Everything was there, and nothing more.
    bool finished() const { return in_.ok() && in_.at_end(); }
    /// Returns the message that has just been read, or nothing unless finished().
    template <class Message>
    std::optional<Message> finish(Message message) const {
        if (!finished()) return std::nullopt;
        return message;
    }
    size_t left() const { return in_.left(); }
    /// What was read makes no sense to the codec: the same as running out of bytes.
    void fail() { in_.fail(); }

  private:
    ByteReader in_;
};

}  // namespace torc
