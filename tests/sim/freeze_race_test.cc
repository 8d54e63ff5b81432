// A key's first owner is frozen for about as long as it takes to suspect it (0.43 s) or to notice a pause
// (0.5 s).
#include "sim/freeze_race.h"

#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class FreezeRaces : public SimClusterFixture, public testing::WithParamInterface<unsigned> {
  protected:
    FreezeRaces()
        : SimClusterFixture({.seed = GetParam(), .anti_entropy_seconds = 600, .threads = GetParam()}) {}

    /// Over the freeze's length, each time in another phase of the probes, which come every 200 ms.
    void sweep(FreezeRace race) {
        form(3);
        unsigned acknowledged = 0;
        for (race.freeze_us = 400 * kMs; race.freeze_us <= 680 * kMs; race.freeze_us += 40 * kMs) {
            const FreezeRaceReport report = run_freeze_race(cluster_, std::to_string(race.freeze_us), race);
            EXPECT_THAT(report.wrong, testing::IsEmpty());
            acknowledged += report.acknowledged;
            for (int n = 0; n < 300 && !cluster_.is_quiet(); ++n) cluster_.run_for(100 * kMs);
            ASSERT_TRUE(cluster_.is_quiet());
            cluster_.run_for(2 * kS + static_cast<int64_t>(cluster_.rng.below(200 * kMs)));
        }
        EXPECT_GT(acknowledged, 1000u);
    }
};

TEST_P(FreezeRaces, NothingIsGivenOutTwice) {
    sweep({});
}

TEST_P(FreezeRaces, NorAfterAFreezeThatGoesUnnoticed) {
    sweep({.unnoticed = true, .most_delay_us = 3 * kMs});
}

TEST_P(FreezeRaces, NorWhenTheSubstituteIsFrozenTooAndNewsIsSlow) {
    sweep({.second_freeze_us = 520 * kMs, .most_delay_us = 10 * kMs});
}

INSTANTIATE_TEST_SUITE_P(Threads, FreezeRaces, testing::Values(1, 2));

}  // namespace
}  // namespace torc
