#include "types/random_places.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace torc {
namespace {

/// Pearson's chi-squared of counts that should all be equal.
double unevenness(const std::vector<uint64_t>& counts) {
    double total = 0;
    for (const uint64_t count : counts) total += static_cast<double>(count);
    const double expected = total / static_cast<double>(counts.size());
    double sum = 0;
    for (const uint64_t count : counts) {
        const double off = static_cast<double>(count) - expected;
        sum += off * off / expected;
    }
    return sum;
}

// With 99 degrees of freedom one fair run in a million is above this; the seeds are fixed.
constexpr double kMaxUneven = 180;

TEST(RandomPlacesTest, EachPlaceIsAsLikely) {
    Rng rng(1);
    std::vector<uint64_t> counts(100);
    for (const uint64_t place : random_places(rng, 100, 100'000)) ++counts.at(place);
    EXPECT_LT(unevenness(counts), kMaxUneven);
}

TEST(RandomPlacesTest, DifferentPlacesAreAsLikelyHoweverMany) {
    for (const uint64_t wanted : {1, 2, 10, 50, 51, 90, 99}) {
        Rng rng(wanted);
        std::vector<uint64_t> counts(100);
        for (int round = 0; round < 5000; ++round) {
            const auto places = distinct_places(rng, 100, wanted);
            ASSERT_EQ(places.size(), wanted);
            ASSERT_TRUE(std::is_sorted(places.begin(), places.end()));
            ASSERT_EQ(std::adjacent_find(places.begin(), places.end()), places.end());
            for (const uint64_t place : places) ++counts.at(place);
        }
        EXPECT_LT(unevenness(counts), kMaxUneven) << wanted;
    }
}

TEST(RandomPlacesTest, FewOfManyAreDifferentAndAsLikely) {
    Rng rng(1);
    std::vector<uint64_t> counts(100);
    for (int round = 0; round < 500; ++round) {
        const auto places = distinct_places(rng, 10'000, 100);
        ASSERT_EQ(places.size(), 100U);
        ASSERT_EQ(std::ranges::adjacent_find(places, std::greater_equal()), places.end());
        for (const uint64_t place : places) ++counts.at(place / 100);
    }
    EXPECT_LT(unevenness(counts), kMaxUneven);
}

TEST(RandomPlacesTest, AllOfThem) {
    Rng rng(1);
    EXPECT_EQ(distinct_places(rng, 4, 4), (std::vector<uint64_t>{0, 1, 2, 3}));
    EXPECT_TRUE(distinct_places(rng, 4, 0).empty());
}

}  // namespace
}  // namespace torc
