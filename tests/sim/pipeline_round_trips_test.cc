// Counts the round trips between nodes that a pipeline of 100 commands takes, with default settings.
#include <ostream>

#include "tests/sim/pipelines_fixture.h"

namespace torc {
namespace {

struct Limits {
    unsigned nodes;
    bool is_linearizable;
    int64_t set, index, publish, limiter, two_keys;

    friend std::ostream& operator<<(std::ostream& out, const Limits& limits) {
        return out << (limits.is_linearizable ? "Linearizable" : "Quorum") << limits.nodes;
    }
};

class PipelineRoundTrips : public PipelinesFixture, public testing::WithParamInterface<Limits> {
  protected:
    static constexpr int64_t kRoundTripUs = 30 * kMs;
    static constexpr size_t kCommands = 100;

    PipelineRoundTrips()
        : PipelinesFixture(GetParam().nodes,
                           GetParam().is_linearizable ? Lines{"--cluster-linearizable", "yes"} : Lines{}) {
        delay_all_links(kRoundTripUs / 2);
    }

    /// Repeats the patterns, with a new number for `{0}` each time. Returns the count of the slowest node.
    int64_t round_trips(const Lines& patterns) {
        int64_t most = 0;
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) {
            Lines lines;
            for (; lines.size() < kCommands; ++number_)
                for (const std::string& pattern : patterns)
                    lines.push_back(fmt::format(fmt::runtime(pattern), number_));
            cluster_.run_for(3 * kRoundTripUs);
            const int64_t sent_us = cluster_.events.now_us();
            EXPECT_THAT(pipeline(machine, lines), testing::Each(testing::Not(testing::StartsWith("-"))));
            most = std::max(most, (cluster_.events.now_us() - sent_us + kRoundTripUs / 2) / kRoundTripUs);
        }
        fmt::print("{:3} round trips: {}\n", most, fmt::join(patterns, "; "));
        return most;
    }

    int number_ = 0;
};

TEST_P(PipelineRoundTrips, StayWithinTheirLimits) {
    const Limits& limits = GetParam();
    EXPECT_LE(round_trips({"SET k{0} v"}), limits.set);
    EXPECT_LE(round_trips({"HSET object{0} f v", "ZADD index {0} object{0}"}), limits.index);
    EXPECT_LE(round_trips({"SET k{0} v", "PUBLISH news k{0}"}), limits.publish);
    EXPECT_LE(round_trips({"ZREMRANGEBYSCORE r{0} 0 1", "ZCARD r{0}", "ZADD r{0} 2 now", "EXPIRE r{0} 60"}),
              limits.limiter);
    EXPECT_LE(round_trips({"GET r{0}", "INCR r{0}", "EXPIRE r{0} 60", "TTL r{0}"}), limits.limiter);
    EXPECT_LE(round_trips({"MSET a{0} 1 b{0} 2"}), limits.two_keys);
    EXPECT_LE(round_trips({"MSET a{0} 1 b{0} 2", "DEL a{0} b{0}"}), limits.two_keys);
}

INSTANTIATE_TEST_SUITE_P(Rings, PipelineRoundTrips,
                         testing::Values(Limits{3, false, 2, 4, 4, 4, 4}, Limits{5, false, 3, 6, 6, 45, 6},
                                         Limits{3, true, 2, 4, 4, 4, 4}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
