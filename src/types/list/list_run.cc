#include "types/list/list_run.h"

#include <string>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "types/list/packed_list.h"

namespace torc::list_run {
namespace {

/// The number of varints that end in these eight bytes.
size_t ends_in_word(const char* at) {
    constexpr uint64_t kOnes = 0x0101010101010101;
    return (~load_le<uint64_t>(at) >> 7 & kOnes) * kOnes >> 56;
}

/// Passes `skipped` of the `count` varints in [at, end), from whichever side is nearer.
const char* skip_numbers(const char* at, const char* end, size_t count, size_t skipped) {
    constexpr size_t kWord = sizeof(uint64_t);
    if (skipped <= count / 2) {
        for (; skipped > kWord; at += kWord) skipped -= ends_in_word(at);
        for (; skipped > 0; ++at) skipped -= static_cast<size_t>(static_cast<unsigned char>(*at) < 0x80);
        return at;
    }
    size_t left = count - skipped;  // varints that end before `end` and are still to be passed
    for (; left > kWord; end -= kWord) left -= ends_in_word(end - kWord);
    while (static_cast<unsigned char>(end[-1]) >= 0x80) --end;
    for (; left > 0; --left) end = number_before(end);
    return end;
}

}  // namespace

std::optional<uint64_t> as_number(std::string_view element) {
    constexpr size_t kMaxDigits = 18;
    if (element.empty() || element.size() > kMaxDigits || (element[0] == '0' && element.size() > 1))
        return std::nullopt;
    uint64_t number = 0;
    for (const char digit : element) {
        if (digit < '0' || digit > '9') return std::nullopt;
        number = number * 10 + static_cast<uint64_t>(digit - '0');
    }
    return number;
}

size_t offset_of(std::string_view run, size_t count, size_t index) {
    if (!has_numbers(run)) return packed_list::offset_of(run, count, index);
    const char* const at =
        skip_numbers(run.data() + kNumbersMark.size(), run.data() + run.size(), count, index);
    return static_cast<size_t>(at - run.data());
}

size_t offset_after(std::string_view run, size_t offset) {
    const char* at = run.data() + offset;
    if (!has_numbers(run)) return offset + packed_list::entry_bytes_at(at);
    read_varint(at);
    return static_cast<size_t>(at - run.data());
}

void Editor::put(size_t index, bool replaces, std::string_view element) {
    const auto number = has_numbers(run()) ? as_number(element) : std::nullopt;
    if (!number && has_numbers(run())) unpack_numbers();
    const size_t offset = offset_of(run(), count_, index);
    const size_t removed = replaces ? offset_after(run(), offset) - offset : 0;
    if (number) {
        write_varint(bytes_.splice(start_ + offset, removed, varint_size(*number)), *number);
        return;
    }
    const packed_list::Entry entry(element);
    entry.write(bytes_.splice(start_ + offset, removed, entry.bytes()));
}

void Editor::erase(size_t index, size_t count) {
    const size_t begin = offset_of(run(), count_, index);
    const size_t end = count == 1 ? offset_after(run(), begin) : offset_of(run(), count_, index + count);
    bytes_.splice(start_ + begin, end - begin, 0);
}

void Editor::pack_numbers() {
    if (has_numbers(run())) return;
    std::string numbers(kNumbersMark);
    const char* at = run().data();
    for (size_t i = 0; i < count_; ++i) {
        const packed_list::Found found = packed_list::element_at(at);
        const auto number = as_number(found.element());
        if (!number) return;
        append_varint(numbers, *number);
        at += found.entry_bytes();
    }
    assign(numbers);
}

void Editor::unpack_numbers() {
    std::string packed;
    const char* at = run().data() + kNumbersMark.size();
    for (size_t i = 0; i < count_; ++i) packed_list::append(packed, std::to_string(read_varint(at)));
    assign(packed);
}

void Editor::assign(std::string_view run) {
    run.copy(bytes_.splice(start_, bytes_.size() - start_, run.size()), run.size());
}

}  // namespace torc::list_run
