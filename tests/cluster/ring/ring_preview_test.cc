#include "cluster/ring/ring_preview.h"

#include <gtest/gtest.h>

namespace torc {
namespace {
namespace ring_preview_test {

RingMember member(NodeId id) {
    return {id, "dc1", "rack" + std::to_string(id), 16};
}

RingState ring_of(NodeId nodes) {
    RingState ring = found_ring(1, 3, member(1));
    for (NodeId id = 2; id <= nodes; ++id) ring = *finish_move(*begin_join(ring, member(id)));
    return ring;
}

TEST(RingPreview, AFourthNodeTakesItsShareFromTheThreeThatHeldEverything) {
    const auto changes = preview_move(*begin_join(ring_of(3), member(4)));
    ASSERT_EQ(changes.size(), 4u);
    unsigned then = 0;
    for (const ShareChange& change : changes) then += change.then;
    EXPECT_EQ(then, 3 * kShards);
    EXPECT_EQ(changes[0].now, kShards);
    EXPECT_EQ(changes[0].gained, 0u);
    EXPECT_EQ(changes[3].now, 0u);
    EXPECT_EQ(changes[3].gained, changes[3].then);
    EXPECT_NEAR(changes[3].then, 0.75 * kShards, 0.1 * kShards);
}

TEST(RingPreview, WhoLeavesGivesAllToTheOthers) {
    const RingState ring = ring_of(5);
    const auto changes = preview_move(*begin_leave(ring, 2));
    unsigned gained = 0;
    for (const ShareChange& change : changes) gained += change.gained;
    EXPECT_EQ(changes[1].then, 0u);
    EXPECT_GE(gained, changes[1].now);
}

TEST(RingPreview, AReplacementTakesOneNodesPlaceAndNothingElseMoves) {
    const auto changes = preview_move(*begin_replace(ring_of(4), member(9), 2));
    ASSERT_EQ(changes.size(), 5u);
    for (const ShareChange& change : changes) {
        const unsigned then = change.id == 2 ? 0 : change.id == 9 ? changes[1].now : change.now;
        EXPECT_EQ(change.then, then) << change.id;
        EXPECT_EQ(change.gained, change.id == 9 ? then : 0) << change.id;
    }
}

}  // namespace ring_preview_test
}  // namespace
}  // namespace torc
