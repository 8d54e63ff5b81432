#include "types/hyperloglog_counts.h"

#include <gtest/gtest.h>

#include "types/hyperloglog.h"

namespace torc::hll {
namespace {

TEST(CountCache, CountsAValueOnceAndNoticesEveryChange) {
    CountCache cache(1);
    std::string hll = empty();
    for (size_t index = 0; index < 200; ++index) {
        raise(hll, {index * 3, 2}, 200);
        ASSERT_EQ(cache.count(hll), count(hll));
        ASSERT_EQ(cache.count(hll), count(hll));
        ASSERT_EQ(cache.misses(), index + 1);
    }
    EXPECT_TRUE(is_dense(hll));
}

TEST(CountCache, ABrokenValueHasNoCountTheSecondTimeEither) {
    CountCache cache(1);
    const std::string broken = empty() + "more";
    EXPECT_EQ(cache.count(broken), std::nullopt);
    EXPECT_EQ(cache.count(broken), std::nullopt);
}

}  // namespace
}  // namespace torc::hll
