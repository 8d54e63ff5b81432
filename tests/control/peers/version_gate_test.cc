#include "control/peers/version_gate.h"

#include <gmock/gmock.h>

#include "cluster/wire/cell_name.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class GateOfVersions : public ClusterFixture {
  protected:
    static constexpr NodeId kSelf = 1;
    static constexpr uint16_t kNew = kBusVersionDatabases, kOld = kNew - 1;

    GateOfVersions() {
        start();  // makes the directory
        ring.members = {member(kSelf), member(kB), member(kC)};
    }
    VersionGate started_gate() { return {*disk, config->text("dir"), kSelf}; }
};

TEST_F(GateOfVersions, OpensWhenTheLastMemberIsUpgraded) {
    VersionGate gate = started_gate();
    gate.on_link_up(kB, kNew);
    EXPECT_EQ(gate.decide(ring), 0) << "C is unknown";
    gate.on_link_up(kC, kOld);
    gate.on_announcement(kB, "");
    EXPECT_EQ(gate.decide(ring), 0);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
    gate.on_link_up(kC, kNew);
    gate.on_link_up(kD, kNew);  // about to join
    EXPECT_EQ(gate.decide(ring), kNew);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC, kD));
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
}

TEST_F(GateOfVersions, OnlyAMembersAnnouncementReplacesAnAbsentMember) {
    VersionGate gate = started_gate();
    gate.on_announcement(kD, "");
    EXPECT_EQ(gate.decide(ring), 0);
    gate.on_announcement(kB, "");
    EXPECT_EQ(gate.decide(ring), kNew);
}

TEST_F(GateOfVersions, ARestartKeepsTheDecision) {
    VersionGate gate = started_gate();
    gate.on_announcement(kB, "");
    ASSERT_EQ(gate.decide(ring), kNew);
    ASSERT_TRUE(gate.file().flush());
    EXPECT_EQ(started_gate().decide(ring), kNew);
    gate.on_link_up(kC, kOld);
    EXPECT_EQ(gate.decide(ring), 0);
    ASSERT_TRUE(gate.file().flush());
    EXPECT_EQ(started_gate().decide(ring), 0);
}

TEST_F(GateOfVersions, RisesAndFallsWithTheOldestMember) {
    VersionGate gate = started_gate();
    gate.on_link_up(kB, kBusVersionMax);
    gate.on_link_up(kC, kNew);
    EXPECT_EQ(gate.decide(ring), kNew);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC));
    ASSERT_TRUE(gate.file().flush());
    VersionGate restarted = started_gate();
    restarted.on_link_up(kB, kBusVersionMax);
    EXPECT_EQ(restarted.decide(ring), kNew) << "C is down, and may still be older";

    gate.on_link_up(kC, kBusVersionMax);
    EXPECT_EQ(gate.decide(ring), kBusVersionMax);
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC));
    restarted.on_announcement(kB, gate.announcement());
    EXPECT_EQ(restarted.decide(ring), kBusVersionMax);
    restarted.on_link_up(kC, kNew);
    EXPECT_EQ(restarted.decide(ring), kNew);
}

}  // namespace
}  // namespace torc
