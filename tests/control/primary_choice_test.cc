#include "control/primary_choice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/ring/ring.h"
#include "control/cluster_snapshot.h"

namespace torc {
namespace {

RingState ring_for_primary(NodeId members) {
    RingState ring = found_ring(77, 3, {1, "dc1", "rack1", 16});
    for (NodeId id = 2; id <= members; ++id)
        ring = finish_move(begin_join(ring, {id, "dc1", "rack1", 16}).value()).value();
    return ring;
}

ClusterPicture picture_for_primary(const RingState& ring) {
    ClusterPicture picture;
    picture.ranges = ranges_of(RingTable(ring));
    picture.primary = picture.ranges.front().owners.front();
    for (const RingMember& member : ring.members) picture.nodes.emplace_back().id = member.id;
    return picture;
}

TEST(PrimaryChoice, ItFollowsTheCoordinatorButIgnoresASuspicion) {
    Topology topology;
    topology.ring = std::make_shared<const RingTable>(ring_for_primary(3));
    const auto owners = topology.ring->owners(0);
    ClusterCore cluster(owners[1], 1, "dc1");
    cluster.settle(0);
    cluster.take(0, 0, cluster.unsettle_count());
    Peer& first = topology.peers.emplace_back();
    first.id = owners[0];
    PrimaryChoice choice;
    const auto seen = [&](Liveness liveness, bool is_catching_up, int64_t now_ms) {
        first.liveness = liveness;
        first.unsettled[0] = is_catching_up;
        ClusterPicture picture;
        choice.fill(picture, topology, cluster, now_ms);
        return std::pair(picture.primary, picture.may_be_named_primary);
    };
    EXPECT_EQ(seen(Liveness::alive, false, 100), std::pair(owners[0], false));
    EXPECT_EQ(seen(Liveness::suspect, false, 200), std::pair(owners[0], true));
    EXPECT_EQ(seen(Liveness::down, false, 300), std::pair(owners[1], true));
    EXPECT_EQ(seen(Liveness::alive, true, 400), std::pair(owners[1], true));
    EXPECT_EQ(seen(Liveness::alive, false, 500), std::pair(owners[0], true));
    EXPECT_EQ(seen(Liveness::alive, false, 400 + PrimaryChoice::kGraceMs), std::pair(owners[0], false));
}

TEST(NextPrimary, ItIsTheNextNodeInSyncAndNoDataMoves) {
    const RingState ring = ring_for_primary(3);
    ClusterPicture picture = picture_for_primary(ring);
    const std::vector<NodeId> owners = picture.ranges.front().owners;
    EXPECT_EQ(next_primary(picture, ring).value(), owners[1]);
    picture.nodes[owners[1] - 1].unsettled_shards = 1;
    EXPECT_EQ(next_primary(picture, ring).value(), owners[2]);
    picture.nodes[owners[2] - 1].liveness = Liveness::down;
    EXPECT_THAT(next_primary(picture, ring).error().message, ::testing::StartsWith("NOGOODSLAVE"));
    picture.primary = owners[1];
    EXPECT_THAT(next_primary(picture, ring).error().message, ::testing::StartsWith("INPROG"));

    const RingTable next(decode_ring(encode_ring(make_first_owner(ring, owners[2]).value())).value());
    EXPECT_THAT(std::vector(next.owners(0).begin(), next.owners(0).end()),
                ::testing::ElementsAre(owners[2], owners[1], owners[0]));
    EXPECT_EQ(next.epoch(), ring.epoch + 1);
}

TEST(NextPrimary, AShardedOrMovingRingHasNone) {
    const RingState sharded = ring_for_primary(4);
    EXPECT_THAT(next_primary(picture_for_primary(sharded), sharded).error().message,
                ::testing::HasSubstr("sharded"));
    const RingState moving = begin_join(ring_for_primary(2), {3, "dc1", "rack1", 16}).value();
    EXPECT_THAT(next_primary(picture_for_primary(moving), moving).error().message,
                ::testing::HasSubstr("joining or leaving"));
}

}  // namespace
}  // namespace torc
