#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class LeasesOnALargeRing : public SimClusterFixture {
  protected:
    LeasesOnALargeRing() : SimClusterFixture({}) {}

    /// Reads a key at its coordinator for three seconds. Returns the number of reads that a lease served.
    uint64_t leased_reads_at(int reads_per_second) {
        const std::string key = keys_of({0}, 1).at(0);
        const uint64_t before = core(0).counters.leased_reads;
        for (int i = 0; i < 3 * reads_per_second; ++i) {
            send(0, 1, "GET " + key);
            cluster_.run_for(kS / reads_per_second);
        }
        return core(0).counters.leased_reads - before;
    }
};

TEST_F(LeasesOnALargeRing, AreHeldOnlyWhileReadsAreFrequent) {
    form(7);
    EXPECT_GT(leased_reads_at(5), 0U);
    form(10);
    EXPECT_EQ(leased_reads_at(5), 0U);
    EXPECT_GT(leased_reads_at(100), 150U);
    leased_reads_at(5);
    EXPECT_EQ(leased_reads_at(5), 0U);
}

}  // namespace
}  // namespace torc
