// Hands out many elements in the order of scan_place(), so that a caller visits each page of a HashedPages
// once. The order is exact only in the highest bits, which is enough to tell the pages apart.
//
// Thread rule: one thread. The elements must outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <string_view>
#include <vector>

#include "types/common/element_hash.h"

namespace torc {

struct PlacedElement {
    uint64_t place = 0;
    size_t index = 0;  // among the elements
};

template <class Element, class NameOf>
class PlaceOrder {
  public:
    /// A counting sort by the highest `bits` of the places, which takes 2^bits words.
    PlaceOrder(std::span<const Element> elements, unsigned bits, NameOf name_of)
        : elements_(elements), name_of_(name_of), sorted_(elements.size()) {
        const auto range_of = [bits](uint64_t place) { return place >> (kScanPlaceBits - bits); };
        std::vector<uint64_t> places;
        places.reserve(elements.size());
        for (const Element& element : elements) places.push_back(scan_place(name_of(element)));
        std::vector<size_t> next((size_t{1} << bits) + 1);
        for (const uint64_t place : places) ++next[range_of(place) + 1];
        std::partial_sum(next.begin(), next.end(), next.begin());
        for (size_t i = 0; i < places.size(); ++i) sorted_[next[range_of(places[i])]++] = {places[i], i};
    }

    /// Returns the elements below `end` that no earlier call has returned; those of one place in their given
    /// order. `end` has only the sorted bits.
    std::span<const PlacedElement> take_below(uint64_t end) {
        constexpr size_t kNamesAhead = 16, kElementsAhead = 32;
        const size_t first = taken_;
        for (; taken_ < sorted_.size() && sorted_[taken_].place < end; ++taken_) {
            if (taken_ + kElementsAhead >= sorted_.size()) continue;
            __builtin_prefetch(&elements_[sorted_[taken_ + kElementsAhead].index]);
            __builtin_prefetch(name_of_(elements_[sorted_[taken_ + kNamesAhead].index]).data());
        }
        return std::span(sorted_).subspan(first, taken_ - first);
    }

  private:
    std::span<const Element> elements_;
    NameOf name_of_;
    std::vector<PlacedElement> sorted_;
    size_t taken_ = 0;
};

}  // namespace torc
