// Planned stops and restarts of a simulated cluster, under clients that always have commands in flight.
#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

/// The parameter is the seed.
class Handovers : public SimClusterFixture, public testing::WithParamInterface<uint64_t> {
  protected:
    Handovers() : SimClusterFixture({.seed = GetParam(), .anti_entropy_seconds = 60, .threads = 2}) {
        form(3);
    }

    bool runs(unsigned machine) { return cluster_.machine(machine).process != nullptr; }
    template <class Condition>
    bool run_until(int64_t most_us, Condition condition) {
        for (int64_t us = 0; us < most_us && !condition(); us += 10 * kMs) cluster_.run_for(10 * kMs);
        return condition();
    }

    /// Sends the command again after each reply, until `is_loaded_` is false.
    void repeat(unsigned machine, unsigned lane, const std::string& line, std::vector<std::string>& replies) {
        SimProcess* const process = cluster_.machine(machine).process.get();
        process->loop(lane).post([this, process, lane, line, &replies] {
            auto session = std::make_shared<std::weak_ptr<SimSession>>();
            const auto ask = [process, lane, line, session] {
                if (session->expired()) return;
                process->loop(lane).post([line, session] { session->lock()->input(line + "\r\n"); });
            };
            *session = process->connect(lane, [this, ask, &replies](const std::string& reply) {
                replies.push_back(reply);
                if (is_loaded_) cluster_.events.after(kMs, ask);
            });
            ask();
        });
    }

    bool is_loaded_ = false;
};

TEST_P(Handovers, AStopAndARestartFailNoCommandAndLoseNoItem) {
    const std::string tag = "{" + keys_of({0}, 1).front() + "}";
    // Slow links widen the time in which the old coordinator's writes are in flight.
    for (const unsigned from : {0, 1, 2})
        for (const unsigned to : {0, 1, 2})
            if (from != to) cluster_.net.set_clog(from, to, (2 + 9 * cluster_.rng.below(3)) * kMs);
    std::vector<std::string> counts, pushes, pops;
    is_loaded_ = true;
    for (const unsigned machine : {1, 2}) {
        for (const unsigned lane : {1, 2}) repeat(machine, lane, "INCR " + tag + "count", counts);
        repeat(machine, 1, "LPUSH " + tag + "jobs job", pushes);
    }
    for (const unsigned machine : {0, 1, 2}) repeat(machine, 2, "BRPOP " + tag + "jobs 0", pops);
    cluster_.run_for(300 * kMs);

    cluster_.stop(0);
    ASSERT_TRUE(run_until(2 * kS, [&] { return !runs(0); }));
    cluster_.run_for(500 * kMs);
    ASSERT_TRUE(cluster_.start(0));
    ASSERT_TRUE(run_until(30 * kS, [&] { return cluster_.is_quiet(); }));
    cluster_.run_for(500 * kMs);
    is_loaded_ = false;
    cluster_.run_for(2 * kS);
    const Reply left = send(1, 1, "LLEN " + tag + "jobs");
    cluster_.run_for(kS);

    for (const auto* const replies : {&counts, &pushes, &pops})
        for (const std::string& reply : *replies) ASSERT_FALSE(reply.starts_with('-')) << reply;
    EXPECT_EQ(*left, ":" + std::to_string(pushes.size() - pops.size()) + "\r\n");
    std::vector<size_t> given, expected(counts.size());
    for (const std::string& reply : counts) given.push_back(std::stoul(reply.substr(1)));
    std::ranges::sort(given);
    std::iota(expected.begin(), expected.end(), 1);
    EXPECT_EQ(given, expected);
    EXPECT_GT(pops.size(), 20u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Handovers, testing::Range<uint64_t>(1, 5));

class BoundedHandovers : public Handovers {};

TEST_P(BoundedHandovers, AllNodesStopAtOnce) {
    for (const unsigned machine : {0, 1, 2}) cluster_.stop(machine);
    EXPECT_TRUE(run_until(2 * kS, [&] { return !runs(0) && !runs(1) && !runs(2); }));
}

TEST_P(BoundedHandovers, ANodeWhosePeersAreFrozenStops) {
    for (const unsigned machine : {1, 2}) cluster_.freeze(machine);
    cluster_.stop(0);
    EXPECT_TRUE(run_until(10'100 * kMs, [&] { return !runs(0); }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, BoundedHandovers, testing::Values(1));

/// Each new link announces the second port. A restarted node therefore publishes topologies while it has
/// heard from a peer, but still lacks that peer's facts.
class RestartWithTwoPorts : public SimClusterFixture {
  protected:
    RestartWithTwoPorts() : SimClusterFixture({.directives = {"--cluster-client-port", "7379"}}) { form(3); }
};

/// A fence would fail the peer's writes in flight, and make it catch up on all its shards.
TEST_F(RestartWithTwoPorts, FencesNoHealthyPeer) {
    const auto fences = [this] { return core(1).doubts_heard() + core(2).doubts_heard(); };
    const uint64_t before = fences();
    for (int round = 0; round < 8; ++round) {
        for (const unsigned peer : {1, 2})
            cluster_.net.set_clog(0, peer, (20 + cluster_.rng.below(20)) * kMs);
        cluster_.stop(0);
        cluster_.run_for(3 * kS);
        ASSERT_TRUE(cluster_.start(0));
        cluster_.run_for(3 * kS);
        ASSERT_EQ(fences(), before) << round;
    }
}

}  // namespace
}  // namespace torc
