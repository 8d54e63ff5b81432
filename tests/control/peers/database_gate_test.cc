#include "control/peers/database_gate.h"

#include <gmock/gmock.h>

#include "cluster/wire/cell_name.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class GateOfDatabases : public ClusterFixture {
  protected:
    static constexpr NodeId kSelf = 1;
    static constexpr uint16_t kNew = kBusVersionDatabases, kOld = kNew - 1;

    GateOfDatabases() {
        start();  // makes the directory
        ring.members = {member(kSelf), member(kB), member(kC)};
    }
    DatabaseGate started_gate() { return {*disk, config->text("dir"), kSelf}; }
};

TEST_F(GateOfDatabases, OpensWhenTheLastMemberIsUpgraded) {
    DatabaseGate gate = started_gate();
    gate.on_link_up(kB, kNew);
    EXPECT_FALSE(gate.decide(ring)) << "C is unknown";
    gate.on_link_up(kC, kOld);
    gate.on_announcement(kB);
    EXPECT_FALSE(gate.decide(ring));
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
    gate.on_link_up(kC, kNew);
    gate.on_link_up(kD, kNew);  // about to join
    EXPECT_TRUE(gate.decide(ring));
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::ElementsAre(kB, kC, kD));
    EXPECT_THAT(gate.take_peers_to_tell(ring), ::testing::IsEmpty());
}

TEST_F(GateOfDatabases, OnlyAMembersAnnouncementReplacesAnAbsentMember) {
    DatabaseGate gate = started_gate();
    gate.on_announcement(kD);
    EXPECT_FALSE(gate.decide(ring));
    gate.on_announcement(kB);
    EXPECT_TRUE(gate.decide(ring));
}

TEST_F(GateOfDatabases, ARestartKeepsTheDecision) {
    DatabaseGate gate = started_gate();
    gate.on_announcement(kB);
    ASSERT_TRUE(gate.decide(ring));
    ASSERT_TRUE(gate.file().flush());
    EXPECT_TRUE(started_gate().decide(ring));
    gate.on_link_up(kC, kOld);
    EXPECT_FALSE(gate.decide(ring));
    ASSERT_TRUE(gate.file().flush());
    EXPECT_FALSE(started_gate().decide(ring));
}

}  // namespace
}  // namespace torc
