// Whole nodes with cut links between them. link_router_test.cc tests the relays by themselves.
#include <fmt/format.h>

#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

class CutLinks : public ClusterModesFixture {
  protected:
    std::string ask_quickly(unsigned machine, const std::string& line) {
        const Reply reply = send(machine, kLane, line);
        run_until(kS, [&] { return !reply->empty(); });
        return *reply;
    }
    std::string why_not_ready(unsigned machine) {
        return cluster_.machine(machine).process->node().why_not_ready();
    }
    std::vector<Term> terms() {
        std::vector<Term> all(kGroups);
        for (GroupId group = 0; group < kGroups; ++group)
            all[group] = (*core(c_).groups)[group].lock()->leadership().term;
        return all;
    }
    void increment_through(unsigned machine) {
        EXPECT_EQ(ask_quickly(machine, "INCR {t}n"), fmt::format(":{}\r\n", ++count_))
            << "machine " << machine;
    }
    void expect_service(unsigned machine) {
        SCOPED_TRACE(fmt::format("machine {}", machine));
        increment_through(machine);
        const std::string count = bulk(std::to_string(count_));
        EXPECT_EQ(ask_quickly(machine, "GET {t}n"), count);
        EXPECT_EQ(ask_quickly(machine, "EVAL \"return redis.call('GET', KEYS[1])\" 1 {t}n"), count);
        for (int key = 0; key < 12; ++key)
            EXPECT_EQ(ask_quickly(machine, fmt::format("SET k{} v", key)), "+OK\r\n");
        EXPECT_THAT(ask_quickly(machine, "KEYS k*"), testing::StartsWith("*12\r\n"));
        EXPECT_EQ(ask_quickly(machine, "DBSIZE"), ":13\r\n");
        EXPECT_EQ(why_not_ready(machine), "");
    }
    /// The cut is between `a_` and `other`.
    void expect_service_across_cut(unsigned other, bool cuts_outgoing, bool cuts_incoming) {
        const Connection waiter = connect(other), subscriber = connect(other);
        write(waiter, {"BLPOP {t}q 0"});
        ask(subscriber, {"SUBSCRIBE news"});
        cluster_.net.cut(a_, other, cuts_outgoing);
        cluster_.net.cut(other, a_, cuts_incoming);
        increment_through(a_);
        const Reply early_read = send(other, kLane, "GET {t}n");
        cluster_.run_for(2 * kS);
        EXPECT_EQ(*early_read, bulk(std::to_string(count_)));
        EXPECT_EQ(ask_quickly(a_, "RPUSH {t}q job"), ":1\r\n");
        EXPECT_THAT(read(waiter, kS), testing::EndsWith(bulk("job")));
        ask_quickly(a_, "PUBLISH news hello");
        EXPECT_THAT(read(subscriber, kS), testing::EndsWith(bulk("hello")));
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) expect_service(machine);
        EXPECT_THAT(ask(other, "CLUSTER INFO"), testing::HasSubstr("members_relayed:1"));
        heal_without_errors(other);
    }
    void heal_without_errors(unsigned other) {
        const Connection watcher = connect(other);  // a WATCH would not survive the reset of a link
        ask(watcher, {"WATCH {t}w"});
        cluster_.net.heal();
        for (int step = 0; step < 50; ++step) {
            increment_through(other);
            cluster_.run_for(100 * kMs);
        }
        EXPECT_THAT(ask(watcher, {"MULTI", "DEL {t}w", "EXEC"}), testing::EndsWith("*1\r\n:0\r\n"));
        EXPECT_THAT(ask(other, "CLUSTER INFO"), testing::HasSubstr("members_relayed:0"));
    }

    int count_ = 0;
};

TEST_P(CutLinks, AllNodesServeAndNoLeaderChanges) {
    const std::vector<Term> before = terms();
    expect_service_across_cut(b_, true, true);
    expect_service_across_cut(b_, true, false);
    unsigned farthest = b_;  // of five nodes, one that is no replica
    for (unsigned machine = 0; machine < cluster_.size(); ++machine)
        if (machine != a_ && machine != b_ && machine != c_) farthest = machine;
    expect_service_across_cut(farthest, false, true);
    EXPECT_TRUE(terms() == before);
}

TEST_P(CutLinks, ANodeThatRestartsDuringACutCatchesUp) {
    cluster_.net.cut(a_, b_, true);
    cluster_.net.cut(b_, a_, true);
    increment_through(a_);
    cluster_.crash(b_);
    ASSERT_TRUE(cluster_.start(b_));
    EXPECT_TRUE(run_until(15 * kS, [&] { return why_not_ready(b_).empty(); }));
    cluster_.run_for(3 * kS);
    expect_service(b_);
    EXPECT_EQ(ask(b_, "FLUSHALL"), "+OK\r\n");
    EXPECT_EQ(ask(a_, "DBSIZE"), ":0\r\n");
}

TEST_P(CutLinks, ANodeThatIsCutOffSoonIsNotReady) {
    for (const auto& [is_mute, is_deaf] : {std::pair{true, true}, {true, false}, {false, true}}) {
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            cluster_.net.cut(b_, other, is_mute);
            cluster_.net.cut(other, b_, is_deaf);
        }
        cluster_.run_for(3 * kS);
        EXPECT_NE(why_not_ready(b_), "") << "mute " << is_mute << ", deaf " << is_deaf;
        increment_through(a_);
        cluster_.net.heal();
        cluster_.run_for(8 * kS);
        EXPECT_EQ(why_not_ready(b_), "");
    }
}

INSTANTIATE_TEST_SUITE_P(Common, CutLinks,
                         testing::Values(ClusterMode{false, true, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(OtherModes, CutLinks,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{true, true, 3},
                                         ClusterMode{false, true, 5}, ClusterMode{false, false, 5},
                                         ClusterMode{true, true, 5}, ClusterMode{true, false, 5}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
