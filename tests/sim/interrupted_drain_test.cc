// A node is lost for good during a drain or a join.
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class InterruptedDrain : public SimClusterFixture {
  protected:
    InterruptedDrain() : SimClusterFixture({.anti_entropy_seconds = 600}) {}
};

TEST_F(InterruptedDrain, TheLostMemberIsReplacedAndTheDrainEnds) {
    form(4);
    const NodeId drained = cluster_.machine(2).id, lost = cluster_.machine(3).id;
    const std::string key = keys_of({2, 3}, 1).at(0);
    send(0, 1, "SET " + key + " v");
    cluster_.run_for(kS);
    cluster_.crash(3);
    send(2, 1, "TORC.DRAIN");
    cluster_.run_for(3 * kS);
    ASSERT_TRUE(ring(0).move);

    const unsigned heir = cluster_.add_machine();
    cluster_.machine(heir).seeds = cluster_.machine(1).seeds;
    cluster_.machine(heir).replaces = node_name(lost);
    ASSERT_TRUE(cluster_.start(heir));
    for (int seconds = 0; seconds < 90 && ring(0).member(drained) != nullptr; ++seconds) cluster_.run_for(kS);
    EXPECT_EQ(ring(0).member(lost), nullptr);
    EXPECT_EQ(ring(0).member(drained), nullptr);
    const Reply value = send(heir, 1, "GET " + key);
    cluster_.run_for(kS);
    EXPECT_EQ(*value, "$1\r\nv\r\n");
}

class InterruptedJoin : public InterruptedDrain {
  protected:
    unsigned add_machine(NodeId replaced = 0) {
        const unsigned machine = cluster_.add_machine();
        cluster_.machine(machine).seeds = cluster_.machine(1).seeds;
        if (replaced != 0) cluster_.machine(machine).replaces = node_name(replaced);
        EXPECT_TRUE(cluster_.start(machine));
        return machine;
    }
};

TEST_F(InterruptedJoin, OnlyTheReplacementOfAKnownNodeJoinsAfterTheAbort) {
    form(3);
    const unsigned lost = add_machine();
    for (int ms = 0; ms < 10'000 && !ring(0).move; ++ms) cluster_.run_for(kMs);
    ASSERT_TRUE(ring(0).move);
    const NodeId lost_id = cluster_.machine(lost).id;
    cluster_.crash(lost);

    const unsigned heir = add_machine(lost_id), mistyped = add_machine(lost_id + 1);
    cluster_.run_for(45 * kS);
    EXPECT_FALSE(ring(0).move);
    EXPECT_EQ(ring(0).member(lost_id), nullptr);
    EXPECT_NE(ring(0).member(cluster_.machine(heir).id), nullptr);
    EXPECT_EQ(ring(0).member(cluster_.machine(mistyped).id), nullptr);
}

}  // namespace
}  // namespace torc
