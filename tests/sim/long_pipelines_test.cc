// Pipelines that take far longer than cluster-request-timeout wherever each write needs a round trip of its
// own.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

constexpr int kPipelinedWrites = 1000;

class LongPipelines : public SimClusterFixture {
  protected:
    LongPipelines() : SimClusterFixture({.seed = 1, .anti_entropy_seconds = 600}) {
        form(3);
        key_ = keys_of({0, 1}, 1).front();
        for (const unsigned from : {0, 1, 2})
            for (const unsigned to : {0, 1, 2})
                if (from != to) cluster_.net.set_clog(from, to, 4 * kMs);
    }

    template <class Condition>
    bool run_until(int64_t most_us, Condition condition) {
        for (int64_t us = 0; us < most_us && !condition(); us += 5 * kMs) cluster_.run_for(5 * kMs);
        return condition();
    }
    bool has_ended(unsigned machine) { return cluster_.machine(machine).process == nullptr; }
    bool stop(unsigned machine) {
        cluster_.stop(machine);
        return run_until(3 * kS, [&] { return has_ended(machine); });
    }

    /// Sends a pipeline to machine 2, which never coordinates the key.
    Reply increment() {
        std::string lines = "INCR " + key_;
        for (int i = 1; i < kPipelinedWrites; ++i) lines += "\r\nINCR " + key_;
        return send(2, 1, lines);
    }
    static bool is_complete(const Reply& reply) {
        return std::ranges::count(*reply, '\n') == kPipelinedWrites;
    }
    void expect_next_numbers(const Reply& reply) {
        ASSERT_TRUE(run_until(60 * kS, [&] { return is_complete(reply); }));
        const size_t error = reply->find('-');
        ASSERT_EQ(error, std::string::npos) << reply->substr(error, 100);
        std::string expected;
        for (int i = 0; i < kPipelinedWrites; ++i) expected += ":" + std::to_string(++count_) + "\r\n";
        EXPECT_TRUE(*reply == expected);
    }

    std::string key_;
    int count_ = 0;
};

TEST_F(LongPipelines, DoNotHoldUpAPlannedStop) {
    cluster_.stop(0);
    // One of these pipelines meets the moment at which the node steps down.
    while (!has_ended(0) && !HasFailure()) {
        const Reply reply = increment();
        EXPECT_TRUE(run_until(3 * kS, [&] { return is_complete(reply) || has_ended(0); }));
        expect_next_numbers(reply);
    }
}

TEST_F(LongPipelines, OutlastAFallbackCoordinatorThatStopsAsSoonAsTheFirstIsBack) {
    ASSERT_TRUE(stop(0));
    const Reply reply = increment();
    cluster_.run_for(500 * kMs);
    ASSERT_TRUE(cluster_.start(0));
    ASSERT_TRUE(run_until(30 * kS, [&] { return cluster_.is_quiet(); }));
    EXPECT_TRUE(stop(1));
    expect_next_numbers(reply);
}

TEST_F(LongPipelines, WaitForACoordinatorThatWorksThroughThem) {
    // Under this policy even the first replica reads from a quorum before each write.
    const Reply policy = send(0, 1, "CONFIG SET key-policy \"key strict=yes\"");
    cluster_.run_for(2 * kS);
    ASSERT_EQ(*policy, "+OK\r\n");
    expect_next_numbers(increment());
}

}  // namespace
}  // namespace torc
