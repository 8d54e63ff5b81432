// A burst is delayed and doesn't fail, and a key without a quorum doesn't make others fail.
#include "tests/sim/pipelines_fixture.h"

namespace torc {
namespace {

using ::testing::Each;
using ::testing::StartsWith;

class Overload : public PipelinesFixture {
  protected:
    Overload() : PipelinesFixture(5) { delay_all_links(5 * kMs); }

    static Lines writes_to(const std::string& key, size_t count) { return Lines(count, "SET " + key + " v"); }
    uint64_t forwards() { return core(0).counters.forwards_sent.load(); }

    const std::string remote_ = keys_of({1}, 1).front();
};

TEST_F(Overload, ABurstStaysUnreadBeyondTheWindow) {
    const uint64_t before = forwards();
    std::vector<Connection> clients;
    for (int i = 0; i < 30; ++i) clients.push_back(begin(0, writes_to(remote_, 1000)));
    const Connection quiet = begin(0, {"GET " + remote_});
    cluster_.run_for(4 * kMs);
    EXPECT_GT(forwards() - before, 1000U);
    EXPECT_LT(forwards() - before, 3000U);
    EXPECT_EQ(replies_of(quiet).size(), 1U);
    EXPECT_LT(forwards() - before, 30'000U);
    for (const Connection& client : clients) EXPECT_EQ(replies_of(client), Lines(1000, "+OK"));
}

/// Each of these commands is larger than the whole window.
TEST_F(Overload, BlockedClientsDoNotFillTheWindow) {
    std::string line = "BLPOP";
    for (int i = 0; i < 5000; ++i) line += fmt::format(" {{{}}}", remote_);
    const Connection first = listen(0, line + " 0"), second = listen(0, line + " 0");
    for (int i = 0; i < 100; ++i) connect(0);
    const int64_t begun_us = cluster_.events.now_us();
    EXPECT_EQ(pipeline(0, writes_to(remote_, 1000)), Lines(1000, "+OK"));
    EXPECT_LT(cluster_.events.now_us() - begun_us, 30 * kMs);
    EXPECT_EQ(*first.received + *second.received, "");
}

/// Machines 3 and 4 die.
class TwoNodesDown : public Overload {
  protected:
    bool has_quorum(const std::string& key) {
        const auto owners = core(0).topology()->ring->owners(shard_of(key_slot(key)));
        return std::ranges::count(owners, cluster_.machine(3).id) +
                   std::ranges::count(owners, cluster_.machine(4).id) <
               2;
    }
    void expect_failures_to_stay_with_their_keys(const std::string& command) {
        Lines keys, lines;
        for (int i = 0; i < 200; ++i) {
            keys.push_back("k" + std::to_string(i));
            lines.push_back(command + " " + keys.back());
        }
        const Lines replies = pipeline(0, lines);
        ASSERT_EQ(replies.size(), keys.size());
        Lines with_quorum, without;
        for (size_t i = 0; i < keys.size(); ++i)
            (has_quorum(keys[i]) ? with_quorum : without).push_back(replies[i]);
        EXPECT_THAT(with_quorum, Each(testing::Not(StartsWith("-")))) << command;
        EXPECT_THAT(without,
                    testing::AllOf(testing::Not(testing::IsEmpty()), Each(StartsWith("-NOREPLICAS"))))
            << command;
    }
    void crash_both() {
        for (const unsigned machine : {3U, 4U}) cluster_.crash(machine);
    }
};

TEST_F(TwoNodesDown, KeysWithoutAQuorumFailAtOnceAndAlone) {
    crash_both();
    cluster_.run_for(20 * kS);
    const int64_t begun_us = cluster_.events.now_us();
    expect_failures_to_stay_with_their_keys("GET");
    expect_failures_to_stay_with_their_keys("INCR");
    EXPECT_LT(cluster_.events.now_us() - begun_us, 200 * kMs);
}

TEST_F(TwoNodesDown, ReadsFailAloneWhileTheNodesAreSuspects) {
    crash_both();
    cluster_.run_for(1500 * kMs);
    ASSERT_EQ(core(0).topology()->peer(cluster_.machine(3).id)->liveness, Liveness::suspect);
    expect_failures_to_stay_with_their_keys("GET");
}

TEST_F(TwoNodesDown, WritesFailAloneWhileTheNodesAreSuspects) {
    crash_both();
    cluster_.run_for(1500 * kMs);
    expect_failures_to_stay_with_their_keys("INCR");
}

}  // namespace
}  // namespace torc
