#include "sim/exemptions.h"

#include <gtest/gtest.h>

#include "cluster_fixture.h"

namespace torc {
namespace {

class SimExemptions : public SimClusterFixture {
  protected:
    SimExemptions() : SimClusterFixture({}) {
        for (int i = 0; i < 3; ++i) cluster_.add_machine();
    }
    void observe_for(int64_t us) {
        for (const int64_t end_us = cluster_.events.now_us() + us; cluster_.events.now_us() < end_us;) {
            exemptions_.observe(cluster_);
            cluster_.run_for(100 * kMs);
        }
    }

    Exemptions exemptions_;
};

TEST_F(SimExemptions, ADataLossExcusesOnlyRecentWritesAndLaterAccesses) {
    exemptions_.note_data_loss(20 * kS);
    EXPECT_TRUE(exemptions_.may_miss({19 * kS, 19 * kS}, {30 * kS, 30 * kS}));
    EXPECT_FALSE(exemptions_.may_miss({10 * kS, 10 * kS}, {30 * kS, 30 * kS}));
    EXPECT_FALSE(exemptions_.may_miss({21 * kS, 21 * kS}, {30 * kS, 30 * kS}));
    EXPECT_FALSE(exemptions_.may_miss({18 * kS, 18 * kS}, {19 * kS, 19 * kS}));
}

TEST_F(SimExemptions, OnlyAnUnnoticedPauseExcusesTheMomentAfterIt) {
    ASSERT_TRUE(cluster_.start(0));
    for (const bool is_unnoticed : {false, true}) {
        cluster_.freeze(0);
        observe_for(2 * kS);
        cluster_.thaw(0, is_unnoticed);
        observe_for(kS);
    }
    EXPECT_FALSE(exemptions_.may_miss({kS, kS}, {2 * kS, 2 * kS}));
    EXPECT_TRUE(exemptions_.may_miss({4 * kS, 4 * kS}, {5400 * kMs, 5400 * kMs}));
    EXPECT_FALSE(exemptions_.may_miss({4 * kS, 4 * kS}, {6 * kS, 6 * kS}));
    EXPECT_FALSE(exemptions_.may_miss({kS, kS}, {5400 * kMs, 5400 * kMs}));
}

TEST_F(SimExemptions, AWriteCannotRaceFromAMachineThatHasLongBeenCutOff) {
    cluster_.net.cut(0, 1, true);
    observe_for(2 * kS);
    cluster_.net.cut(0, 2, true);
    observe_for(3 * kS);
    cluster_.net.heal();
    observe_for(kS);
    EXPECT_TRUE(exemptions_.may_have_raced(0, 2400 * kMs, 4 * kS));
    EXPECT_FALSE(exemptions_.may_have_raced(0, 3 * kS, 4 * kS));
    EXPECT_TRUE(exemptions_.may_have_raced(0, 3 * kS, 5500 * kMs));
    EXPECT_TRUE(exemptions_.may_have_raced(1, 3 * kS, 4 * kS));
    EXPECT_FALSE(exemptions_.may_have_raced(1, 4 * kS, 3 * kS));
}

TEST_F(SimExemptions, HintsAreDeliveredByTheNextQuietMoment) {
    exemptions_.note_quiet(kS);
    exemptions_.note_quiet(5 * kS);
    EXPECT_EQ(exemptions_.hints_delivered_us(2 * kS), 5 * kS);
    EXPECT_EQ(exemptions_.hints_delivered_us(6 * kS), SimPeriod::kForever);
}

}  // namespace
}  // namespace torc
