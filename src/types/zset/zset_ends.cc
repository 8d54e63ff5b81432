#include "types/zset/zset_ends.h"

#include <cstddef>
#include <cstdint>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kZsetHead = 5;
constexpr unsigned kZsetPaged = 1, kHasWideEnds = 1 << 4;

template <class Number>
void turn(std::span<char> table, bool into_lengths) {
    Number previous = 0;  // end
    for (size_t at = 0; at < table.size(); at += sizeof(Number)) {
        const auto given = load_le<Number>(table.data() + at);
        const auto turned = static_cast<Number>(into_lengths ? given - previous : given + previous);
        store_le<Number>(table.data() + at, turned);
        previous = into_lengths ? given : turned;
    }
}

void turn(std::span<char> record, bool into_lengths) {
    if (record.size() < kZsetHead || (static_cast<unsigned char>(record[0]) & kZsetPaged) != 0) return;
    const bool wide = (static_cast<unsigned char>(record[0]) & kHasWideEnds) != 0;
    const uint64_t count = load_le<uint32_t>(record.data() + 1), bytes = count * (wide ? 4 : 2);
    if (count + bytes > record.size() - kZsetHead) return;
    const std::span<char> table = record.subspan(kZsetHead + count, bytes);
    wide ? turn<uint32_t>(table, into_lengths) : turn<uint16_t>(table, into_lengths);
}

}  // namespace

void turn_ends_into_lengths(std::span<char> record) {
    turn(record, true);
}

void turn_lengths_into_ends(std::span<char> record) {
    turn(record, false);
}

}  // namespace torc
