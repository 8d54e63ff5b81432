#include "types/random_places.h"

#include <algorithm>
#include <unordered_set>

#include "base/check.h"

namespace torc {
namespace {

/// Floyd's sampling (Bentley and Floyd, "A sample of brilliance", 1987): one draw for each place.
/// insert(place) returns false if it has that place already.
template <class Insert>
void draw_distinct(Rng& rng, uint64_t size, uint64_t count, const Insert& insert) {
    for (uint64_t last = size - count; last < size; ++last)
        if (!insert(rng.below(last + 1))) insert(last);
}

}  // namespace

std::vector<uint64_t> random_places(Rng& rng, uint64_t size, uint64_t count) {
    std::vector<uint64_t> places(count);
    for (uint64_t& place : places) place = rng.below(size);
    return places;
}

std::vector<uint64_t> distinct_places(Rng& rng, uint64_t size, uint64_t count) {
    TORC_CHECK(count <= size);
    if (count == 1) return {rng.below(size)};
    // With fewer draws, walking a bitmap takes longer than a sort.
    constexpr uint64_t kPlacesPerBitmapDraw = 64;
    std::vector<uint64_t> places;
    places.reserve(count);
    if (count < size / kPlacesPerBitmapDraw) {
        std::unordered_set<uint64_t> drawn(count);
        draw_distinct(rng, size, count, [&](uint64_t place) { return drawn.insert(place).second; });
        places.assign(drawn.begin(), drawn.end());
        std::sort(places.begin(), places.end());
        return places;
    }
    const bool draws_the_others = count > size / 2;
    std::vector<bool> drawn(size);
    draw_distinct(rng, size, draws_the_others ? size - count : count, [&](uint64_t place) {
        const bool is_new = !drawn[place];
        drawn[place] = true;
        return is_new;
    });
    for (uint64_t place = 0; place < size; ++place)
        if (drawn[place] != draws_the_others) places.push_back(place);
    return places;
}

}  // namespace torc
