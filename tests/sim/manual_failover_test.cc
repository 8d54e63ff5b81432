// SENTINEL FAILOVER on a simulated cluster, under clients of all nodes.
#include <gtest/gtest.h>

#include <numeric>

#include "commands/cluster_view.h"
#include "commands/node_view.h"
#include "node/local/core/node_core.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

/// The parameter says whether one node coordinates all keys.
class ManualFailover : public SimClusterFixture, public testing::WithParamInterface<bool> {
  protected:
    ManualFailover() : SimClusterFixture({.threads = 2, .one_coordinator = GetParam()}) {}
    void SetUp() override {
        form(3);
        // The primary is the coordinator of shard 0.
        for (int i = 0; shard_of(key_slot(key_)) != 0; ++i) key_ = "count" + std::to_string(i);
        // Slow links widen the time in which the old primary's writes are in flight.
        for (const unsigned from : {0, 1, 2})
            for (const unsigned to : {0, 1, 2})
                if (from != to) cluster_.net.set_clog(from, to, (2 + 4 * from + 2 * to) * kMs);
    }

    ClusterView& view(unsigned machine) {
        return *cluster_.machine(machine).process->node().core().view->cluster();
    }
    unsigned primary_named_by(unsigned machine) {
        unsigned primary = 0;
        while (cluster_.machine(primary).id != view(machine).picture().primary) ++primary;
        return primary;
    }
    /// Increments the key through each running node, every 20 ms.
    void count_for(int64_t us) {
        for (unsigned round = 0; round * 20 * kMs < us; ++round) {
            for (const unsigned machine : {0, 1, 2})
                if (cluster_.machine(machine).process != nullptr)
                    replies_.push_back(send(machine, 1 + round % 2, "INCR " + key_));
            cluster_.run_for(20 * kMs);
        }
    }

    std::string key_ = "count";
    std::vector<Reply> replies_;
};

TEST_P(ManualFailover, ThePrimaryMovesAndEachWriteCountsOnce) {
    for (const unsigned asked : {0, 1, 2}) {
        const unsigned former = primary_named_by(asked);
        count_for(100 * kMs);
        const Result<void> begun = view(asked).move_primary();
        ASSERT_TRUE(begun) << begun.error().message;
        count_for(1500 * kMs);
        cluster_.run_for(5 * kS);
        EXPECT_NE(primary_named_by(0), former);
        for (const unsigned machine : {1, 2}) EXPECT_EQ(primary_named_by(machine), primary_named_by(0));
    }
    std::vector<size_t> given, expected(replies_.size());
    for (const Reply& reply : replies_) {
        ASSERT_TRUE(reply->starts_with(':')) << *reply;
        given.push_back(std::stoul(reply->substr(1)));
    }
    std::ranges::sort(given);
    std::iota(expected.begin(), expected.end(), 1);
    EXPECT_EQ(given, expected);
}

TEST_P(ManualFailover, TheFormerPrimaryCrashesAndNoAcknowledgedWriteIsLost) {
    const unsigned former = primary_named_by(0), asked = (former + 1) % 3;
    ASSERT_TRUE(view(asked).move_primary());
    count_for(100 * kMs);
    cluster_.crash(former);
    count_for(500 * kMs);
    cluster_.run_for(10 * kS);
    EXPECT_NE(primary_named_by(asked), former);
    const Reply next = send(asked, 1, "INCR " + key_);
    cluster_.run_for(kS);
    ASSERT_TRUE(next->starts_with(':')) << *next;
    const auto acknowledged = static_cast<size_t>(
        std::ranges::count_if(replies_, [](const Reply& reply) { return reply->starts_with(':'); }));
    EXPECT_GT(acknowledged, 0U);
    EXPECT_GT(std::stoul(next->substr(1)), acknowledged);
    EXPECT_LE(std::stoul(next->substr(1)), replies_.size() + 1);
}

INSTANTIATE_TEST_SUITE_P(Coordinators, ManualFailover, testing::Bool());

}  // namespace
}  // namespace torc
