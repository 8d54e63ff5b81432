#include "control/ring/handoff_tracker.h"

#include <gmock/gmock.h>

namespace torc {
namespace {

RingState ring_of_three(Coordinators coordinators) {
    RingState ring = found_ring(7, 3, {1, "", "", 4});
    for (NodeId id = 2; id <= 3; ++id) ring = finish_move(begin_join(ring, {id, "", "", 4}).value()).value();
    ring.coordinators = coordinators;
    ring.epoch += coordinators == Coordinators::one ? 1 : 0;
    return ring;
}

class Handoffs : public testing::Test {
  protected:
    Handoffs() {
        placement.set({{"one", 1}, {"two", 2}});
        tracker.on_ring(spread, united, placement);
    }
    ShardSet awaited_from(NodeId node) const {
        const auto at = std::ranges::find(tracker.former_replicas(), node, &FormerReplica::node);
        return at == tracker.former_replicas().end() ? ShardSet() : at->shards;
    }

    const RingTable spread{ring_of_three(Coordinators::all)}, united{ring_of_three(Coordinators::one)};
    const NodeId coordinator = united.owners(0)[0], second = united.owners(0)[1];
    KeyPlacement placement;
    HandoffTracker tracker;
};

TEST_F(Handoffs, OnlyAReplicaThatNoNewQuorumReplacesIsAwaited) {
    EXPECT_THAT(tracker.former_replicas(), testing::Each(testing::Field(&FormerReplica::copies, 1)));
    EXPECT_TRUE(awaited_from(coordinator).none());
    for (ShardId shard = 0; shard < kShards; ++shard)
        EXPECT_EQ(awaited_from(second)[shard], spread.owners(shard)[0] == second) << shard;
}

TEST_F(Handoffs, OnlyAWholeReportAboutThePresentRingCounts) {
    const ShardSet awaited = awaited_from(second), unfinished = ~ShardSet() << kShards / 2;
    const std::string report = HandoffTracker::report(united, unfinished);
    EXPECT_TRUE(tracker.take_changed());
    tracker.on_report(united, second, HandoffTracker::report(spread, {}));
    for (size_t n = 0; n < report.size(); ++n) tracker.on_report(united, second, report.substr(0, n));
    EXPECT_FALSE(tracker.take_changed());
    tracker.on_report(united, second, report);
    EXPECT_EQ(awaited_from(second), awaited & unfinished);
}

TEST_F(Handoffs, SwitchingBackAwaitsTheCoordinatorInstead) {
    tracker.on_ring(united, spread, placement);
    ASSERT_EQ(tracker.former_replicas().size(), 1U);
    EXPECT_TRUE(awaited_from(coordinator).any());
}

TEST_F(Handoffs, AMoveNeedsNoHandoffAndHidesNoSwitch) {
    const RingState two = force_remove(spread.state(), 3).value();
    const RingTable moving(begin_join(two, {4, "", "", 4}).value());
    for (RingState next : {moving.state(), finish_move(moving.state()).value(), two}) {
        const RingTable unswitched(next);
        tracker = {};
        tracker.on_ring(moving, unswitched, placement);
        EXPECT_TRUE(tracker.former_replicas().empty());
        next.coordinators = Coordinators::one;
        tracker.on_ring(moving, RingTable(next), placement);
        for (ShardId shard = 0; shard < kShards; ++shard) {
            const NodeId holder = unswitched.owners(shard)[0];
            ASSERT_EQ(awaited_from(holder)[shard], holder != unswitched.owners(0)[0]) << shard;
        }
    }
}

TEST_F(Handoffs, ARemovedNodeIsNotAwaited) {
    tracker.on_ring(united, RingTable(force_remove(united.state(), second).value()), placement);
    EXPECT_TRUE(awaited_from(second).none());
}

TEST_F(Handoffs, ARestartKeepsThem) {
    const ShardSet awaited = awaited_from(second);
    const std::string saved = std::exchange(tracker, {}).save();
    tracker.restore(saved);
    tracker.on_ring(RingTable(RingState{}), united, placement);
    EXPECT_EQ(awaited_from(second), awaited);
    EXPECT_THAT(tracker.former_replicas(), testing::Each(testing::Field(&FormerReplica::was_absent, true)));
}

}  // namespace
}  // namespace torc
