#include "search/index/number_index.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <numeric>

#include "base/random/rng.h"

namespace torc {
namespace {

TEST(NumberIndex, RangesEqualAScanWhileBucketsSplitAndMerge) {
    constexpr DocumentNumber kDocuments = 3000;
    Rng rng(1);
    // Half of the values are equal, so those alone fill several buckets.
    const auto random_value = [&]() -> double {
        if (rng.below(50) == 0) return rng.below(2) == 0 ? INFINITY : -INFINITY;
        return rng.below(2) == 0 ? 7 : static_cast<double>(rng.below(400)) - 200;
    };
    std::vector<DocumentNumber> numbers(kDocuments);
    std::ranges::iota(numbers, 0);
    const DocumentSet all(numbers),
        few = all.filtered([](DocumentNumber number) { return number % 100 == 0; });
    NumberIndex index(true);
    std::vector<std::vector<double>> values(kDocuments);
    for (const uint64_t percent_with_values : {90, 100, 10, 60, 0}) {
        for (DocumentNumber number = 0; number < kDocuments; ++number) {
            values[number].resize(rng.below(100) < percent_with_values ? 1 + rng.below(5) / 2 : 0);
            std::ranges::generate(values[number], random_value);
            index.set(number, values[number]);
        }
        for (int query = 0; query < 12; ++query) {
            const auto [low, high] = std::minmax({random_value(), random_value()});
            const NumberRange range{low, high, rng.below(2) == 0, rng.below(2) == 0};
            const auto matches = [&](DocumentNumber number) {
                return std::ranges::any_of(values[number], [&](double value) {
                    return (value > low && value < high) || (value == low && range.has_low && low < high) ||
                           (value == high && range.has_high && (low < high || range.has_low));
                });
            };
            EXPECT_EQ(index.find({&range, 1}, all).list(), all.filtered(matches).list());
            EXPECT_EQ(index.find({&range, 1}, few).intersection(few).list(), few.filtered(matches).list());
        }
    }
    index.trim(0);
    EXPECT_LT(index.bytes(), 200U);
}

}  // namespace
}  // namespace torc
