// The listpack, Redis' encoding of small collections. Torc uses it only for DUMP and RESTORE, and to tell
// when Redis would switch to a larger encoding.
//
//   [total bytes 4][count 2, 0xffff: unknown][element, length of the element backwards]...[0xff]
//
// Elements are strings, or integers where a string is the only text of one; little-endian. The first byte
// says which:
//   0xxxxxxx 7-bit number     10LLLLLL string     110xxxxx +1: 13-bit number     1110LLLL +1: string
//   f0 +4: string     f1, f2, f3, f4: number of 2, 3, 4, 8 bytes
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

inline constexpr size_t kListpackFrame = 7;  // bytes of an empty one

/// Returns an element's size in a listpack.
size_t listpack_entry_bytes(std::string_view element);
size_t listpack_entry_bytes(int64_t number);

/// Puts a listpack together.
class ListpackWriter {
  public:
    ListpackWriter() : bytes_(6, '\0') {}
    void add(std::string_view element);
    /// Returns the listpack, which must be below 4 GB.
    std::string finish();

  private:
    std::string bytes_;
    size_t count_ = 0;
};

/// Parses an untrusted listpack. Malformed bytes end the walk with failed().
class ListpackReader {
  public:
    explicit ListpackReader(std::string_view bytes);
    /// The next element, valid until the next call; absent at the end and after a failure.
    std::optional<std::string_view> next();
    bool failed() const { return failed_; }

  private:
    std::optional<std::string_view> fail();
    std::string_view take(size_t count);

    std::string_view left_;
    bool failed_ = false;
    char number_[24];
};

}  // namespace torc
