// A switch of coordinators reorders the owners, and so moves the keys that have a reduced replication factor.
#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class ReorderedOwners : public SimClusterFixture {
  protected:
    ReorderedOwners()
        : SimClusterFixture(
              {.anti_entropy_seconds = 600, .directives = {"--key-policy", "k", "replication-factor=1"}}) {}
};

TEST_F(ReorderedOwners, AKeyWithOneCopyIsFoundThroughoutASwitch) {
    constexpr unsigned kKeys = 300;
    form(3);
    for (const std::string mode : {"ONE", "ALL"}) {
        for (unsigned i = 0; i < kKeys; ++i) send(0, 1, fmt::format("SET k{}{} 1", mode, i));
        cluster_.run_for(kS);
        send(0, 1, "TORC.RING COORDINATORS " + mode);
        std::vector<Reply> replies;
        for (unsigned i = 0; i < kKeys; ++i) {
            replies.push_back(send(i % 3, 1, fmt::format("{} k{}{}", i % 2 == 0 ? "GET" : "INCR", mode, i)));
            cluster_.run_for(kMs);
        }
        ASSERT_EQ(core(0).topology()->ring->decides_as_one(), mode == "ONE");
        cluster_.run_for(5 * kS);
        for (unsigned i = 0; i < kKeys; ++i)
            EXPECT_EQ(*replies[i], i % 2 == 0 ? "$1\r\n1\r\n" : ":2\r\n") << mode << i;
    }
}

}  // namespace
}  // namespace torc
