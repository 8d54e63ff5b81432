// A forwarded read keeps its place among the writes of its pipeline when a node or a link fails.
#include <fmt/format.h>

#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

using ::testing::AnyOf;
using ::testing::StartsWith;

/// Default settings. `a_` coordinates the keys, and the client uses `b_`.
class PipelinedReads : public LeaderClientsFixture {
  protected:
    using Lines = std::vector<std::string>;

    PipelinedReads() : LeaderClientsFixture({.anti_entropy_seconds = 60, .threads = 2}) {
        b_ = 1, c_ = 2;
        keys_ = keys_of({a_}, 3);
    }

    void fill() {
        ASSERT_TRUE(run_until(30 * kS, [this] { return cluster_.is_quiet(); }));
        cluster_.run_for(3 * kS);
        for (const std::string& key : keys_) ASSERT_EQ(ask(b_, "SET " + key + " old"), "+OK\r\n");
    }
    /// A write in flight makes `b_` forward the reads behind it. Its reply is the first.
    Connection send_behind_write(Lines lines) {
        lines.insert(lines.begin(), "SET " + keys_[2] + " v");
        lines.emplace_back("PING");
        const Connection client = connect(b_);
        write(client, lines);
        return client;
    }
    std::string replies_of(const Connection& client) {
        const std::string& all = *client.received;
        EXPECT_TRUE(run_until(10 * kS, [&] { return all.ends_with("+PONG\r\n"); })) << all;
        return all.substr(all.find('\n') + 1);
    }
    /// The coordinator runs and replicates the commands, but its replies don't arrive.
    template <class Fault>
    std::string lose_replies(const Lines& lines, Fault fault) {
        fill();
        cluster_.net.cut(a_, b_, true);
        const Connection client = send_behind_write(lines);
        cluster_.run_for(60 * kMs);
        fault();
        cluster_.net.heal();
        return replies_of(client);
    }
    static auto is_old_or_refused() { return AnyOf(StartsWith(bulk("old")), StartsWith("-TRYAGAIN")); }

    std::vector<std::string> keys_;
};

TEST_F(PipelinedReads, NeverShowTheWriteBehindThem) {
    const std::string& key = keys_[0];
    const auto break_link = [this] { break_client_links(b_); };
    for (Lines lines : {Lines{"DEL " + key}, Lines{"MULTI", "DEL " + key, "EXEC"},
                        Lines{fmt::format("DEL {} {}", key, keys_[1])},
                        Lines{fmt::format("EVAL \"redis.call('del', KEYS[1])\" 1 {}", key)}}) {
        SCOPED_TRACE(lines.front());
        lines.insert(lines.begin(), "GET " + key);
        EXPECT_THAT(lose_replies(lines, break_link), is_old_or_refused());
    }
    const Lines lines = {"GET " + key, "DEL " + key};
    const auto cut_off = [this] {
        isolate(b_);
        cluster_.run_for(kS);
    };
    const auto freeze = [this] {
        cluster_.freeze(b_);
        cluster_.run_for(kS);
        cluster_.thaw(b_);
    };
    EXPECT_THAT(lose_replies(lines, cut_off), is_old_or_refused()) << "cut off";
    EXPECT_THAT(lose_replies(lines, freeze), is_old_or_refused()) << "frozen";
    EXPECT_THAT(lose_replies({"GET " + keys_[1], "DEL " + key}, break_link), StartsWith(bulk("old")));
    EXPECT_THAT(lose_replies(lines, [this] { cluster_.crash(a_); }), is_old_or_refused()) << "replaced";
}

/// A read whose digests differ runs again on the coordinator, and a script need not name its keys.
TEST_F(PipelinedReads, HoldBackATransactionWithoutKeys) {
    ASSERT_EQ(ask(a_, "LMPOP 2 {a}x {b}x LEFT"), "*-1\r\n");  // makes it the one coordinator
    fill();
    const std::string& key = keys_[0];
    for (const unsigned machine : {b_, c_}) cluster_.net.cut(machine, a_, true);
    const Connection client = connect(a_);
    write(client, {"GET " + key, "MULTI", fmt::format("EVAL \"redis.call('del', '{}')\" 0", key), "EXEC"});
    cluster_.run_for(20 * kMs);
    break_client_links(a_);
    cluster_.net.heal();
    EXPECT_THAT(read(client), StartsWith(bulk("old")));
}

}  // namespace
}  // namespace torc
