// A node returns with an old ring, because other nodes joined while it was cut off or stopped.
#include <gmock/gmock.h>

#include <set>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

using testing::StartsWith;

class MissedMoves : public SimClusterFixture {
  protected:
    static constexpr unsigned kAbsent = 2, kMachines = 5;
    static constexpr std::string_view kNew = "$3\r\nnew\r\n", kBothNew = "*2\r\n$3\r\nnew\r\n$3\r\nnew\r\n";

    explicit MissedMoves(const std::vector<std::string>& directives = {})
        : SimClusterFixture({.sloppy_quorum = false, .anti_entropy_seconds = 600, .directives = directives}) {
    }

    void SetUp() override {
        form(3);
        keys_ = keys_of({kAbsent}, 30);
        set_all("old");
    }
    void set_all(const std::string& value) {
        std::vector<Reply> replies;
        for (const std::string& key : keys_) replies.push_back(send(0, 1, "SET " + key + " " + value));
        cluster_.run_for(kS);
        for (const Reply& reply : replies) EXPECT_EQ(*reply, "+OK\r\n");
    }
    /// Cuts the absent node's links, including those to machines that start later.
    void cut_off() {
        for (unsigned other = 0; other < kMachines; ++other) {
            cluster_.net.cut(kAbsent, other, true);
            cluster_.net.cut(other, kAbsent, true);
        }
    }
    unsigned start_another_node() {
        const unsigned added = cluster_.add_machine();
        cluster_.machine(added).seeds = cluster_.machine(1).seeds;
        EXPECT_TRUE(cluster_.start(added));
        return added;
    }
    void join_two_nodes_and_overwrite() {
        while (cluster_.size() < kMachines) {
            const unsigned added = start_another_node();
            for (int s = 0; s < 60 && (ring(0).move || ring(0).members.size() <= added); ++s)
                cluster_.run_for(kS);
        }
        ASSERT_FALSE(ring(0).move);
        ASSERT_EQ(ring(0).members.size(), kMachines);
        cluster_.run_for(5 * kS);
        set_all("new");
        cluster_.machine(kAbsent).disk_delay_us = 50 * kMs;  // a node syncs a ring before it uses it
    }
    /// Reads the keys through the returning node every 20 ms, and returns the distinct replies.
    std::set<std::string> replies_during(int64_t duration_us) {
        std::vector<Reply> replies;
        for (int64_t us = 0; us < duration_us; us += 20 * kMs) {
            for (size_t i = 1; i < keys_.size(); ++i) {
                replies.push_back(send(kAbsent, 1, "GET " + keys_[i]));
                replies.push_back(send(kAbsent, 1, "MGET " + keys_[i - 1] + " " + keys_[i]));
            }
            cluster_.run_for(20 * kMs);
        }
        cluster_.run_for(5 * kS);
        std::set<std::string> distinct;
        for (const Reply& reply : replies) distinct.insert(*reply);
        return distinct;
    }
    void expect_no_old_value() {
        EXPECT_THAT(replies_during(3 * kS),
                    Each(AnyOf(kNew, kBothNew, StartsWith("-NOREPLICAS"), StartsWith("-LOADING"))));
        EXPECT_THAT(replies_during(kMs), testing::ElementsAre(kNew, kBothNew));
    }

    std::vector<std::string> keys_;
};

TEST_F(MissedMoves, ANodeThatWasCutOffShowsNoOldValue) {
    cut_off();
    join_two_nodes_and_overwrite();
    cluster_.net.heal();
    expect_no_old_value();
}

TEST_F(MissedMoves, ASuspendedMachineShowsNoOldValue) {
    cluster_.freeze(kAbsent);
    join_two_nodes_and_overwrite();
    cluster_.thaw(kAbsent, true);
    expect_no_old_value();
}

TEST_F(MissedMoves, ARestartedNodeShowsNoOldValue) {
    cluster_.crash(kAbsent);
    join_two_nodes_and_overwrite();
    ASSERT_TRUE(cluster_.start(kAbsent));
    expect_no_old_value();
}

/// The only replica of some keys is cut off when the new node has copied them, so the move ends without it.
class MissedMoveOfTheOnlyCopy : public MissedMoves {
  protected:
    MissedMoveOfTheOnlyCopy() : MissedMoves({"--replication-factor", "1"}) {}

    void join_and_cut_off_before_the_last_step() {
        const unsigned added = start_another_node();
        const auto has_copied = [&] {
            const auto topology = core(added).topology();
            for (ShardId shard = 0; shard < kShards; ++shard)
                if (!ring(added).move ||
                    (topology->ring->will_own(core(added).self, shard) && !core(added).settled(shard)))
                    return false;
            return true;
        };
        for (int n = 0; n < 600'000 && !has_copied(); ++n) cluster_.run_for(50);
        cut_off();
        for (int ms = 0; ms < 30'000 && ring(0).move; ++ms) cluster_.run_for(kMs);
        std::erase_if(keys_, [&](const std::string& key) {
            return !core(0).topology()->ring->owns(cluster_.machine(added).id, shard_of(key_slot(key)));
        });
    }
};

TEST_F(MissedMoveOfTheOnlyCopy, TheFormerReplicaShowsNoOldValue) {
    join_and_cut_off_before_the_last_step();
    ASSERT_TRUE(ring(kAbsent).move);
    ASSERT_GE(keys_.size(), 2u);
    set_all("new");
    EXPECT_THAT(replies_during(10 * kS), Each(StartsWith("-NOREPLICAS")));
    cluster_.net.heal();
    expect_no_old_value();
}

TEST_F(MissedMoveOfTheOnlyCopy, AMoveWaitsForAReplicaThatWasCutOffBeforeIt) {
    cut_off();
    cluster_.run_for(10 * kS);
    start_another_node();
    cluster_.run_for(20 * kS);
    EXPECT_TRUE(ring(0).move);
    EXPECT_THAT(replies_during(kMs), Each(testing::EndsWith("old\r\n")));
}

}  // namespace
}  // namespace torc
