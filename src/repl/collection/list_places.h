// Places of a list's elements: numbers by which all replicas have them in one order. A command leaves a new
// list; which of its elements are those from before is found by comparing, since commands change one place or
// one end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/random/rng.h"
#include "repl/collection/collection.h"

namespace torc {

/// Places for a run of new elements. Each is drawn by its write from half of the room that it has, so that
/// racing writers seldom take the same one: nothing could go between them.
class PlaceRoom {
  public:
    /// Between these places; none: that's an end of the list.
    PlaceRoom(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count);

    bool is_enough() const { return step_ >= 2; }
    /// For ten more insertions at any point, too.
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

}  // namespace torc
