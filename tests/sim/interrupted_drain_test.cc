// A node is lost before or during a drain or a join.
#include "control/control_plane.h"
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

class DrainOfThree : public InterruptedDrain {
  protected:
    DrainOfThree() { form(3); }

    std::string ask(unsigned machine, const std::string& line) {
        const Reply reply = send(machine, 1, line);
        for (int ms = 0; ms < 10'000 && reply->empty(); ++ms) cluster_.run_for(kMs);
        return *reply;
    }
    void expect_three_that_serve() {
        EXPECT_EQ(ring(0).members.size(), 3U);
        EXPECT_FALSE(ring(0).move);
        EXPECT_EQ(ask(0, "SET k v"), "+OK\r\n");
        EXPECT_EQ(ask(1, "GET k"), "$1\r\nv\r\n");
    }
};

TEST_F(DrainOfThree, IsRefusedBesideADeadNodeUnlessItIsForced) {
    cluster_.crash(2);
    cluster_.run_for(8 * kS);
    for (int i = 0; i < 2; ++i)
        EXPECT_TRUE(ask(1, "TORC.DRAIN").starts_with("-ERR This node can't be drained now"));
    cluster_.run_for(3 * kS);
    expect_three_that_serve();
    EXPECT_EQ(ask(1, "TORC.DRAIN FORCE"), "+OK\r\n");
    cluster_.run_for(5 * kS);
    EXPECT_EQ(ring(0).member(cluster_.machine(1).id), nullptr);
}

TEST_F(DrainOfThree, WaitsForANodeWhoseFailureNobodyHadNoticed) {
    cluster_.freeze(2);
    ASSERT_EQ(ask(1, "TORC.DRAIN"), "+OK\r\n");
    cluster_.run_for(3 * kS);
    expect_three_that_serve();
    cluster_.run_for(8 * kS);
    expect_three_that_serve();
    cluster_.crash(2);
    ASSERT_TRUE(cluster_.start(2));
    cluster_.run_for(10 * kS);
    EXPECT_EQ(ring(0).member(cluster_.machine(1).id), nullptr);
}

TEST_F(DrainOfThree, IsAbortedIfANodeDiesDuringItsMove) {
    ASSERT_EQ(ask(1, "TORC.DRAIN"), "+OK\r\n");
    for (int ms = 0; ms < 1000 && !ring(2).move; ++ms) cluster_.run_for(kMs);
    ASSERT_TRUE(ring(2).move);
    cluster_.run_for(100 * kMs);
    cluster_.crash(2);
    cluster_.run_for(3 * kS);
    expect_three_that_serve();
}

TEST_F(DrainOfThree, OfAllAtOnceLeavesOneNodeThatStays) {
    for (unsigned machine = 0; machine < 3; ++machine) send(machine, 1, "TORC.DRAIN");
    cluster_.run_for(20 * kS);
    ASSERT_EQ(ring(0).members.size(), 1U);
    for (unsigned machine = 0; machine < 3; ++machine)
        EXPECT_FALSE(cluster_.machine(machine).process->control().status().draining);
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
