#include "node/peers/transfer_rate.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(TransferRate, AnOverdraftIsPaidBackFirst) {
    TransferRate rate;
    rate.refill(1000, 60'000);
    rate.spend(250 + 500);
    rate.refill(1000, 60'500);
    EXPECT_FALSE(rate.has_room());
    rate.refill(1000, 60'501);
    EXPECT_TRUE(rate.has_room());
}

TEST(TransferRate, TheHighestRateHoldsNothingUp) {
    TransferRate rate;
    for (int64_t now_ms = 100; now_ms < 1000; now_ms += 100) {
        rate.refill(INT64_MAX, now_ms);
        rate.spend(uint64_t{1} << 30);
        EXPECT_TRUE(rate.has_room()) << now_ms;
    }
}

}  // namespace
}  // namespace torc
