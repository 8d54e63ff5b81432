#include "repl/collection/list_places.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "base/mutant.h"

namespace torc {
namespace {

/// The distance between pushed neighbours. It allows about twenty insertions at one point.
constexpr int64_t kGap = 1 << 26;
/// Pushes that are placed by time go beyond kFar, by kFarPerMs for each millisecond since 1970. Pushes lie
/// closer together out there, so that they don't outrun the clock.
constexpr int64_t kFar = int64_t{1} << 58, kFarPerMs = 1 << 19, kFarGap = 1 << 14;
constexpr int64_t kFarthest = int64_t{1} << 61;
/// The search for a moved element passes at most this many others.
constexpr size_t kMaxPassed = 64;

/// Returns for each element of `now` its atom in `before`, or null if it is new.
std::vector<const Atom*> find_kept(std::span<const Atom> before, std::span<const Element> now,
                                   bool in_front) {
    std::vector<const Atom*> kept(now.size());
    const auto same = [&](size_t old, size_t element) {
        return before[old].element.value == now[element].value;
    };
    size_t first = 0, old_end = before.size(), end = now.size();
    const auto match_back = [&] {
        while (end > first && old_end > first && same(old_end - 1, end - 1)) kept[--end] = &before[--old_end];
    };
    if (in_front) match_back();
    for (; first < end && first < old_end && same(first, first); ++first) kept[first] = &before[first];
    match_back();
    for (size_t old = first, element = first; old < old_end && element < end;) {
        if (same(old, element)) {
            kept[element++] = &before[old++];
            continue;
        }
        const size_t max_gone = std::min(kMaxPassed, old_end - old),
                     max_new = std::min(kMaxPassed, end - element);
        size_t gone = 1, added = 1;
        while (gone < max_gone && !same(old + gone, element)) ++gone;
        while (added < max_new && !same(old, element + added)) ++added;
        if (gone < max_gone && gone <= added) {
            old += gone;
        } else if (added < max_new) {
            element += added;
        } else {
            ++old;
            ++element;
        }
    }
    return kept;
}

/// New places for the elements [first, end) between two that stay. False when there's no room.
bool place_between(std::span<Atom> atoms, size_t first, size_t end, Pushes pushes, Rng& draw) {
    const auto before = first == 0 ? std::nullopt : std::optional(atoms[first - 1].place);
    const auto behind = end == atoms.size() ? std::nullopt : std::optional(atoms[end].place);
    PlaceRoom room = PlaceRoom::of_write(before, behind, end - first, pushes, atoms[first].dot);
    if (!room.is_enough()) return false;
    for (size_t i = first; i < end; ++i) atoms[i].place = room.next(draw);
    return true;
}

}  // namespace

PlaceRoom::PlaceRoom(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count) {
    const auto is_near = [](std::optional<int64_t> place) {
        return !place || (*place >= -kFarthest && *place <= kFarthest);
    };
    if (!is_near(before) || !is_near(behind)) return;
    const auto gaps = static_cast<int64_t>(count + 1);
    const int64_t gap = std::abs(before.value_or(behind.value_or(0))) < kFar ? kGap : kFarGap;
    from_ = before.value_or(behind ? *behind - gap * gaps : 0);
    step_ = before && behind ? (*behind - from_) / gaps : gap;
}

PlaceRoom PlaceRoom::of_write(std::optional<int64_t> before, std::optional<int64_t> behind, size_t count,
                              Pushes pushes, const Dot& dot) {
    if (!pushes.by_time || (before && behind)) return {before, behind, count};
    constexpr int64_t kLastMs =
        (kFarthest - kFar) / kFarPerMs - (int64_t{1} << 30);  // leaves room to push on
    const int64_t ms = mutant("push-ignores-time") ? 0 : std::min(stamp_ms(dot.stamp), kLastMs);
    const int64_t far = kFar + ms * kFarPerMs;
    if (behind || (!before && pushes.in_front))
        return {std::nullopt, std::min(behind.value_or(0), -far), count};
    return {std::max(before.value_or(0), far), std::nullopt, count};
}

int64_t PlaceRoom::next(Rng& draw) {
    const int64_t place =
        from_ + step_ / 2 + static_cast<int64_t>(draw.below(static_cast<uint64_t>(step_ / 2)));
    from_ += step_;
    return place;
}

std::vector<Atom> place_elements(std::span<const Atom> before, std::span<const Element> now, const Dot& dot,
                                 Pushes pushes) {
    const std::vector<const Atom*> kept = find_kept(before, now, pushes.in_front);
    std::vector<Atom> atoms;
    atoms.reserve(now.size());
    for (size_t i = 0; i < now.size(); ++i)
        atoms.push_back(kept[i] != nullptr ? Atom{now[i], kept[i]->dot, kept[i]->place}
                                           : Atom{now[i], dot, 0});
    Rng draw = places_drawn_by(dot);
    for (size_t first = 0; first < atoms.size(); ++first) {
        if (kept[first] != nullptr) continue;
        size_t end = first + 1;
        while (end < atoms.size() && kept[end] == nullptr) ++end;
        if (!place_between(atoms, first, end, pushes, draw)) {
            for (size_t i = 0; i < atoms.size(); ++i)
                atoms[i] = {now[i], dot, static_cast<int64_t>(i) * kGap};
            break;
        }
        first = end - 1;
    }
    return atoms;
}

}  // namespace torc
