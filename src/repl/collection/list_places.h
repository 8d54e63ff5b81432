// Places are the numbers that give a list's elements the same order on all replicas. The elements that a
// command has kept are found by comparing the old and new list, since commands change one place or one end.
//
// Where two places have little room between them, a new element takes the place of its left neighbour and
// gets a *name*, which orders the elements of one place. A name is a fraction: big-endian digits of 8 bytes,
// of which the last isn't 0. So an insertion writes no other element, and undoes no concurrent removal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/random/rng.h"
#include "repl/collection/collection.h"
#include "repl/collection/element_total.h"

namespace torc {

/// This allows some 300 insertions that each go between the two before, and millions of others.
inline constexpr size_t kMaxPlaceNameBytes = 256;

struct Pushes {
    /// A new element at an end lies beyond all that were pushed there earlier, known or not. That holds until
    /// the year 2091, for lists that average under 32 pushes a millisecond.
    bool by_time = false;
    /// Decides where the lists don't show the end: the old one is empty, or begins with the pushed element.
    bool in_front = false;
};

/// Chooses places for a run of new elements. Each is drawn at random from half of its room, so concurrent
/// writers seldom take the same place, which would leave no room between their elements.
class PlaceRoom {
  public:
    /// The run lies between these places. An absent one stands for an end of the list.
    PlaceRoom(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count);
    /// As the constructor. With `pushes.by_time`, a run at an end of the list begins at the time of `dot`.
    static PlaceRoom of_write(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count,
                              Pushes pushes, const Dot& dot);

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

/// Places new elements, which have one dot, between two neighbours. A null one stands for an end of the list.
/// `names` keeps the bytes of their names, and is null if they may get none. Returns false if there is no
/// room.
bool place_run(std::span<Atom> run, const Atom* left, const Atom* right, Pushes pushes, Texts* names,
               Rng& draw);

/// `before`: in their order. Elements that stay keep dot, place and name, and new ones get `dot`. If
/// place_run() finds no room, all elements get new places, and with them the dot.
std::vector<Atom> place_elements(std::span<const Atom> before, std::span<const Element> now, const Dot& dot,
                                 Pushes pushes = {}, Texts* names = nullptr);

}  // namespace torc
