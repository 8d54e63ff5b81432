// Elements one behind another, each with its length on both sides, so that they can be walked from either
// end.
//
//   [length, element, length]...     length: one byte below 254, else 254 and 4 bytes, on the right side the
//                                    other way round
//   [255, number, 255]...            instead of the digits of a number from 1000 on
//
// A number takes 3, 4, 5 or 8 bytes, the lowest first; the upper two bits of the first and of the last byte
// say which. The other bits are its own: at most 60, so what is longer stays text.
//
// The owner of the bytes stores the element count. Indexes and offsets must be in range.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"

namespace torc::packed_list {

inline constexpr unsigned char kLong = 254, kNumber = 255;
inline constexpr size_t kLongHead = 5;  // the tail has the same size
inline constexpr std::array<uint8_t, 4> kNumberBytes = {3, 4, 5, 8};

/// An element that is about to be written. It views the element.
class Entry {
  public:
    explicit Entry(std::string_view element);

    size_t bytes() const { return bytes_; }
    /// Writes bytes() bytes.
    void write(char* to) const;

  private:
    std::string_view element_;
    uint64_t number_;  // 0: it stays text
    size_t bytes_;
};

/// Bytes of the entry that begins here, or ends here.
inline size_t entry_bytes_at(const char* begin) {
    const auto first = static_cast<unsigned char>(begin[0]);
    if (first < kLong) return size_t{first} + 2;
    if (first == kNumber) return size_t{kNumberBytes[static_cast<unsigned char>(begin[1]) >> 6]} + 2;
    return load_le<uint32_t>(begin + 1) + 2 * kLongHead;
}
inline size_t entry_bytes_before(const char* end) {
    const auto last = static_cast<unsigned char>(end[-1]);
    if (last < kLong) return size_t{last} + 2;
    if (last == kNumber) return size_t{kNumberBytes[static_cast<unsigned char>(end[-2]) >> 6]} + 2;
    return load_le<uint32_t>(end - kLongHead) + 2 * kLongHead;
}

/// An element that was found; cheap to copy. A text is a view of its entry.
class Found {
  public:
    Found() = default;
    Found(const char* entry, size_t entry_bytes) : entry_bytes_(entry_bytes) {
        const auto first = static_cast<unsigned char>(*entry);
        if (first == kNumber) {
            read_digits(entry);
            return;
        }
        const size_t head = first < kLong ? 1 : kLongHead;
        text_ = entry + head;
        size_ = entry_bytes - 2 * head;
    }
    /// A number that was stored in another way (list_run.h).
    Found(uint64_t number, size_t entry_bytes) : entry_bytes_(entry_bytes) { set_digits(number); }

    size_t entry_bytes() const { return entry_bytes_; }
    bool is_number() const { return text_ == nullptr; }
    /// Valid as long as this and the entry.
    std::string_view element() const {
        return text_ != nullptr ? std::string_view(text_, size_) : std::string_view(digits_.data(), size_);
    }

  private:
    void read_digits(const char* entry);
    void set_digits(uint64_t number);

    const char* text_ = nullptr;  // null: a number
    size_t size_ = 0;
    size_t entry_bytes_ = 0;
    std::array<char, 20> digits_;
};
inline Found element_at(const char* begin) {
    return {begin, entry_bytes_at(begin)};
}

/// Where the element with this index begins; index == count: the end.
size_t offset_of(std::string_view entries, size_t count, size_t index);
void append(std::string& to, std::string_view element);

}  // namespace torc::packed_list
