// Simulated clusters whose nodes have a `sentinel-port`.
#include <gtest/gtest.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

/// The founder has no Sentinel port, so the ring begins with the setting `auto`.
class SentinelOnARing : public SimClusterFixture {
  protected:
    SentinelOnARing()
        : SimClusterFixture(
              {.directives = {"--sentinel-port", "26379"}, .founder_directives = {"--sentinel-port", "0"}}) {}

    void order(const std::string& words) {
        const Reply reply = send(0, 1, "TORC.RING " + words);
        for (int n = 0; n < 200 && reply->empty(); ++n) cluster_.run_for(100 * kMs);
        ASSERT_EQ(*reply, "+OK\r\n") << words;
        cluster_.run_for(kS);
    }
};

TEST_F(SentinelOnARing, ItSwitchesToOneCoordinatorOnlyUnderAuto) {
    form(2);
    EXPECT_EQ(ring(0).coordinators, Coordinators::one);
    order("COORDINATORS ALL");
    order("LINEARIZABLE ADD lock:");
    EXPECT_EQ(ring(0).coordinators, Coordinators::all);
    order("COORDINATORS AUTO");
    for (int n = 0; n < 200 && !ring(0).has_one_group; ++n) cluster_.run_for(100 * kMs);
    EXPECT_TRUE(ring(0).has_one_group);
}

}  // namespace
}  // namespace torc
