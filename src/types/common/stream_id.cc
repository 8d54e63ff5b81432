#include "types/common/stream_id.h"

#include <charconv>

namespace torc {

std::optional<StreamId> StreamId::next() const {
    if (sequence != std::numeric_limits<uint64_t>::max()) return StreamId{ms, sequence + 1};
    if (ms == std::numeric_limits<uint64_t>::max()) return std::nullopt;
    return StreamId{ms + 1, 0};
}

std::optional<StreamId> StreamId::next_of(uint64_t min_sequence) const {
    constexpr uint64_t kRound = uint64_t{1} << 48, kMaker = kRound - (uint64_t{1} << 32);
    const bool is_own = (sequence & kMaker) == min_sequence;
    if (min_sequence == 0 || is_own || sequence >= std::numeric_limits<uint64_t>::max() - kRound)
        return next();
    if (sequence < min_sequence) return StreamId{ms, min_sequence};
    // Other nodes that continue from this id start the same round, each with its own number.
    return StreamId{ms, (sequence / kRound + 1) * kRound + min_sequence};
}

std::optional<StreamId> StreamId::previous() const {
    if (sequence != 0) return StreamId{ms, sequence - 1};
    if (ms == 0) return std::nullopt;
    return StreamId{ms - 1, std::numeric_limits<uint64_t>::max()};
}

std::string_view StreamId::write_text(Text& buffer) const {
    constexpr size_t kMaxDigits = 20;
    char* end = std::to_chars(buffer.data(), buffer.data() + kMaxDigits, ms).ptr;
    *end++ = '-';
    return {buffer.data(), std::to_chars(end, end + kMaxDigits, sequence).ptr};
}

std::string StreamId::text() const {
    Text buffer;
    return std::string(write_text(buffer));
}

}  // namespace torc
