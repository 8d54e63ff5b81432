#include "control/ring/founder_election.h"

#include <gtest/gtest.h>

#include <array>

#include "base/random/rng.h"
#include "tests/control/planes_fixture.h"

namespace torc {
namespace {

/// Three nodes whose messages are delayed, reordered and lost.
struct Founders {
    std::array<FounderElection, 3> nodes{FounderElection(1), FounderElection(2), FounderElection(3)};
    std::array<std::set<NodeId>, 3> peers{{{2, 3}, {1, 3}, {1, 2}}};
    std::set<NodeId> winners;
    std::vector<std::pair<NodeId, Outgoing>> in_flight;

    void step(Rng& rng, uint64_t number) {
        NodeId id = 1 + rng.below(3);
        if (!in_flight.empty() && !rng.one_in(3)) {
            std::swap(in_flight[rng.below(in_flight.size())], in_flight.back());
            const auto [from, message] = in_flight.back();
            in_flight.pop_back();
            id = message.to;
            if (!rng.one_in(10)) nodes[id - 1].on_message(from, message.payload, winners.contains(id));
        } else if (rng.one_in(3)) {
            if (!winners.contains(id)) nodes[id - 1].begin(number, false, 0, rng.one_in(3));
        } else if (nodes[id - 1].on_tick({peers[id - 1], true}, 0)) {
            winners.insert(id);
            nodes[id - 1].end({});
        }
        for (Outgoing& message : nodes[id - 1].take_outgoing())
            in_flight.emplace_back(id, std::move(message));
    }
};

TEST(FounderElection, HasOneWinnerInAnyOrderOfEvents) {
    for (uint64_t seed = 1; seed <= 200; ++seed) {
        Rng rng(seed);
        Founders founders;
        if (seed % 2 == 0) founders.peers[0] = founders.peers[1] = {3};  // two meet only later
        for (uint64_t n = 1; n < 600; ++n) {
            if (n == 200) founders.peers = Founders().peers;
            founders.step(rng, n);
        }
        ASSERT_EQ(founders.winners.size(), 1U) << "seed " << seed;
    }
}

TEST_F(Planes, CreateOnAllSeedsAtOnceFoundsOneCluster) {
    for (const NodeId id : {1, 2, 3}) add(id, {1, 2, 3});
    for (const NodeId id : {1, 2, 3}) ASSERT_EQ(nodes_.at(id).plane->create(true), 1U);
    run_ms(5000);
    for (const NodeId id : {1, 2, 3}) {
        EXPECT_EQ(ring(id).members.size(), 3U);
        EXPECT_EQ(nodes_.at(id).plane->founding_outcome(1).value_or(Result<void>()).has_value(), id == 1);
    }
}

TEST_F(Planes, AFoundingTrialFoundsNothingAndSparesTheNextAttemptItsWait) {
    for (const NodeId id : {1, 2}) add(id, {1, 2, 3, 4});
    const auto succeeds = [&](NodeId id, bool is_trial, int64_t within_ms) {
        const uint64_t number = nodes_.at(id).plane->create(true, is_trial);
        run_ms(within_ms);
        const auto outcome = nodes_.at(id).plane->founding_outcome(number);
        return outcome && *outcome;
    };
    EXPECT_TRUE(succeeds(1, true, 3000));
    EXPECT_TRUE(succeeds(2, true, 1500)) << "the unused trial must have expired";
    for (const NodeId id : {1, 2}) EXPECT_EQ(ring(id).cluster_id, 0U);
    EXPECT_TRUE(succeeds(2, false, 50));
    EXPECT_NE(ring(2).cluster_id, 0U);
}

TEST_F(Planes, TwoSeedsThatCannotReachEachOtherFoundAClusterOnlyByForce) {
    add(1, {2});
    ControlPlane& plane = *nodes_.at(1).plane;
    const uint64_t number = plane.create(false);
    run_ms(11'000);
    EXPECT_FALSE(plane.founding_outcome(number).value_or(Result<void>()));
    EXPECT_EQ(ring(1).cluster_id, 0U);
    plane.create(true);
    run_ms(1500);
    EXPECT_NE(ring(1).cluster_id, 0U);
}

}  // namespace
}  // namespace torc
