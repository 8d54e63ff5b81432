#include "node/local/clients/wait_budget.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(WaitBudget, AllowsABurstAndThenATenthOfTheTime) {
    constexpr int64_t kStepNs = 1'000'000;
    WaitBudget budget;
    int waits = 0;
    for (int64_t step = 0; step < 10'000; ++step) {
        if (budget.is_spent(step * kStepNs)) continue;
        budget.spend(kStepNs, step * kStepNs);
        ++waits;
    }
    EXPECT_NEAR(waits, 500 + 1000, 2);
}

TEST(WaitBudget, RecoversWithinASecondHoweverManyHaveWaited) {
    WaitBudget budget;
    for (int client = 0; client < 1000; ++client) budget.spend(500'000'000, 0);
    EXPECT_TRUE(budget.is_spent(999'000'000));
    EXPECT_FALSE(budget.is_spent(1'000'000'000));
}

}  // namespace
}  // namespace torc
