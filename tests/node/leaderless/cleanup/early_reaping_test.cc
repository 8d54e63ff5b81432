// The histories of tests/repl/cell/reaping_model_test.cc on a node. The test plays B and C; D is no member.
#include <gmock/gmock.h>

#include "cluster/paxos/cluster_file.h"
#include "engine/format/loss_mark.h"
#include "keyspace/cells/internal_commands.h"
#include "node/node_parts.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class EarlyReaping : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC}, {"--early-reaping", "yes", "--cluster-request-timeout", "60000"});
        key = key_with_owners({self});
        value = cell_of("old", 99, stamp_now());
        write_delete(tombstone, value, {99, stamp_now(1)});
        merge(kB, rounds().reached(), tombstone);
    }
    ReapingRounds& rounds() { return *core().rounds; }
    const ShardCells& cells() { return core().cells[shard_of_key(key)]; }
    template <class Message, class... Extra>
    void hear(BusLink& from, Round round, const Message& message, Extra... extra) {
        std::string frame = frame_of(RoundMessage{round, 0});
        append_message(frame, message, extra...);
        feed(from, frame);
    }
    void merge(NodeId from, Round round, std::string_view cell, MergeReason reason = MergeReason::write) {
        hear(*link_of(from, false), round, MergeMessage{9, reason, change_of(key, cell)});
    }
    /// Meanwhile these keep in step with the node, and have the tombstone.
    void play(std::initializer_list<NodeId> others = {kB, kC}, int seconds = 8) {
        for (int tick = 0; tick < 10 * seconds; ++tick) {
            pass_ms(100);
            node->parts().round_file->step();
            for (const NodeId id : others) answer_as(id);
        }
    }
    void answer_as(NodeId id) {
        const Round round = rounds().reached();
        hear(*link_of(id, false), round, ProgressMessage{id, round, round, true});
        for (const Sent& sent : sent_to(id)) {
            if (sent.kind == BusKind::read)
                hear(*link_of(id), round, ReadReply{sent.op(), BusStatus::done, cell_digest(tombstone), {}});
            if (sent.kind == BusKind::exchange)
                hear(*link_of(id), round, ExchangeMessage{sent.op(), BusStatus::refused, {}}, true);
        }
    }

    std::string key, value, tombstone;
};

TEST_F(EarlyReaping, ALateCopyIsIgnored) {
    const Round sent_in = rounds().reached();
    play();
    ASSERT_EQ(cells().tombstones.load(), 0);
    merge(kB, sent_in, value);
    feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::repair, change_of(key, value)}));
    EXPECT_EQ(cells().keys.load(), 0);
    merge(kB, rounds().fence(), cell_of("new", 99, stamp_now()));
    EXPECT_EQ(cells().keys.load(), 1);
}

TEST_F(EarlyReaping, AWriteUnderWayIsWaitedFor) {
    connect()("SET {" + key + "}other v");
    play();
    EXPECT_EQ(cells().tombstones.load(), 1);
    pass_ms(60'000);  // its deadline
    play();
    play();
    EXPECT_EQ(cells().tombstones.load(), 0);
}

TEST_F(EarlyReaping, ACopyThatWaitsForALockIsWaitedFor) {
    const std::string other = key_with_owners({kB});
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(other));
    ASSERT_TRUE(lock.try_lock());
    hear(*link_of(kB, false), rounds().reached(),
         MergeMessage{9, MergeReason::write, change_of(other, value)});
    play();
    EXPECT_EQ(cells().tombstones.load(), 1);
    lock.unlock();
    play();
    EXPECT_EQ(cells().tombstones.load(), 0);
}

TEST_F(EarlyReaping, AClientThatWaitsForElementsIsNot) {
    connect()("BLPOP " + key_with_owners({kB}) + " 0");
    play();
    EXPECT_EQ(cells().tombstones.load(), 0);
}

TEST_F(EarlyReaping, AStrangerBringsNothingBackToAKeyThatWasWrittenAgain) {
    const Round left_in = rounds().reached();
    play();
    merge(kB, rounds().reached(), cell_of("new", 98, stamp_now()));
    link(kD, false);
    for (const MergeReason reason : {MergeReason::write, MergeReason::stand_in, MergeReason::repair})
        merge(kD, left_in, value, reason);
    EXPECT_EQ(cells().with_siblings.load(), 0);
    EXPECT_EQ(decode_ack(sent_to(kD, BusKind::ack, false).at(2).body)->status, BusStatus::partly);
}

TEST_F(EarlyReaping, ADrainedNodeIsWaitedForWhileItHandsOver) {
    const Round left_in = rounds().reached();
    link(kD, false);
    for (int batch = 0; batch < 3; ++batch) {
        hear(*link_of(kD, false), left_in, ReadMessage{9, false, {key}});
        play({kB, kC}, 4);
    }
    EXPECT_EQ(rounds().fence(), 0u);
    play();
    EXPECT_EQ(cells().tombstones.load(), 0);
}

TEST_F(EarlyReaping, WithAMemberOfAnOlderVersionTheHorizonStays) {
    link(kC, true, 0, bus_since::kGcEpochs - 1);
    play({kB});
    EXPECT_EQ(cells().tombstones.load(), 1);
    for (const Sent& sent : sent_to(kC)) EXPECT_LT(sent.kind, BusKind::round);
}

TEST_F(EarlyReaping, WhoIsBehindStopsAndDoesNotStartAgain) {
    feed(*link_of(kB, false), frame_of(RoundMessage{rounds().reached() + 3, rounds().reached() + 1}));
    node->parts().round_file->step();
    EXPECT_TRUE(node->core().is_stopping.load());
    const auto opened = RoundFile(node->core()).open();
    ASSERT_FALSE(opened);
    EXPECT_THAT(opened.error().message, testing::HasSubstr("--cluster-replace"));
}

TEST_F(EarlyReaping, ALogThatWasOffDuringRoundsIsBehindUntilItIsOnAgain) {
    ASSERT_TRUE(config->set({{"appendonly", "no"}, {"save", ""}}));
    play();
    EXPECT_TRUE(RoundFile(node->core()).open()) << "it's empty";
    merge(kB, rounds().reached(), cell_of("new", 98, stamp_now()));
    const std::string directory = config->text("dir");
    const std::string unlogged = load_cluster_file(*disk, directory, kRoundFileName).value();
    ASSERT_TRUE(config->set({{"appendonly", "yes"}}));
    node->parts().round_file->step();
    EXPECT_TRUE(RoundFile(node->core()).open());
    ASSERT_TRUE(store_cluster_file(*disk, directory, kRoundFileName, unlogged));
    EXPECT_FALSE(RoundFile(node->core()).open());
}

TEST_F(EarlyReaping, ALogThatHasLostRecordsIsBehindOnceSomethingWasReaped) {
    ASSERT_TRUE(mark_loss(*disk, config->text("dir")));
    EXPECT_TRUE(RoundFile(node->core()).open(true));
    play();
    merge(kB, rounds().reached(), cell_of("new", 98, stamp_now()));
    EXPECT_FALSE(RoundFile(node->core()).open(true));
    EXPECT_TRUE(RoundFile(node->core()).open()) << "the segment was put back, and the first mark is gone";
    ASSERT_TRUE(mark_loss(*disk, config->text("dir")));
    for (int start = 0; start < 2; ++start) EXPECT_FALSE(RoundFile(node->core()).open());
}

TEST_F(EarlyReaping, ADamagedFileIsNotTakenForAMissingOne) {
    ASSERT_TRUE(replace_file(*disk, config->text("dir") + "/" + std::string(kRoundFileName), "rubbish"));
    EXPECT_EQ(RoundFile(node->core()).open().error().kind, ErrorKind::corrupt);
}

}  // namespace
}  // namespace torc
