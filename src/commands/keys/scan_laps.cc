#include "commands/keys/scan_laps.h"

#include <algorithm>

#include "cluster/wire/scan_cursor.h"

namespace torc {
namespace {

constexpr uint64_t kLapGenerations = 128, kNextLaps = 4;

}  // namespace

ScanLaps::ScanLaps(const Colocation& colocation, uint64_t cursor) : colocation_(colocation) {
    const uint64_t bits = cursor / ScanCursor::kPlaces;
    next_ = static_cast<NextLap>(bits / kLapGenerations % kNextLaps);
    lists_only_colocated_ = bits / kLapGenerations / kNextLaps != 0;

    // A scan that begins during a move treats that as the move's beginning.
    const uint64_t unseen =
        cursor == 0 ? uint64_t{colocation.moves_keys()} : (colocation.generation - bits) % kLapGenerations;
    if (colocation.released_in != 0 && colocation.generation - colocation.released_in < unseen)
        next_ = NextLap::all;
    else if (unseen != 0 && !lists_only_colocated_)
        next_ = std::max(next_, NextLap::colocated);
}

uint64_t ScanLaps::cursor_at(uint64_t place) const {
    if (place == 0 && next_ < NextLap::colocated) return 0;
    const bool only_colocated = place == 0 ? next_ == NextLap::colocated : lists_only_colocated_;
    const uint64_t laps =
        (only_colocated ? kNextLaps : 0) + static_cast<uint64_t>(place == 0 ? NextLap::none_again : next_);
    return (laps * kLapGenerations + colocation_.generation % kLapGenerations) * ScanCursor::kPlaces + place;
}

}  // namespace torc
