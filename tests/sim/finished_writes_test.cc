// A forwarded write whose coordinator fails gets its true reply or -INDOUBT, and never takes effect twice.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <set>
#include <span>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class FinishedWrites : public SimClusterFixture {
  protected:
    static constexpr unsigned kCoordinator = 0, kThird = 1, kOrigin = 2;

    explicit FinishedWrites(const SimCluster::Options& options = {.anti_entropy_seconds = 600})
        : SimClusterFixture(options) {
        form(3);
        key_ = coordinated_keys(1).front();
    }

    std::vector<std::string> coordinated_keys(size_t count) {
        std::vector<std::string> keys;
        const auto topology = core(kOrigin).topology();
        for (int i = 0; keys.size() < count; ++i) {
            const std::string key = "key" + std::to_string(i);
            if (topology->ring->first_owner(shard_of(key_slot(key)), core(kOrigin).datacenter) ==
                cluster_.machine(kCoordinator).id)
                keys.push_back(key);
        }
        return keys;
    }
    std::string await(const Reply& reply) {
        for (int n = 0; n < 5000 && reply->empty(); ++n) cluster_.run_for(kMs);
        return *reply;
    }
    std::string call(unsigned machine, const std::string& line) { return await(send(machine, 1, line)); }
    uint64_t finished() { return core(kOrigin).counters.writes_finished.load(); }

    /// The coordinator runs the commands, but only the origin gets its merges, and no acknowledgement
    /// returns. {0} stands for the key.
    Reply send_and_stall(const std::string& lines) {
        cluster_.net.cut(kCoordinator, kThird, true);
        const Reply reply = send(kOrigin, 1, fmt::format(fmt::runtime(lines), key_));
        cluster_.run_for(100);
        cluster_.net.set_clog(kOrigin, kCoordinator, 60 * kS);
        cluster_.run_for(20 * kMs);
        return reply;
    }
    std::string after_crash(const Reply& reply) {
        cluster_.crash(kCoordinator);
        cluster_.run_for(3 * kS);
        return *reply;
    }

    std::string key_;
};

TEST_F(FinishedWrites, BothSurvivorsHaveTheWriteWhenTheClientIsAnswered) {
    const Reply reply = send_and_stall("INCRBY {0} 7");
    ASSERT_EQ(*reply, "");
    cluster_.crash(kCoordinator);
    EXPECT_EQ(await(reply), ":7\r\n");
    EXPECT_THAT(call(kOrigin, "INFO everything"), HasSubstr("finished_writes:1\r\n"));
    cluster_.crash(kOrigin);
    const Reply own_copy = send(kThird, 1, "READONLY\r\nGET " + key_);
    cluster_.run_for(10 * kMs);
    EXPECT_EQ(*own_copy, "+OK\r\n$1\r\n7\r\n");
}

TEST_F(FinishedWrites, AHealthyCoordinatorAnswersItself) {
    EXPECT_EQ(call(kOrigin, "INCR " + key_), ":1\r\n");
    cluster_.run_for(kS);
    EXPECT_EQ(finished(), 0u);
}

TEST_F(FinishedWrites, TheDeadCoordinatorsCopyDoesNotCount) {
    const Reply reply = send_and_stall("INCR {0}");
    cluster_.freeze(kThird);
    EXPECT_THAT(after_crash(reply), StartsWith("-INDOUBT"));
}

TEST_F(FinishedWrites, TheLevelAllStaysInDoubt) {
    EXPECT_EQ(call(kCoordinator, "CONFIG SET write-consistency all"), "+OK\r\n");
    EXPECT_THAT(after_crash(send_and_stall("INCR {0}")), StartsWith("-INDOUBT"));
}

TEST_F(FinishedWrites, AReplicaThatHasFencedTheCoordinatorRefuses) {
    const Reply reply = send_and_stall("INCR {0}");
    const NodeId coordinator = cluster_.machine(kCoordinator).id;
    core(kThird).doubted.doubt(coordinator, core(kThird).topology()->peer(coordinator)->incarnation);
    EXPECT_THAT(after_crash(reply), StartsWith("-INDOUBT"));
}

TEST_F(FinishedWrites, AReplyThatShowsAnUnchangedKeyStaysInDoubt) {
    const Reply reply = send_and_stall("SADD {{{0}}}from a\r\nSUNIONSTORE {{{0}}}to {{{0}}}from");
    EXPECT_THAT(after_crash(reply), StartsWith(":1\r\n-INDOUBT"));
}

TEST_F(FinishedWrites, AWriteOfSeveralKeysIsFinishedWhole) {
    EXPECT_EQ(call(kOrigin, fmt::format("RPUSH {{{0}}}from a b", key_)), ":2\r\n");
    const Reply reply =
        send_and_stall("LMOVE {{{0}}}from {{{0}}}to LEFT LEFT\r\nLLEN {{{0}}}from\r\nLLEN {{{0}}}to");
    EXPECT_EQ(after_crash(reply), "$1\r\na\r\n:1\r\n:1\r\n");
}

TEST_F(FinishedWrites, DeltasAreFinishedInTheirOrder) {
    std::string push = "RPUSH " + key_;
    for (int i = 0; i < 2000; ++i) push += fmt::format(" job{}", i);
    EXPECT_EQ(call(kCoordinator, push), ":2000\r\n");
    cluster_.run_for(kS);
    const uint64_t deltas_before = core(kCoordinator).counters.patches_sent.load();
    const Reply reply = send_and_stall("LPOP {0}\r\nLPOP {0}\r\nLLEN {0}");
    EXPECT_GT(core(kCoordinator).counters.patches_sent.load(), deltas_before);
    EXPECT_EQ(after_crash(reply), "$4\r\njob0\r\n$4\r\njob1\r\n:1998\r\n");
}

TEST_F(FinishedWrites, AWriteBehindAnUnansweredReadStaysInDoubt) {
    // The read isn't sent again, since it would see the second write.
    const Reply reply = send_and_stall("INCR {0}\r\nGET {0}\r\nINCR {0}");
    EXPECT_THAT(after_crash(reply), testing::AllOf(StartsWith(":1\r\n-TRYAGAIN"), HasSubstr("-INDOUBT")));
}

/// Each datacenter has a coordinator, so the third machine can write the key without fencing the first.
class FinishedWritesWithARival : public FinishedWrites {
  protected:
    FinishedWritesWithARival() : FinishedWrites({.datacenters = 2, .anti_entropy_seconds = 600}) {}
};

TEST_F(FinishedWritesWithARival, AWriteOfAnotherKeyDoesNotMatter) {
    const Reply reply = send_and_stall("SET {0} first NX");
    EXPECT_EQ(call(kThird, "SET other second NX"), "+OK\r\n");
    EXPECT_EQ(after_crash(reply), "+OK\r\n");
}

TEST_F(FinishedWritesWithARival, OnlyOneOfTwoRacingWritesIsAcknowledged) {
    const Reply reply = send_and_stall("SET {0} first NX");
    EXPECT_EQ(call(kThird, "SET " + key_ + " second NX"), "+OK\r\n");
    EXPECT_THAT(after_crash(reply), StartsWith("-INDOUBT"));
}

struct CoordinatorFailure {
    const char* name;
    void (SimCluster::*strike)(unsigned);
    bool always_sync;
    unsigned threads;
};

class FinishedWritesAtEveryStep : public FinishedWrites,
                                  public testing::WithParamInterface<CoordinatorFailure> {
  protected:
    static constexpr size_t kSteps = 60;
    static constexpr int64_t kStepUs = 40;  // a message takes 100 to 500 us, and a sync 100 us

    struct Step {
        std::string key;
        Reply incr, pop, shared_incr;
    };

    FinishedWritesAtEveryStep()
        : FinishedWrites({.always_sync = GetParam().always_sync,
                          .anti_entropy_seconds = 600,
                          .threads = GetParam().threads}) {}

    static bool is_in_doubt(const Reply& reply) { return reply->starts_with("-INDOUBT"); }

    void expect_one_effect(const std::vector<Step>& steps, unsigned machine) {
        std::vector<Reply> states;
        for (const Step& step : steps)
            states.push_back(send(machine, 1, fmt::format("GET {{{0}}}n\r\nLLEN {{{0}}}jobs", step.key)));
        cluster_.run_for(kS);
        for (size_t i = 0; i < steps.size(); ++i) {
            const std::string& state = *states[i];
            EXPECT_TRUE(state.starts_with("$1\r\n1\r\n") ||
                        (is_in_doubt(steps[i].incr) && state.starts_with("$-1")))
                << i << ": " << state;
            EXPECT_TRUE(state.ends_with(":2\r\n") || (is_in_doubt(steps[i].pop) && state.ends_with(":3\r\n")))
                << i << ": " << state;
        }
    }

    void expect_true_or_in_doubt(const std::vector<Step>& steps) {
        for (const Step& step : steps) {
            EXPECT_THAT(*step.incr, testing::AnyOf(":1\r\n", StartsWith("-INDOUBT")));
            EXPECT_THAT(*step.pop, testing::AnyOf("$1\r\na\r\n", StartsWith("-INDOUBT")));
            EXPECT_TRUE(is_in_doubt(step.shared_incr) ||
                        (step.shared_incr->starts_with(':') && numbers_.insert(*step.shared_incr).second));
            for (const Reply& reply : {step.incr, step.pop, step.shared_incr})
                in_doubt_ += is_in_doubt(reply) ? 1 : 0;
        }
    }

    void fail_under_load(std::span<const std::string> keys);

    size_t in_doubt_ = 0;
    std::set<std::string> numbers_;  // that the shared counter has issued
};

/// Commands begin 40 us apart, so the one failure finds some at each step between forward and reply.
void FinishedWritesAtEveryStep::fail_under_load(std::span<const std::string> keys) {
    std::vector<Step> steps;
    for (const std::string& key : keys) {
        steps.push_back({key, nullptr, nullptr, nullptr});
        send(kCoordinator, 1, fmt::format("RPUSH {{{}}}jobs a b c", key));
    }
    cluster_.run_for(kS);
    unsigned lane = 0;
    for (Step& step : steps) {
        lane = lane % GetParam().threads + 1;
        step.incr = send(kOrigin, lane, fmt::format("INCR {{{}}}n", step.key));
        step.pop = send(kOrigin, lane, fmt::format("LPOP {{{}}}jobs", step.key));
        step.shared_incr = send(kOrigin, lane, "INCR " + key_);
        cluster_.run_for(kStepUs);
    }
    (cluster_.*GetParam().strike)(kCoordinator);
    cluster_.run_for(4 * kS);

    expect_true_or_in_doubt(steps);
    expect_one_effect(steps, kThird);
    EXPECT_TRUE(numbers_.insert(call(kThird, "INCR " + key_)).second) << "a number was issued twice";

    if (cluster_.machine(kCoordinator).frozen)
        cluster_.thaw(kCoordinator);
    else
        ASSERT_TRUE(cluster_.start(kCoordinator));
    cluster_.run_for(kS);
    for (int n = 0; n < 300 && !cluster_.is_quiet(); ++n) cluster_.run_for(100 * kMs);
    ASSERT_TRUE(cluster_.is_quiet());
    expect_one_effect(steps, kCoordinator);
    cluster_.run_for(3 * kS);  // until the coordinator trusts its copy again
}

TEST_P(FinishedWritesAtEveryStep, TheReplyIsTrueOrInDoubt) {
    // A crash finishes nothing if the broken link is noticed before a delayed frame with the merges arrives.
    constexpr size_t kMinRounds = 2, kMaxRounds = 12;
    const std::vector<std::string> keys = coordinated_keys(kSteps * kMaxRounds);
    for (size_t round = 0; round < kMaxRounds && (round < kMinRounds || finished() == 0); ++round)
        ASSERT_NO_FATAL_FAILURE(fail_under_load(std::span(keys).subspan(round * kSteps, kSteps)));
    RecordProperty("finished", std::to_string(finished()));
    RecordProperty("in_doubt", std::to_string(in_doubt_));
    EXPECT_GT(finished(), 0u);
    EXPECT_GT(in_doubt_, 0u) << "the last commands can't have run";
}

INSTANTIATE_TEST_SUITE_P(Failures, FinishedWritesAtEveryStep,
                         testing::Values(CoordinatorFailure{"Crash", &SimCluster::crash, false, 1},
                                         CoordinatorFailure{"CrashWithThreads", &SimCluster::crash, true, 2},
                                         CoordinatorFailure{"PowerLoss", &SimCluster::power_loss, true, 1},
                                         CoordinatorFailure{"Freeze", &SimCluster::freeze, false, 2}),
                         [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace torc
