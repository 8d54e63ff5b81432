// One order of owners for all shards: Coordinators::one. How tokens make lists is ring_test.cc's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "cluster/ring/ring.h"

namespace torc {
namespace {
namespace ring_table_test {

using testing::ElementsAreArray;

RingState ring_of(unsigned members, bool one_coordinator) {
    const auto member = [](NodeId id) { return RingMember{id, id % 2 == 0 ? "even" : "odd", "r", 16}; };
    RingState ring =
        found_ring(77, 3, member(2), one_coordinator ? Coordinators::one : Coordinators::automatic);
    for (NodeId id = 4; id <= 2 * members; id += 2) ring = *finish_move(*begin_join(ring, member(id)));
    return ring;
}

std::set<NodeId> first_owners(const RingTable& table) {
    std::set<NodeId> first;
    for (unsigned shard = 0; shard < kShards; ++shard)
        first.insert(table.owners(static_cast<ShardId>(shard)).front());
    return first;
}

TEST(OneCoordinator, StandsFirstInEveryList) {
    EXPECT_EQ(first_owners(RingTable(ring_of(3, false))).size(), 3U);
    const RingTable table(ring_of(3, true));
    EXPECT_TRUE(table.traits().has_one_coordinator);
    EXPECT_EQ(first_owners(table).size(), 1U);
    for (unsigned shard = 0; shard < kShards; ++shard) {
        EXPECT_THAT(table.owners(static_cast<ShardId>(shard)), ElementsAreArray(table.owners(0)));
        EXPECT_EQ(table.walk(static_cast<ShardId>(shard)).size(), 3U);
    }
    for (const NodeId id : {2, 4, 6}) EXPECT_EQ(table.owned(id).count(), kShards);
}

TEST(OneCoordinator, IsThereOnlyWhereEverybodyHoldsEverything) {
    EXPECT_TRUE(RingTable(ring_of(1, false)).traits().has_one_coordinator) << "alone there's nobody else";
    EXPECT_FALSE(RingTable(ring_of(3, false)).traits().has_one_coordinator);
    const RingState three = ring_of(3, true);
    const RingState joining = *begin_join(three, {8, "even", "r", 16});
    const RingTable meanwhile(joining);
    EXPECT_FALSE(meanwhile.traits().has_one_coordinator) << "once the fourth is there each has its share";
    EXPECT_EQ(first_owners(meanwhile).size(), 1U);
    EXPECT_EQ(first_owners(RingTable(*finish_move(joining))).size(), 4U);
    EXPECT_TRUE(RingTable(*abort_move(joining)).traits().has_one_coordinator);
    EXPECT_TRUE(RingTable(*begin_leave(three, 4)).traits().has_one_coordinator)
        << "two are left, with everything";
}

TEST(OneCoordinator, IsThereForEachDatacenter) {
    RingState ring = ring_of(2, true);
    ring = *finish_move(*begin_join(ring, {5, "odd", "r", 16}));
    const RingTable table(ring);
    EXPECT_TRUE(table.traits().has_one_coordinator);
    EXPECT_EQ(table.first_owner(0, "odd"), 5U);
    EXPECT_EQ(table.first_owner(700, "odd"), 5U);
    EXPECT_EQ(table.first_owner(700, "even"), table.first_owner(0, "even"));
}

TEST(OneCoordinator, IsWrittenDownAndOtherRingsStayAsTheyWere) {
    const RingState one = ring_of(3, true), all = ring_of(3, false);
    EXPECT_EQ(*decode_ring(encode_ring(one)), one);
    EXPECT_EQ(*decode_ring(encode_ring(all)), all);
    EXPECT_EQ(encode_ring(all).front(), 1) << "as every release reads it";
    EXPECT_EQ(encode_ring(one).substr(1), encode_ring(all).substr(1));
}

}  // namespace ring_table_test
}  // namespace
}  // namespace torc
