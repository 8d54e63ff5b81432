// Whole nodes whose frames travel in tiny pieces, so that a value of some kilobytes takes seconds.
#include <fmt/format.h>

#include <future>

#include "node/node_level_host.h"
#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace {

class LargeFrames : public ClusterModesFixture {
  protected:
    static constexpr size_t kPiece = 256;
    static constexpr int64_t kDelayUs = 50 * kMs;
    /// One window per round trip.
    static constexpr size_t kBytesPerSecond = PieceStream::kWindowPieces * kPiece * kS / (2 * kDelayUs);

    LargeFrames() : ClusterModesFixture(kPiece) {}

    void slow_down() {
        for (unsigned from = 0; from < cluster_.size(); ++from)
            for (unsigned to = 0; to < cluster_.size(); ++to) cluster_.net.set_clog(from, to, kDelayUs);
    }
    static std::string set_command(const std::string& value) {
        return fmt::format("*3\r\n{}{}${}\r\n{}", bulk("SET"), bulk("{t}k"), value.size(), value);
    }
    /// Writes a value through `b_` that needs so long for each hop.
    std::string write_slowly(size_t seconds) {
        std::string value(seconds * kBytesPerSecond, 'v');
        const int64_t hop_us = static_cast<int64_t>(seconds) * kS;
        const Connection client = connect(b_);
        write(client, {set_command(value)});
        EXPECT_EQ(read(client, hop_us), "");
        EXPECT_EQ(read(client, 5 * hop_us), "+OK\r\n");
        return value;
    }
    void expect_slow_read(const std::string& value) {
        const Connection client = connect(b_);
        write(client, {"EVAL \"return redis.call('GET', KEYS[1])\" 1 {t}k"});
        const std::string reply = read(client, 60 * kS);
        EXPECT_TRUE(reply == bulk(value)) << reply.substr(0, 100);
    }
};

TEST_P(LargeFrames, ASlowWriteAndReplyOutlastTheTimeouts) {
    slow_down();
    expect_slow_read(write_slowly(6));
}

class LongTransfers : public LargeFrames {};

TEST_P(LongTransfers, ATransferPassesARelay) {
    cluster_.net.cut(a_, b_, true);
    cluster_.net.cut(b_, a_, true);
    cluster_.run_for(3 * kS);
    slow_down();
    expect_slow_read(write_slowly(3));
}

TEST_P(LongTransfers, ATransferOutlastsTheLongestWaitForABusyNode) {
    slow_down();
    write_slowly(72);
}

TEST_P(LongTransfers, ATransferThatStopsTimesOut) {
    slow_down();
    const Connection client = connect(b_);
    write(client, {set_command(std::string(20 * kBytesPerSecond, 'v'))});
    EXPECT_EQ(read(client, 7 * kS), "");
    isolate(b_);
    EXPECT_THAT(read(client, 12 * kS), testing::StartsWith("-INDOUBT"));
}

TEST_P(LongTransfers, ATransferRepairsAReplicaThatWasDown) {
    cluster_.crash(c_);
    cluster_.run_for(5 * kS);
    ASSERT_EQ(ask(a_, set_command(std::string(12 * kBytesPerSecond, 'v'))), "+OK\r\n");
    cluster_.run_for(3 * kS);
    slow_down();
    ASSERT_TRUE(cluster_.start(c_));
    const ShardId shard = shard_of(key_slot("t"));
    EXPECT_TRUE(
        run_until(90 * kS, [&] { return core(c_).forest.root(shard) == core(a_).forest.root(shard); }));
}

using LargeEntries = LeaderClientsFixture;

TEST_F(LargeEntries, TheControlThreadDoesNotWaitForAGroupThatCopiesOne) {
    find_roles();
    const auto host = make_level_host(cluster_.machine(a_).process->node().core());
    const SharedGroup::Locked held = (*core(a_).groups)[kGroupOfAllShards].lock();
    const GroupSight sight = std::async(std::launch::async, [&] {
                                 return host->look_at(kGroupOfAllShards).value_or(GroupSight{});
                             }).get();
    EXPECT_TRUE(sight.is_locked);
    EXPECT_EQ(sight.leadership.term.node, cluster_.machine(a_).id);
    EXPECT_FALSE(sight.serves_in(ring(a_).epoch));
}

INSTANTIATE_TEST_SUITE_P(Common, LongTransfers,
                         testing::Values(ClusterMode{false, true, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(Common, LargeFrames,
                         testing::Values(ClusterMode{false, true, 3}, ClusterMode{true, false, 3}),
                         testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(OtherModes, LargeFrames,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{false, true, 5},
                                         ClusterMode{true, true, 3}),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace torc
