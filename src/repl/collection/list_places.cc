#include "repl/collection/list_places.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstdlib>

#include "base/bytes/coding.h"
#include "base/mutant.h"

namespace torc {
namespace {

/// The distance between pushed neighbours. About ten insertions at one point need no names.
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

std::optional<uint64_t> digit_at(std::string_view name, size_t offset) {
    if (offset + sizeof(uint64_t) > name.size()) return std::nullopt;
    return std::byteswap(load_le<uint64_t>(&name[offset]));
}

/// Returns a name above `low`, and with `has_high` below `high`, if there is one within kMaxPlaceNameBytes.
std::optional<std::string> name_between(std::string_view low, std::string_view high, bool has_high,
                                        Rng& draw) {
    // With only one bound, a name stays close to it. Insertions at one point then need few digits.
    constexpr uint64_t kStep = uint64_t{1} << 36, kLeastRoom = 1 << 20;
    for (std::string name; name.size() < kMaxPlaceNameBytes;) {
        const auto above = digit_at(low, name.size());
        const auto below = has_high ? digit_at(high, name.size()) : std::nullopt;
        if (has_high && !below) break;  // concurrent writers have drawn the same place
        uint64_t from = above.value_or(below ? 0 : uint64_t{1} << 63);
        const uint64_t room = below.value_or(UINT64_MAX) - from;
        if (room >= kLeastRoom) {
            const uint64_t used = above && below ? room : std::min(room, kStep);
            if (!above && below) from = *below - used;
            append_le(name, std::byteswap(from + used / 4 + draw.below(used / 2)));
            return name;
        }
        append_le(name, std::byteswap(from));
        has_high = has_high && room == 0;
    }
    return std::nullopt;
}

bool name_run(std::span<Atom> run, const Atom& left, const Atom& right, Texts& names, Rng& draw) {
    std::string_view low = left.element.name;
    for (Atom& atom : run) {
        auto name = name_between(low, right.element.name, right.place == left.place, draw);
        if (!name) return false;
        atom.place = left.place;
        atom.element.name = low = names.emplace_front(*std::move(name));
    }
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

bool place_run(std::span<Atom> run, const Atom* left, const Atom* right, Pushes pushes, Texts* names,
               Rng& draw) {
    const auto place_of = [](const Atom* atom) {
        return atom == nullptr ? std::nullopt : std::optional(atom->place);
    };
    PlaceRoom room =
        PlaceRoom::of_write(place_of(left), place_of(right), run.size(), pushes, run.front().dot);
    if (!room.is_ample() && left != nullptr && right != nullptr && names != nullptr &&
        !mutant("list-renumbered"))
        return name_run(run, *left, *right, *names, draw);
    if (!room.is_enough()) return false;
    for (Atom& atom : run) atom.place = room.next(draw);
    return true;
}

std::vector<Atom> place_elements(std::span<const Atom> before, std::span<const Element> now, const Dot& dot,
                                 Pushes pushes, Texts* names) {
    const std::vector<const Atom*> kept = find_kept(before, now, pushes.in_front);
    std::vector<Atom> atoms;
    atoms.reserve(now.size());
    for (size_t i = 0; i < now.size(); ++i)
        atoms.push_back(kept[i] != nullptr ? *kept[i] : Atom{now[i], dot, 0});
    Rng draw = places_drawn_by(dot);
    for (size_t first = 0; first < atoms.size(); ++first) {
        if (kept[first] != nullptr) continue;
        size_t end = first + 1;
        while (end < atoms.size() && kept[end] == nullptr) ++end;
        const Atom* const left = first == 0 ? nullptr : &atoms[first - 1];
        const Atom* const right = end == atoms.size() ? nullptr : &atoms[end];
        if (!place_run({&atoms[first], end - first}, left, right, pushes, names, draw)) {
            for (size_t i = 0; i < atoms.size(); ++i)
                atoms[i] = {now[i], dot, static_cast<int64_t>(i) * kGap};
            break;
        }
        first = end - 1;
    }
    return atoms;
}

}  // namespace torc
