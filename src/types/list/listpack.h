// The listpack, Redis' encoding of small collections. Torc uses it only for DUMP and RESTORE, and to tell
// when Redis would switch to a larger encoding.
//
//   [total bytes 4][count 2, 0xffff: unknown][element, length of the element backwards]...[0xff]
//
// Elements are strings, or integers where a string is the only text of one; little-endian. The first byte
// says which:
//   0xxxxxxx 7-bit number     10LLLLLL string     110xxxxx +1: 13-bit number     1110LLLL +1: string
//   f0 +4: string     f1, f2, f3, f4: number of 2, 3, 4, 8 bytes
//
// A back length has 7 bits in each byte, the highest first. If it is 2^14 - 1, 2^21 - 1 or 2^28 - 1, most
// servers write a zero before it. Redis 8.8.0 to 8.8.4 and 8.10.0 to 8.10.3 and Valkey 9.1.0 to 9.1.2 don't.
// Many releases read only the width that they write, yet pass the other on, so one listpack may have both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

inline constexpr size_t kListpackFrame = 7;  // bytes of an empty one

enum class BackLengths : uint8_t { usual, shorter };

inline constexpr size_t kShortestWithTwoBackLengths = 16378;
/// True if servers disagree on the width of this element's back length.
bool has_two_back_lengths(std::string_view element);

/// Returns an element's size in a listpack.
size_t listpack_entry_bytes(std::string_view element);
size_t listpack_entry_bytes(int64_t number);

/// Puts a listpack together.
class ListpackWriter {
  public:
    explicit ListpackWriter(BackLengths width = BackLengths::usual) : bytes_(6, '\0'), width_(width) {}
    void add(std::string_view element);
    /// Returns the listpack, which must be below 4 GB.
    std::string finish();

  private:
    std::string bytes_;
    size_t count_ = 0;
    BackLengths width_;
};

/// Parses an untrusted listpack, with back lengths of either width. Malformed bytes end the walk with
/// failed().
class ListpackReader {
  public:
    explicit ListpackReader(std::string_view bytes);
    /// The next element, valid until the next call; absent at the end and after a failure.
    std::optional<std::string_view> next();
    bool failed() const { return failed_; }

  private:
    std::optional<std::string_view> fail();
    std::string_view take(size_t count);
    /// Returns false unless the next bytes are this back length.
    bool take_back_length(size_t length);

    std::string_view left_;
    bool failed_ = false;
    char number_[24];
};

}  // namespace torc
