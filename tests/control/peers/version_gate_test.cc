#include "control/peers/version_gate.h"

#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class GateOfVersions : public ClusterFixture {
  protected:
    static constexpr NodeId kSelf = 1;
    static constexpr uint16_t kNew = bus_since::kDatabases, kOld = kNew - 1;

    GateOfVersions() {
        start();  // makes the directory
        ring.members = {member(kSelf), member(kB), member(kC)};
    }
    /// What a node keeps from its start on.
    struct Started : PeerVersions, VersionGate {
        Started(Disk& disk, const std::string& directory) : VersionGate(disk, directory, kSelf, *this) {}
    };
    Started started_gate() { return {*disk, config->text("dir")}; }
    static void link_up(Started& gate, NodeId peer, uint16_t version) {
        gate.note(peer, version);
        gate.on_link_up(peer);
    }
};

TEST_F(GateOfVersions, OpensWhenTheLastMemberIsUpgraded) {
    Started gate = started_gate();
    link_up(gate, kB, kNew);
    EXPECT_EQ(gate.decide(ring), 0) << "C is unknown";
    link_up(gate, kC, kOld);
    gate.on_announcement(kB, "");
    EXPECT_EQ(gate.decide(ring), 0);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
    link_up(gate, kC, kNew);
    link_up(gate, kD, kNew);  // about to join
    EXPECT_EQ(gate.decide(ring), kNew);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC, kD));
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
}

TEST_F(GateOfVersions, OnlyAMembersAnnouncementReplacesAnAbsentMember) {
    Started gate = started_gate();
    gate.on_announcement(kD, "");
    EXPECT_EQ(gate.decide(ring), 0);
    gate.on_announcement(kB, "");
    EXPECT_EQ(gate.decide(ring), kNew);
}

TEST_F(GateOfVersions, ARestartKeepsTheDecision) {
    Started gate = started_gate();
    gate.on_announcement(kB, "");
    ASSERT_EQ(gate.decide(ring), kNew);
    ASSERT_TRUE(gate.file().flush());
    EXPECT_EQ(started_gate().decide(ring), kNew);
    link_up(gate, kC, kOld);
    EXPECT_EQ(gate.decide(ring), 0);
    ASSERT_TRUE(gate.file().flush());
    EXPECT_EQ(started_gate().decide(ring), 0);
}

TEST_F(GateOfVersions, RisesAndFallsWithTheOldestMember) {
    Started gate = started_gate();
    link_up(gate, kB, kBusVersionMax);
    link_up(gate, kC, kNew);
    EXPECT_EQ(gate.decide(ring), kNew);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC));
    ASSERT_TRUE(gate.file().flush());
    Started restarted = started_gate();
    link_up(restarted, kB, kBusVersionMax);
    EXPECT_EQ(restarted.decide(ring), kNew) << "C is down, and may still be older";

    link_up(gate, kC, kBusVersionMax);
    EXPECT_EQ(gate.decide(ring), kBusVersionMax);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC));
    restarted.on_announcement(kB, gate.announcement());
    EXPECT_EQ(restarted.decide(ring), kBusVersionMax);
    link_up(restarted, kC, kNew);
    EXPECT_EQ(restarted.decide(ring), kNew);
}

}  // namespace
}  // namespace torc
