// Whole seeds: those that lead through rare situations, with what happens in them
// (docs/internals/simulator.md has more).
#include "sim/trial.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/io/log.h"

namespace torc {
namespace {

std::string judged(const TrialReport& report) {
    std::string text;
    for (const std::string& line : report.wrong) text += line + "\n";
    return text;
}

class Trials : public testing::TestWithParam<uint64_t> {
  protected:
    void SetUp() override { set_log_level(LogLevel::nothing); }
    void TearDown() override { set_log_level(LogLevel::notice); }
};

TEST_P(Trials, ASeedThatFoundSomethingIsGood) {
    const TrialReport report = run_trial({.seed = GetParam(), .plain = true});
    EXPECT_EQ(judged(report), "") << "replay: vopr --seed " << GetParam() << " --plain --verbose";
    EXPECT_GT(report.acknowledged, 500u);
}
INSTANTIATE_TEST_SUITE_P(Kept, Trials,
                         testing::Values(3,      // a write that was sent again was called not applied
                                         6,      // values on disk only were never handed over
                                         47,     // connections to a rebooted machine
                                         180));  // as 3

/// Of what came later: a change of what seeds play may take their occasion away.
class LaterTrials : public Trials {};

TEST_P(LaterTrials, ASeedThatFoundSomethingIsGood) {
    EXPECT_EQ(judged(run_trial({.seed = GetParam(), .provisional = false, .finale = false})), "")
        << "replay: vopr --no-provisional --no-finale --seed " << GetParam();
}
INSTANTIATE_TEST_SUITE_P(Kept, LaterTrials,
                         testing::Values(1042,     // dropped what others were to keep by then
                                         2391,     // settled by comparing the wrong keys
                                         10457));  // a join ended before all had what they were to keep

TEST(Trial, WithoutFaultsNothingIsInDoubtOrRefused) {
    set_log_level(LogLevel::nothing);
    const TrialReport report = run_trial({.seed = 5, .seconds = 5, .faults = false});
    EXPECT_EQ(judged(report), "");
    EXPECT_EQ(report.in_doubt, 0u);
    EXPECT_EQ(report.refused, 0u);
    EXPECT_GT(report.guarantees_checked, 100u);
}

TEST(Trial, PlainSeedsHaveNoKeysThatAreWrittenOnce) {
    set_log_level(LogLevel::nothing);
    const TrialReport plain = run_trial({.seed = 5, .seconds = 3, .faults = false, .plain = true});
    const TrialReport full = run_trial({.seed = 5, .seconds = 3, .faults = false});
    EXPECT_EQ(judged(plain) + judged(full), "");
    const auto has_them = [](const TrialReport& report) {
        return std::ranges::any_of(report.log, [](const std::string& line) { return line.contains(" o:"); });
    };
    EXPECT_FALSE(has_them(plain));
    EXPECT_TRUE(has_them(full));
}

TEST(Trial, StartsWithTheNumberOfNodesThatIsAskedFor) {
    set_log_level(LogLevel::nothing);
    const TrialReport report = run_trial({.seed = 5, .seconds = 1, .nodes = 5, .faults = false, .plain = true});
    EXPECT_EQ(judged(report), "");
    EXPECT_EQ(std::ranges::count_if(report.log, [](const std::string& line) { return line.contains(" starts: "); }), 5);
}

TEST(Trial, OneSeedIsOneHistoryWithEachCommonFault) {
    set_log_level(LogLevel::nothing);
    const TrialReport first = run_trial({.seed = 9, .seconds = 2}),
                      second = run_trial({.seed = 9, .seconds = 2});
    EXPECT_EQ(first.log, second.log);
    EXPECT_EQ(first.events, second.events);
    EXPECT_EQ(first.frames, second.frames);
    for (size_t i = 0; i < kCommonFaults; ++i) EXPECT_GT(first.faults[i], 0u) << kFaultNames[i];
    EXPECT_NE(first.log, run_trial({.seed = 10, .seconds = 2}).log);
}

}  // namespace
}  // namespace torc
