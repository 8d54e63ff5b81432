#include "types/list/listpack.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

#include "base/bytes/coding.h"
#include "resp/number.h"

namespace torc {
namespace {

constexpr unsigned char kEnd = 0xff;
constexpr size_t kMaxCounted = 0xffff;

size_t backward_length_bytes(size_t length, BackLengths width = BackLengths::usual) {
    if (length <= 127) return 1;
    const size_t counted = width == BackLengths::usual ? length + 1 : length;
    return std::min<size_t>((std::bit_width(counted) + 6) / 7, 5);
}

void append_backward_length(std::string& to, size_t length, BackLengths width) {
    for (size_t left = backward_length_bytes(length, width), first = left; left-- > 0;) {
        const auto bits = static_cast<unsigned char>(length >> (7 * left) & 127);
        to.push_back(static_cast<char>(left + 1 == first ? bits : bits | 128));
    }
}

size_t number_bytes(int64_t value) {
    if (value >= 0 && value <= 127) return 1;
    if (value >= -4096 && value <= 4095) return 2;
    if (value >= -32768 && value <= 32767) return 3;
    if (value >= -8388608 && value <= 8388607) return 4;
    return value >= std::numeric_limits<int32_t>::min() && value <= std::numeric_limits<int32_t>::max() ? 5
                                                                                                        : 9;
}

void append_little(std::string& to, int64_t value, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) to.push_back(static_cast<char>(value >> (8 * i)));
}

void append_number(std::string& to, int64_t value) {
    const size_t size = number_bytes(value);
    if (size == 1) {
        to.push_back(static_cast<char>(value));
    } else if (size == 2) {
        const auto bits = static_cast<uint64_t>(value) & 0x1fff;
        to.push_back(static_cast<char>(0xc0 | bits >> 8));
        to.push_back(static_cast<char>(bits));
    } else {
        const unsigned char first = size == 9 ? 0xf4 : static_cast<unsigned char>(0xf1 + size - 3);
        to.push_back(static_cast<char>(first));
        append_little(to, value, size - 1);
    }
}

size_t string_head_bytes(size_t length) {
    if (length < 64) return 1;
    return length < 4096 ? 2 : 5;
}

void append_text_entry(std::string& to, std::string_view element) {
    const size_t length = element.size();
    if (length < 64) {
        to.push_back(static_cast<char>(0x80 | length));
    } else if (length < 4096) {
        to.push_back(static_cast<char>(0xe0 | length >> 8));
        to.push_back(static_cast<char>(length));
    } else {
        to.push_back(static_cast<char>(0xf0));
        append_le(to, static_cast<uint32_t>(length));
    }
    to += element;
}

int64_t little(std::string_view bytes) {
    uint64_t value = 0;
    for (size_t i = 0; i < bytes.size(); ++i)
        value |= static_cast<uint64_t>(static_cast<unsigned char>(bytes[i])) << (8 * i);
    const unsigned unused = static_cast<unsigned>(64 - 8 * bytes.size());
    return static_cast<int64_t>(value << unused) >> unused;
}

}  // namespace

bool has_two_back_lengths(std::string_view element) {
    const size_t size = string_head_bytes(element.size()) + element.size();
    return backward_length_bytes(size) != backward_length_bytes(size, BackLengths::shorter);
}

size_t listpack_entry_bytes(std::string_view element) {
    const auto number = parse_integer(element);
    const size_t size = number ? number_bytes(*number) : string_head_bytes(element.size()) + element.size();
    return size + backward_length_bytes(size);
}

size_t listpack_entry_bytes(int64_t number) {
    return number_bytes(number) + 1;
}

void ListpackWriter::add(std::string_view element) {
    const size_t before = bytes_.size();
    if (const auto number = parse_integer(element))
        append_number(bytes_, *number);
    else
        append_text_entry(bytes_, element);
    append_backward_length(bytes_, bytes_.size() - before, width_);
    ++count_;
}

std::string ListpackWriter::finish() {
    bytes_.push_back(static_cast<char>(kEnd));
    store_le(bytes_.data(), static_cast<uint32_t>(bytes_.size()));
    store_le(bytes_.data() + 4, static_cast<uint16_t>(count_ < kMaxCounted ? count_ : kMaxCounted));
    return std::move(bytes_);
}

ListpackReader::ListpackReader(std::string_view bytes) {
    if (bytes.size() < kListpackFrame || load_le<uint32_t>(bytes.data()) != bytes.size() ||
        static_cast<unsigned char>(bytes.back()) != kEnd) {
        failed_ = true;
        return;
    }
    left_ = bytes.substr(6, bytes.size() - kListpackFrame);
}

std::optional<std::string_view> ListpackReader::fail() {
    failed_ = true;
    left_ = {};
    return std::nullopt;
}

std::string_view ListpackReader::take(size_t count) {
    if (count > left_.size()) {
        failed_ = true;
        return {};
    }
    const std::string_view piece = left_.substr(0, count);
    left_.remove_prefix(count);
    return piece;
}

bool ListpackReader::take_back_length(size_t length) {
    // Only the usual width can begin with a zero, and where it doesn't, both are the same.
    std::string expected;
    append_backward_length(expected, length,
                           left_.starts_with('\0') ? BackLengths::usual : BackLengths::shorter);
    return take(expected.size()) == expected;
}

std::optional<std::string_view> ListpackReader::next() {
    if (left_.empty()) return std::nullopt;
    const size_t before = left_.size();
    const auto first = static_cast<unsigned char>(take(1)[0]);
    std::string_view element;
    std::optional<int64_t> number;
    if (first < 0x80) {
        number = first;
    } else if (first < 0xc0) {
        element = take(first & 0x3f);
    } else if (first < 0xf0) {
        const std::string_view more = take(1);
        if (failed_) return fail();
        const auto low = static_cast<unsigned char>(more[0]);
        if (first < 0xe0)
            number = static_cast<int64_t>(static_cast<uint64_t>((first & 0x1f) << 8 | low) << 51) >> 51;
        else
            element = take(static_cast<size_t>((first & 0x0f) << 8 | low));
    } else if (first == 0xf0) {
        const std::string_view length = take(4);
        if (failed_) return fail();
        element = take(load_le<uint32_t>(length.data()));
    } else if (first <= 0xf4) {
        const std::string_view bytes = take(first == 0xf4 ? 8 : static_cast<size_t>(first - 0xf1 + 2));
        if (!failed_) number = little(bytes);
    } else {
        return fail();
    }
    if (failed_ || !take_back_length(before - left_.size())) return fail();
    if (!number) return element;
    return std::string_view(number_, format_integer(number_, *number));
}

}  // namespace torc
