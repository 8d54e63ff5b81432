#include "types/list/packed_list.h"

#include <charconv>
#include <cstdint>
#include <cstring>

#include "base/bytes/coding.h"

namespace torc::packed_list {
namespace {

constexpr size_t kFewestDigits = 4, kMaxDigits = 18;

/// Returns the number if the element is its canonical text and long enough to save space, else 0.
uint64_t number_of(std::string_view element) {
    if (element.size() < kFewestDigits || element.size() > kMaxDigits || element[0] == '0') return 0;
    uint64_t number = 0;
    for (const char digit : element) {
        const auto value = static_cast<unsigned>(digit - '0');
        if (value > 9) return 0;
        number = number * 10 + value;
    }
    return number;
}

/// Returns the number's index in kNumberBytes.
unsigned width_of(uint64_t number) {
    unsigned width = 0;
    while (number >> (kNumberBytes[width] * 8 - 4) != 0) ++width;
    return width;
}

void write_number(char* to, uint64_t number) {
    const unsigned width = width_of(number);
    const size_t bytes = kNumberBytes[width];
    char packed[sizeof(uint64_t)];
    store_le(packed,
             (number & 63) | uint64_t{width} << 6 | (number >> 6) << 8 | uint64_t{width} << (bytes * 8 - 2));
    *to = static_cast<char>(kNumber);
    std::memcpy(to + 1, packed, bytes);
    to[1 + bytes] = static_cast<char>(kNumber);
}

uint64_t read_number(const char* from, size_t bytes) {
    char packed[sizeof(uint64_t)] = {};
    std::memcpy(packed, from, bytes);
    const uint64_t word = load_le<uint64_t>(packed) & (UINT64_MAX >> (66 - bytes * 8));
    return (word & 63) | (word >> 8) << 6;
}

}  // namespace

Entry::Entry(std::string_view element) : element_(element), number_(number_of(element)) {
    if (number_ != 0)
        bytes_ = size_t{kNumberBytes[width_of(number_)]} + 2;
    else
        bytes_ = element.size() + (element.size() < kLong ? 2 : 2 * kLongHead);
}

void Found::read_digits(const char* entry) {
    set_digits(read_number(entry + 1, entry_bytes_ - 2));
}

void Found::set_digits(uint64_t number) {
    const char* const end = std::to_chars(digits_.data(), digits_.data() + digits_.size(), number).ptr;
    size_ = static_cast<size_t>(end - digits_.data());
}

size_t offset_of(std::string_view entries, size_t count, size_t index) {
    if (index <= count / 2) {
        const char* at = entries.data();
        for (; index > 0; --index) at += entry_bytes_at(at);
        return static_cast<size_t>(at - entries.data());
    }
    const char* end = entries.data() + entries.size();
    for (; index < count; ++index) end -= entry_bytes_before(end);
    return static_cast<size_t>(end - entries.data());
}

void Entry::write(char* to) const {
    if (number_ != 0) return write_number(to, number_);
    const size_t length = element_.size();
    if (length < kLong) {
        *to = static_cast<char>(length);
        if (length != 0) std::memcpy(to + 1, element_.data(), length);
        to[1 + length] = static_cast<char>(length);
        return;
    }
    *to = static_cast<char>(kLong);
    store_le(to + 1, static_cast<uint32_t>(length));
    std::memcpy(to + kLongHead, element_.data(), length);
    store_le(to + kLongHead + length, static_cast<uint32_t>(length));
    to[kLongHead + length + 4] = static_cast<char>(kLong);
}

void append(std::string& to, std::string_view element) {
    const Entry entry(element);
    const size_t offset = to.size();
    to.resize(offset + entry.bytes());
    entry.write(to.data() + offset);
}

}  // namespace torc::packed_list
