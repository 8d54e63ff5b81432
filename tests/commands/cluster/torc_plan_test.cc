#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/commands/cluster_fixture.h"

namespace torc::testing {
namespace {

using ::testing::HasSubstr;

class TorcPlan : public ClusterCommands {
  protected:
    TorcPlan() {
        cluster.agreed = found_ring(0xabc, 3, {1, "dc1", "r", 16});
        for (NodeId id = 2; id <= 4; ++id)
            cluster.agreed = *finish_move(*begin_join(cluster.agreed, {id, "dc1", "r", 16}));
        cluster.shown.nodes.push_back(cluster.node(3));
        cluster.shown.nodes.back().id = 4;
    }
};

TEST_F(TorcPlan, PromisesNoChangeThatTakesAMajorityAway) {
    cluster.agreed = *finish_move(*begin_leave(cluster.agreed, 4));
    cluster.node(3).liveness = Liveness::down;
    EXPECT_EQ(
        run("TORC.PLAN LEAVE " + node_name(2)),
        fmt::format("-ERR node {} is down, so no majority of the members would be up\r\n", node_name(3)));
    for (const std::string& harmless :
         {"LEAVE " + node_name(3), "REPLACE " + node_name(3), std::string("JOIN")})
        EXPECT_THAT(run("TORC.PLAN " + harmless), HasSubstr("slots-moved"));
    cluster.node(2).liveness = Liveness::down;
    EXPECT_THAT(run("TORC.PLAN REPLACE " + node_name(3)), HasSubstr("needs a majority of the members"));
}

TEST_F(TorcPlan, TellsWhatEachWouldReceive) {
    const auto held = RingTable(cluster.agreed).owned(2).count() * kSlotsPerShard;
    const auto member = [](std::string_view name, size_t now, size_t then, size_t received) {
        return fmt::format(
            "{}\r\n$10\r\nslots-held\r\n:{}\r\n$10\r\nslots-then\r\n:{}\r\n$14\r\nslots-received\r\n:{}\r\n",
            name, now, then, received);
    };
    const std::string leave = run("TORC.PLAN LEAVE " + node_name(2));
    EXPECT_THAT(leave, HasSubstr("slots-moved\r\n:"));
    EXPECT_THAT(leave, HasSubstr(member(node_name(2), held, 0, 0)));
    EXPECT_THAT(run("TORC.PLAN REPLACE " + node_name(2)), HasSubstr(member("new", 0, held, held)));
    EXPECT_THAT(run("TORC.PLAN JOIN 32"), HasSubstr("$3\r\nnew\r\n"));
    EXPECT_TRUE(cluster.asked.empty());
}

TEST_F(TorcPlan, WhatCantBeIsRefused) {
    EXPECT_THAT(run("TORC.PLAN LEAVE " + node_name(9)), HasSubstr("is not a member of the ring"));
    EXPECT_THAT(run("TORC.PLAN LEAVE xyz"), HasSubstr("-ERR Unknown node xyz"));
    EXPECT_THAT(run("TORC.PLAN REPLACE " + node_name(9)), HasSubstr("-ERR Unknown node"));
    EXPECT_THAT(run("TORC.PLAN JOIN 0"), HasSubstr("-ERR vnodes must be between 1 and 256"));
    EXPECT_THAT(run("TORC.PLAN JOIN 1 a b c"), HasSubstr("-ERR wrong number of arguments"));
    cluster.agreed = *begin_leave(cluster.agreed, 3);
    EXPECT_THAT(run("TORC.PLAN JOIN"), HasSubstr("one change at a time"));
    here.cluster_view = nullptr;
    EXPECT_EQ(run("TORC.PLAN JOIN"), kNoCluster);
}

}  // namespace
}  // namespace torc::testing
