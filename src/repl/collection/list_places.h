// Places are the numbers that give a list's elements the same order on all replicas. The elements that a
// command has kept are found by comparing the old and new list, since commands change one place or one end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/random/rng.h"
#include "repl/collection/collection.h"

namespace torc {

/// Chooses places for a run of new elements. Each is drawn at random from half of its room, so concurrent
/// writers seldom take the same place, which would leave no room between their elements.
class PlaceRoom {
  public:
    /// The run lies between these places. An absent one stands for an end of the list.
    PlaceRoom(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count);
    /// The run lies beyond `outermost`, and beyond all elements that were pushed before `dot` was written,
    /// known or not. That holds until the year 2091, for lists that average under 32 pushes a millisecond.
    static PlaceRoom of_blind_push(bool in_front, std::optional<int64_t> outermost, size_t count,
                                   const Dot& dot);

    bool is_enough() const { return step_ >= 2; }
    /// True if there is also room for ten more insertions at any point.
    bool is_ample() const { return step_ >= 1 << 12; }
    int64_t next(Rng& draw);

  private:
    int64_t from_ = 0, step_ = 0;
};
inline Rng places_drawn_by(const Dot& dot) {
    return Rng(dot.actor + dot.stamp * 0x9e3779b97f4a7c15ULL);
}

/// `before`: in their order. Elements that stay keep dot and place, new ones get `dot`. When there is no room
/// between two places, all elements get new ones, and with them the dot.
std::vector<Atom> place_elements(std::span<const Atom> before, std::span<const Element> now, const Dot& dot);
/// Returns the list's atoms after a push without a majority. `now` must be `before` plus at least one element
/// at the front or the back. The old elements keep their places, and of_blind_push() places the new ones.
std::vector<Atom> place_blind_push(std::span<const Atom> before, std::span<const Element> now, const Dot& dot,
                                   bool in_front);

}  // namespace torc
