// FakeCluster reports a lease that is used after a later leader's first entry.
#include "tests/consensus/group_fixture.h"

namespace torc::consensus {
namespace {

class LeaderLeases : public GroupFixture {
  protected:
    void SetUp() override {
        GroupFixture::SetUp();
        cluster().uses_leases = true;
        EXPECT_FALSE(reads_by_lease());
        cluster().run(3 * FakeCluster::kStepMs);  // the flush, the request, the grant
        ASSERT_TRUE(reads_by_lease());
    }

    bool reads_by_lease() {
        const uint64_t before = cluster().leased_reads;
        cluster().read(kA);
        return cluster().leased_reads != before;
    }

    /// B and C give A up, which doesn't notice.
    void abandon_a() {
        silence(kA);
        for (const NodeId id : {kB, kC}) group(id).on_link_lost(kA, node(id), node(id).now_ms());
    }

    /// A reads all the while. Returns how long the election took.
    int64_t elect_another() {
        const int64_t began_ms = cluster().now_ms();
        EXPECT_TRUE(cluster().run_until([&] {
            cluster().read(kA);
            return cluster().leader() > kA;
        }));
        return cluster().now_ms() - began_ms;
    }
};

TEST_F(LeaderLeases, ReadsRenewTheLeaseWithFewMessages) {
    const uint64_t packets = cluster().packets_sent;
    for (int step = 0; step < 200; ++step) {
        ASSERT_TRUE(reads_by_lease());
        cluster().step();
    }
    EXPECT_LT(cluster().packets_sent - packets, 80u);
}

TEST_F(LeaderLeases, AnUnusedLeaseEnds) {
    cluster().run(Group::kLeaseMs);
    EXPECT_FALSE(reads_by_lease());
}

TEST_F(LeaderLeases, AnElectionWaitsForTheLeaseAndLittleLonger) {
    abandon_a();
    const int64_t took_ms = elect_another();
    EXPECT_GE(took_ms, Group::kLeaseMs - 2 * FakeCluster::kStepMs);
    EXPECT_LT(took_ms, 300);
}

TEST_F(LeaderLeases, ARingStepDoesNotEndAGrant) {
    node(kA).holds_ring = true;
    silence(kA);
    cluster().set_ring({kB, kC, kA});
    EXPECT_GE(elect_another(), Group::kLeaseMs - 2 * FakeCluster::kStepMs);
}

TEST_F(LeaderLeases, ARestartDoesNotEndAGrant) {
    silence(kA);
    for (const NodeId id : {kB, kC}) {
        cluster().crash(id);
        cluster().start(id);
    }
    EXPECT_GE(elect_another(), Group::kLeaseMs);
}

}  // namespace
}  // namespace torc::consensus
