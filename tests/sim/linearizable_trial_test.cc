#include "sim/linearizable_trial.h"

#include <gtest/gtest.h>

#include "base/io/log.h"

namespace torc {
namespace {

class LinearizableTrials : public testing::Test {
  protected:
    void SetUp() override { set_log_level(LogLevel::nothing); }
    void TearDown() override { set_log_level(LogLevel::notice); }
};

TEST_F(LinearizableTrials, StrictKeysPassWithoutFaults) {
    for (const uint64_t seed : {1, 2}) {
        const TrialReport report =
            run_linearizable_trial({.seed = seed, .seconds = 3, .faults = false}, CheckedLevel::strict);
        EXPECT_EQ(report.wrong, std::vector<std::string>());
        EXPECT_GT(report.acknowledged, 400U);
        EXPECT_EQ(report.acknowledged, report.commands);
    }
}

TEST_F(LinearizableTrials, OneSeedIsOneHistory) {
    const TrialOptions options{.seed = 11, .seconds = 2};
    const TrialReport first = run_linearizable_trial(options, CheckedLevel::linearizable);
    const TrialReport second = run_linearizable_trial(options, CheckedLevel::linearizable);
    EXPECT_EQ(first.wrong, std::vector<std::string>());
    EXPECT_EQ(first.log, second.log);
    EXPECT_EQ(first.events, second.events);
    EXPECT_EQ(first.acknowledged, second.acknowledged);
}

TEST_F(LinearizableTrials, StrictKeysAreNotLinearizableUnderFaults) {
    uint64_t violations = 0;
    for (uint64_t seed = 1; seed <= 40 && violations == 0; ++seed)
        violations =
            run_linearizable_trial({.seed = seed, .seconds = kLinearizableTrialSeconds, .finale = false},
                                   CheckedLevel::strict)
                .violations;
    EXPECT_GT(violations, 0U);
}

}  // namespace
}  // namespace torc
