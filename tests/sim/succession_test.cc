// Nodes that return with an empty or an outdated directory, under the default settings.
#include <gmock/gmock.h>

#include "base/exit_code.h"
#include "control/control_plane.h"
#include "control/ring/succession.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/local/core/node_core.h"
#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

class SuccessionFixture : public ClusterModesFixture {
  protected:
    void SetUp() override { ASSERT_EQ(ask(0, "MSET {t}stays old {t}gone old"), "+OK\r\n"); }

    void restart_on(unsigned machine, const std::string& directory) {
        cluster_.crash(machine);
        cluster_.machine(machine).data = directory;
        ASSERT_TRUE(cluster_.start(machine));
    }
    NodeCore& node(unsigned machine) { return cluster_.machine(machine).process->node().core(); }
    bool await(const std::function<bool()>& condition) {
        for (int step = 0; step < 600 && !condition(); ++step) cluster_.run_for(100 * kMs);
        return condition();
    }
    int await_exit(unsigned machine) {
        EXPECT_TRUE(await([&] { return node(machine).is_stopping.load(); }));
        return node(machine).exit_code;
    }
    /// The ring and the gossip consist of the running nodes.
    void await_whole_ring() {
        std::string why;
        ASSERT_TRUE(await([&] { return cluster_.is_quiet(&why); })) << why;
        ASSERT_EQ(ring(0).members.size(), cluster_.size());
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            EXPECT_TRUE(await([&] { return core(machine).topology()->peers.size() + 1 == cluster_.size(); }));
    }
    const ShardCells& cells(unsigned machine) { return core(machine).cells[shard_of(key_slot("t"))]; }
    void take_snapshot(unsigned machine, bool has_identity = true) {
        copy_to_snapshot(
            machine, [&](std::string_view name) { return has_identity || !name.starts_with("cluster-"); });
    }
    void copy_to_snapshot(unsigned machine, const std::function<bool(std::string_view)>& is_copied) {
        Disk& disk = *cluster_.machine(machine).disk;
        ASSERT_TRUE(disk.make_directory("/snapshot"));
        const auto names = disk.list("/data");
        for (const std::string& name : names.value())
            if (const auto bytes = read_file(disk, "/data/" + name); bytes && is_copied(name))
                (void)replace_file(disk, "/snapshot/" + name, *bytes);
    }
    void lower_threshold() {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            core(machine).rounds->auto_threshold_bytes = 1;
    }
    void delete_and_purge() {
        lower_threshold();
        ASSERT_EQ(ask(0, "DEL {t}gone"), ":1\r\n");
        ASSERT_TRUE(await([&] { return cells(a_).tombstones == 0; }));
    }
};

TEST(Succession, HostNamesTellNodesAtAReusedAddressApart) {
    MemberFacts member, pod;
    member.bus = pod.bus = {SimNet::host_of(1), SimNet::kBusPort};
    EXPECT_TRUE(have_same_address(member, pod));
    member.hostname = "torc-1";
    pod.hostname = "torc-3";
    EXPECT_FALSE(have_same_address(member, pod));
}

class EmptyNode : public SuccessionFixture {};

TEST_P(EmptyNode, TakesThePlaceAtItsAddress) {
    const unsigned wiped = b_ == 0 ? c_ : b_;
    const ShardSet shards = core(0).topology()->ring->owned(cluster_.machine(wiped).id);
    restart_on(wiped, "/empty");
    await_whole_ring();
    EXPECT_EQ(core(0).topology()->ring->owned(cluster_.machine(wiped).id), shards);
    cluster_.crash(a_);
    cluster_.run_for(4 * kS);
    EXPECT_EQ(ask(wiped, "APPEND {t}stays er"), ":5\r\n");
}

TEST_P(EmptyNode, IsRecalledIfItHasNoSeeds) {
    restart_on(0, "/empty");
    await_whole_ring();
    EXPECT_EQ(ask(0, "GET {t}stays"), bulk("old"));
}

TEST_P(EmptyNode, SetsAsideFirstWritesThatCannotMerge) {
    if (!GetParam().is_linearizable) {
        ASSERT_EQ(ask(0, "SWAPDB 8 9"), "+OK\r\n");
    }
    isolate(0);
    restart_on(0, "/empty");
    cluster_.run_for(4 * kS);
    ASSERT_EQ(ask(0, "SET {t}stays new NX"), "+OK\r\n");
    cluster_.net.heal();
    ASSERT_TRUE(await([&] { return ring(0).cluster_id == 0; }));
    ASSERT_EQ(await_exit(0), kRestartExitCode);
    restart_on(0, "/empty");
    await_whole_ring();
    EXPECT_EQ(ask(0, "GET {t}stays"), bulk("old"));
}

TEST_P(EmptyNode, IsReplacedInTurnWhenTheOldDirectoryReturns) {
    restart_on(1, "/empty");
    await_whole_ring();
    delete_and_purge();
    restart_on(1, "/data");
    ASSERT_EQ(await_exit(1), kRestartExitCode);
    restart_on(1, "/data");
    await_whole_ring();
    EXPECT_EQ(ask(1, "EXISTS {t}gone"), ":0\r\n");
    EXPECT_EQ(ask(1, "GET {t}stays"), bulk("old"));
}

TEST_P(EmptyNode, WaitsWhileAnotherReplicaIsEmptyToo) {
    const uint64_t epoch = ring(a_).epoch;
    for (const unsigned machine : {b_, c_}) {
        cluster_.machine(machine).seeds = {SimNet::host_of(a_) + ":" + std::to_string(SimNet::kBusPort)};
        restart_on(machine, "/empty");
    }
    EXPECT_TRUE(await([&] { return node(b_).control->status().last.contains("FORCE-REMOVE"); }));
    EXPECT_EQ(ring(a_).epoch, epoch);
    restart_on(c_, "/data");
    await_whole_ring();
    EXPECT_EQ(cells(b_).keys, 2);
}

INSTANTIATE_TEST_SUITE_P(Common, EmptyNode, testing::Values(ClusterMode{false, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(OtherModes, EmptyNode,
                         testing::Values(ClusterMode{false, true, 5}, ClusterMode{true, false, 3},
                                         ClusterMode{true, true, 5}),
                         testing::PrintToStringParamName());

class TwoEmptyNodes : public SuccessionFixture {};

TEST_P(TwoEmptyNodes, AreRefilledByAMajorityOfFiveCopies) {
    ASSERT_EQ(ask(0, "TORC.RING REPLICATION-FACTOR 5"), "+OK\r\n");
    ASSERT_TRUE(await([&] { return ring(0).replication_factor == 5 && !ring(0).move; }));
    await_whole_ring();
    for (const unsigned machine : {1u, 2u}) restart_on(machine, "/empty");
    await_whole_ring();
    for (const unsigned machine : {1u, 2u}) EXPECT_EQ(cells(machine).keys, 2);
}

INSTANTIATE_TEST_SUITE_P(OtherModes, TwoEmptyNodes,
                         testing::Values(ClusterMode{false, true, 5}, ClusterMode{true, true, 5}),
                         testing::PrintToStringParamName());

class EmptyFounder : public SuccessionFixture {
  protected:
    void write_in_isolation() {
        isolate(0);
        restart_on(0, "/empty");
        cluster_.run_for(kS);
        ASSERT_EQ(ask(0, "SET early v"), "+OK\r\n");
    }
};

TEST_P(EmptyFounder, BringsItsFirstWritesAlong) {
    delete_and_purge();
    write_in_isolation();
    cluster_.net.heal();
    await_whole_ring();
    EXPECT_EQ(ask(1, "GET early"), bulk("v"));
}

TEST_P(EmptyFounder, StaysApartIfItHasStartedWithKeys) {
    write_in_isolation();
    restart_on(0, "/empty");
    cluster_.net.heal();
    EXPECT_TRUE(await([&] { return node(0).control->status().last.contains("a cluster of its own"); }));
    EXPECT_EQ(ring(0).members.size(), 1u);
}

INSTANTIATE_TEST_SUITE_P(Common, EmptyFounder, testing::Values(ClusterMode{false, false, 3}),
                         testing::PrintToStringParamName());

class AutoReaping : public SuccessionFixture {};

TEST_P(AutoReaping, BeginsAtTheThreshold) {
    ASSERT_EQ(ask(0, "DEL {t}stays"), ":1\r\n");
    cluster_.run_for(8 * kS);
    EXPECT_EQ(core(a_).rounds->fence(), 0u);
    delete_and_purge();
}

TEST_P(AutoReaping, IsOffInADirectoryOfAnEarlierRelease) {
    ASSERT_TRUE(cluster_.machine(1).disk->remove("/data/cluster-auto-reaping"));
    restart_on(1, "/data");
    await_whole_ring();
    lower_threshold();
    ASSERT_EQ(ask(0, "DEL {t}stays"), ":1\r\n");
    cluster_.run_for(8 * kS);
    EXPECT_EQ(core(a_).rounds->fence(), 0u);
    ASSERT_EQ(ask(1, "CONFIG SET early-reaping auto"), "+OK\r\n");
    delete_and_purge();
}

TEST_P(AutoReaping, RefillsAMemberThatStartsOnASnapshot) {
    take_snapshot(0);
    delete_and_purge();
    restart_on(0, "/snapshot");
    ASSERT_EQ(await_exit(0), kRestartExitCode);
    restart_on(0, "/snapshot");
    await_whole_ring();
    for (unsigned machine = 0; machine < 3; ++machine) EXPECT_EQ(cells(machine).keys, 1);
}

TEST_P(AutoReaping, KeepsTheDataOfTwoSuchMembersThatStartInTurn) {
    for (const unsigned machine : {1u, 2u}) take_snapshot(machine);
    delete_and_purge();
    cluster_.crash(2);
    restart_on(1, "/snapshot");
    cluster_.run_for(20 * kS);
    EXPECT_EQ(cells(0).keys, 1);
    restart_on(2, "/snapshot");
    await_whole_ring();
    for (const unsigned machine : {1u, 2u}) EXPECT_FALSE(node(machine).is_stopping);
    EXPECT_EQ(ask(1, "APPEND {t}stays er"), ":5\r\n");
    ASSERT_EQ(ask(0, "SET {t}gone new"), "+OK\r\n");
    delete_and_purge();
}

TEST_P(AutoReaping, RestartsAClusterWhoseLogsWereSwitchedOff) {
    for (unsigned machine = 0; machine < 3; ++machine)
        ASSERT_EQ(ask(machine, "CONFIG SET appendonly no save \"\""), "+OK\r\n");
    delete_and_purge();
    for (unsigned machine = 0; machine < 3; ++machine) restart_on(machine, "/data");
    ASSERT_TRUE(await([&] { return core(0).rounds->is_behind(); }));
    await_whole_ring();
    EXPECT_EQ(ask(1, "GET {t}stays"), bulk("old"));
}

TEST_P(AutoReaping, KeepsTheOnlySaveOfAClusterWithoutLogs) {
    for (unsigned machine = 0; machine < 3; ++machine)
        ASSERT_EQ(ask(machine, "CONFIG SET appendonly no save \"\""), "+OK\r\n");
    delete_and_purge();
    cluster_.crash(0);
    for (const unsigned machine : {1u, 2u}) {
        copy_to_snapshot(machine, [](std::string_view name) { return name.starts_with("cluster-"); });
        restart_on(machine, "/snapshot");
    }
    cluster_.run_for(10 * kS);  // the empty members get in sync with each other
    restart_on(0, "/data");
    await_whole_ring();
    EXPECT_EQ(ask(1, "GET {t}stays"), bulk("old"));
    EXPECT_TRUE(await([&] { return !core(1).rounds->is_refilling(); }));
}

TEST_P(AutoReaping, RefusesABackupInThePlaceOfAMember) {
    cluster_.run_for(kS);
    take_snapshot(1, false);
    delete_and_purge();
    restart_on(1, "/snapshot");
    cluster_.run_for(10 * kS);
    EXPECT_THAT(node(1).control->status().last, testing::HasSubstr("an empty directory"));
    EXPECT_EQ(ask(0, "EXISTS {t}gone"), ":0\r\n");
}

TEST_P(AutoReaping, WaitsForTheOtherBackupsOfARestoredCluster) {
    cluster_.run_for(kS);
    for (const unsigned machine : {1u, 2u}) take_snapshot(machine, false);
    ASSERT_EQ(ask(0, "DEL {t}gone"), ":1\r\n");
    cluster_.run_for(kS);
    take_snapshot(0, false);
    for (const unsigned machine : {1u, 2u}) cluster_.crash(machine);
    restart_on(0, "/snapshot");
    core(0).rounds->auto_threshold_bytes = 1;
    cluster_.run_for(15 * kS);
    for (const unsigned machine : {1u, 2u}) restart_on(machine, "/snapshot");
    await_whole_ring();
    EXPECT_EQ(ask(1, "EXISTS {t}gone {t}stays"), ":1\r\n");
}

INSTANTIATE_TEST_SUITE_P(Common, AutoReaping, testing::Values(ClusterMode{false, true, 3}),
                         testing::PrintToStringParamName());

class OutdatedBesideSpares : public SuccessionFixture {
  protected:
    void outdate_snapshots() {
        ASSERT_TRUE(core(0).topology()->ring->owned(cluster_.machine(4).id).none());
        for (const unsigned machine : {1u, 4u}) take_snapshot(machine);
        delete_and_purge();
    }
};

TEST_P(OutdatedBesideSpares, RefillsWhileASpareIsDown) {
    outdate_snapshots();
    cluster_.crash(4);
    restart_on(1, "/snapshot");
    EXPECT_EQ(await_exit(1), kRestartExitCode);
}

TEST_P(OutdatedBesideSpares, RefillsAlthoughASpareIsOutdatedToo) {
    outdate_snapshots();
    for (const unsigned machine : {1u, 4u}) restart_on(machine, "/snapshot");
    EXPECT_EQ(await_exit(1), kRestartExitCode);
    EXPECT_EQ(cells(0).keys, 1);
}

INSTANTIATE_TEST_SUITE_P(OtherModes, OutdatedBesideSpares, testing::Values(ClusterMode{false, false, 5}),
                         testing::PrintToStringParamName());

class SlowReturn : public SuccessionFixture {};

TEST_P(SlowReturn, AnOutdatedMemberServesOnceTheMissingOneIsRemoved) {
    take_snapshot(1);
    delete_and_purge();
    cluster_.crash(2);
    restart_on(1, "/snapshot");
    cluster_.run_for(20 * kS);
    ASSERT_TRUE(core(1).rounds->is_behind());
    ASSERT_EQ(ask(0, "TORC.RING FORCE-REMOVE " + node_name(cluster_.machine(2).id)), "+OK\r\n");
    ASSERT_TRUE(await([&] { return cluster_.is_quiet(); }));
    EXPECT_EQ(ask(1, "APPEND {t}stays er"), ":5\r\n");
}

TEST_P(SlowReturn, AnAbortedJoinerBringsItsKeysAndNoDeletedOnes) {
    const unsigned joiner = cluster_.add_machine();
    ASSERT_TRUE(cluster_.start(joiner));
    cluster_.run_for(kS);
    ASSERT_EQ(ask(joiner, "SET own v"), "+OK\r\n");
    node(0).control->meet({SimNet::host_of(joiner), SimNet::kBusPort});
    ASSERT_TRUE(run_until(10 * kS, [&] { return core(joiner).rounds->brings_keys(); }));
    isolate(joiner);
    cluster_.run_for(kS);
    ASSERT_TRUE(await([&] { return ring(0).members.size() == 3; }));
    lower_threshold();
    ASSERT_EQ(ask(0, "DEL {t}gone"), ":1\r\n");
    cluster_.run_for(20 * kS);
    cluster_.net.heal();
    await_whole_ring();
    EXPECT_EQ(ask(0, "GET own"), bulk("v"));
    EXPECT_EQ(ask(joiner, "EXISTS {t}gone"), ":0\r\n");
    EXPECT_TRUE(await([&] { return core(0).rounds->fence() != 0; }));
}

TEST_P(SlowReturn, AnEmptyFounderWithSeedsServesNothingUntilItHasJoined) {
    cluster_.machine(0).seeds = {SimNet::host_of(1) + ":" + std::to_string(SimNet::kBusPort)};
    isolate(0);
    restart_on(0, "/empty");
    cluster_.run_for(5 * kS);
    EXPECT_THAT(ask(0, "GET {t}stays"), testing::StartsWith("-CLUSTERDOWN"));
    cluster_.net.heal();
    await_whole_ring();
    EXPECT_EQ(ask(0, "GET {t}stays"), bulk("old"));
}

INSTANTIATE_TEST_SUITE_P(OtherModes, SlowReturn, testing::Values(ClusterMode{false, true, 3}),
                         testing::PrintToStringParamName());

class DrainedNode : public SuccessionFixture {};

TEST_P(DrainedNode, EndsItsHandoffAfterAStall) {
    const unsigned leaver = b_ == 0 ? c_ : b_;
    const NodeId id = cluster_.machine(leaver).id;
    node(leaver).control->drain();
    for (int ms = 0; ms < 60'000 && ring(0).member(id) != nullptr; ++ms) cluster_.run_for(kMs);
    cluster_.freeze(leaver);
    ASSERT_EQ(cells(leaver).keys, 2);
    lower_threshold();
    cluster_.run_for(4 * kS);
    ASSERT_EQ(ask(0, "DEL {t}gone"), ":1\r\n");
    cluster_.run_for(20 * kS);
    cluster_.thaw(leaver);
    EXPECT_TRUE(await([&] { return core(leaver).is_empty() && cells(a_).tombstones == 0; }));
}

INSTANTIATE_TEST_SUITE_P(Common, DrainedNode, testing::Values(ClusterMode{false, true, 4}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
