#include "node/leaderless/cleanup/former_self.h"

#include <gmock/gmock.h>

#include "cluster/paxos/node_identity.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

NodeId make_member(Disk& disk) {
    EXPECT_TRUE(disk.make_directory("/d"));
    for (const std::string name : {"0000000000000001.seg", "0000000000000001.hint", "0000000000000001.table",
                                   "MANIFEST", "cluster-reaping", "torc.conf"})
        EXPECT_TRUE(replace_file(disk, "/d/" + name, name));
    return open_node_identity(disk, "/d", 1).value().node;
}

TEST(FormerSelf, AMarkSetsOnlyItsOwnNodeAsideWhereverThePowerGoes) {
    for (uint64_t n = 1, done = 0; done == 0; ++n) {
        SimDisk disk(n);
        const NodeId id = make_member(disk);
        ASSERT_TRUE(replace_file(disk, outdated_mark_path("/d", id), ""));
        disk.stop_at(disk.operations() + n);
        done = set_former_self_aside(disk, "/d", 0) ? 1 : 0;
        disk.power_loss(n);
        disk.clear_faults();
        ASSERT_TRUE(set_former_self_aside(disk, "/d", 0)) << n;
        EXPECT_TRUE(disk.exists(former_self_path("/d", id) + "/0000000000000001.seg"));
        EXPECT_NE(open_node_identity(disk, "/d", 2).value().node, id);
        ASSERT_TRUE(set_former_self_aside(disk, "/d", 0));
        EXPECT_TRUE(disk.exists("/d/cluster-node"));
    }
}

TEST(FormerSelf, IsSetAsideWholeWhereverThePowerGoes) {
    for (uint64_t n = 1, done = 0; done == 0; ++n) {
        SimDisk disk(n);
        const NodeId id = make_member(disk);
        disk.stop_at(disk.operations() + n);
        done = set_former_self_aside(disk, "/d", id) ? 1 : 0;
        disk.power_loss(n);
        disk.clear_faults();
        const bool is_torn = disk.exists("/d/cluster-node") != disk.exists("/d/0000000000000001.seg");
        EXPECT_FALSE(is_torn && set_former_self_aside(disk, "/d", 0)) << n;
        ASSERT_TRUE(set_former_self_aside(disk, "/d", id)) << n;
        EXPECT_THAT(
            disk.list(former_self_path("/d", id)).value(),
            testing::IsSupersetOf({"0000000000000001.seg", "0000000000000001.hint", "0000000000000001.table",
                                   "MANIFEST", "cluster-reaping", "cluster-ring", "cluster-node"}));
        EXPECT_TRUE(disk.exists("/d/torc.conf"));
        EXPECT_NE(open_node_identity(disk, "/d", 2).value().node, id);
    }
}

TEST(FormerSelf, StaysForAnotherIdWhileItRunsAndWithoutEarlyReaping) {
    SimDisk disk(1);
    const NodeId id = make_member(disk);
    EXPECT_TRUE(set_former_self_aside(disk, "/d", id + 1));
    {
        const auto lock = disk.lock_directory("/d");
        EXPECT_FALSE(set_former_self_aside(disk, "/d", id));
    }
    ASSERT_TRUE(disk.remove("/d/cluster-reaping"));
    EXPECT_TRUE(set_former_self_aside(disk, "/d", id));
    EXPECT_TRUE(disk.exists("/d/0000000000000001.seg"));
}

TEST(FormerSelf, IsNotOverwrittenByAnotherCopy) {
    SimDisk disk(1);
    const NodeId id = make_member(disk);
    ASSERT_TRUE(set_former_self_aside(disk, "/d", id));
    ASSERT_EQ(make_member(disk), id);
    ASSERT_TRUE(replace_file(disk, "/d/0000000000000001.seg", "older"));
    EXPECT_FALSE(set_former_self_aside(disk, "/d", id));
}

}  // namespace
}  // namespace torc
