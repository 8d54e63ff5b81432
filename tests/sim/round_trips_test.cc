// Counts the round trips between nodes that a command waits for, on a network that is far slower than all
// else.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

/// The parameter says whether keys are linearizable. Both levels must take the same number of round trips.
class RoundTrips : public LeaderClientsFixture, public ::testing::WithParamInterface<bool> {
  protected:
    static constexpr int64_t kRoundTripUs = 60 * kMs;

    static SimCluster::Options options() {
        SimCluster::Options result = all_keys_linearizable();
        if (!GetParam()) result.founder_directives = {"--cluster-coordinators", "one"};
        result.directives = {"--read-leases", "no"};
        return result;
    }
    RoundTrips() : LeaderClientsFixture(options()) {
        const NodeId first = core(0).topology()->ring->owners(shard_of(key_slot("k")))[0];
        while (cluster_.machine(a_).id != first) ++a_;
        b_ = (a_ + 1) % 3;
        if (GetParam()) find_roles();
        for (unsigned from = 0; from < 3; ++from)
            for (unsigned to = 0; to < 3; ++to) cluster_.net.set_clog(from, to, kRoundTripUs / 2);
    }

    int64_t round_trips(unsigned machine, const std::string& commands, const std::string& reply) {
        const Connection connection = connect(machine);
        cluster_.run_for(3 * kRoundTripUs);
        const int64_t sent_us = cluster_.events.now_us();
        write(connection, {commands});
        EXPECT_TRUE(run_until(kS, [&] { return *connection.received == reply; })) << *connection.received;
        return (cluster_.events.now_us() - sent_us + kRoundTripUs / 2) / kRoundTripUs;
    }
};

TEST_P(RoundTrips, AForwardedWriteTakesTwoAndAllElseOne) {
    EXPECT_EQ(round_trips(a_, "SET k 1", "+OK\r\n"), 1);
    EXPECT_EQ(round_trips(a_, "GET k", bulk("1")), 1);
    EXPECT_EQ(round_trips(b_, "SET k 2", "+OK\r\n"), 2);
    EXPECT_EQ(round_trips(b_, "GET k", bulk("2")), 1);
}

/// A quorum read runs again if digests differ. Unless it has one key, it must not see a later write then.
class QuorumRoundTrips : public RoundTrips {};

TEST_P(QuorumRoundTrips, AWriteWaitsOnlyForReadsOfSeveralKeys) {
    ASSERT_EQ(round_trips(a_, "MSET x 1 y 1", "+OK\r\n"), 1);
    const std::string one = bulk("1");
    EXPECT_EQ(round_trips(a_, "GET x\r\nSET y 1", one + "+OK\r\n"), 1);
    EXPECT_EQ(round_trips(a_, "GET y\r\nSET y 1", one + "+OK\r\n"), 1);
    EXPECT_EQ(round_trips(a_, "MGET x y\r\nSET y 1", "*2\r\n" + one + one + "+OK\r\n"), 2);
    EXPECT_EQ(round_trips(a_, "GET y\r\nEVAL \"return redis.call('SET', 'y', 1)\" 1 x", one + "+OK\r\n"), 1);
    const std::string transaction = "MULTI\r\nSET x 1\r\nSET y 1\r\nEXEC";
    const std::string replies = "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n";
    EXPECT_EQ(round_trips(a_, "GET y\r\n" + transaction, one + replies), 1);
}

TEST_P(QuorumRoundTrips, PatchesOfSeveralShardsTakeOne) {
    const std::string value(3000, 'v');
    ASSERT_EQ(round_trips(a_, "MSET x " + value + " y " + value, "+OK\r\n"), 1);
    const uint64_t patches = core(a_).counters.patches_sent.load();
    EXPECT_EQ(round_trips(a_, "MULTI\r\nSET x " + value + "1\r\nSET y " + value + "2\r\nEXEC",
                          "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n"),
              1);
    EXPECT_GT(core(a_).counters.patches_sent.load(), patches);
    EXPECT_EQ(core(a_).counters.patches_unlike.load(), 0U);
}

/// Only the coordinator's copy never has a part of a transaction.
TEST_P(QuorumRoundTrips, AReadOfSeveralKeysGoesToTheCoordinator) {
    EXPECT_EQ(round_trips(b_, "EXISTS x", ":0\r\n"), 1);
    EXPECT_EQ(round_trips(b_, "EXISTS x y", ":0\r\n"), 2);
}

INSTANTIATE_TEST_SUITE_P(Leaderless, QuorumRoundTrips, ::testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Levels, RoundTrips, ::testing::Bool(),
                         [](const auto& level) { return level.param ? "linearizable" : "quorum"; });

}  // namespace
}  // namespace torc
