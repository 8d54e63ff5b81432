#include "node/leaderless/quorum/read_group.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

/// This node decides for all keys; B and C have them too.
class ReadGroups : public ClusterFixture {
  protected:
    static constexpr size_t kKeys = 4;

    void begin(std::initializer_list<NodeId> others = {kB, kC}, std::vector<std::string> directives = {}) {
        start_cluster(others, std::move(directives));
        client_ = &connect();
        for (size_t i = 0; i < kKeys; ++i)
            keys_.push_back(key_with_owners({self, kB, kC}, std::string(1, static_cast<char>('p' + i))));
        for (size_t i = 0; i < kKeys; ++i) write(i, fmt::format("v{}", i));
    }
    void write(size_t i, const std::string& value) {
        client_->send_only(fmt::format("SET {} {}\r\n", keys_[i], value));
        const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
        ASSERT_THAT(merges, SizeIs(1));
        std::string_view changes = decode_merge(merges[0].body)->changes;
        cells_.emplace_back(next_change(changes)->cell);
        ack(kB, merges[0].op());
        ack(kC, merges[0].op());
        ASSERT_EQ(client_->take(), "+OK\r\n");
        (void)sent_to(kC);
    }
    struct Asked {
        NodeId node = 0;
        uint64_t first = 0;
        std::vector<ReadMessage> reads;  // without keys
    };
    /// Of the one who was.
    Asked asked() {
        Asked all;
        for (const NodeId id : {kB, kC})
            for (const Sent& sent : sent_to(id, BusKind::read)) {
                EXPECT_TRUE(all.node == 0 || all.node == id);
                all.node = id;
                const auto read = decode_read(sent.body);
                if (all.reads.empty()) all.first = read->op;
                all.reads.push_back({read->op, read->cells, {}, read->expected});
            }
        return all;
    }
    Asked get(size_t count) {
        std::string input;
        for (size_t i = 0; i < count; ++i) input += "GET " + keys_[i % kKeys] + "\r\n";
        client_->send_only(input);
        return asked();
    }
    static std::string values(size_t from, size_t count) {
        std::string all;
        for (size_t i = from; i < from + count; ++i) all += fmt::format("$2\r\nv{}\r\n", i % kKeys);
        return all;
    }
    static NodeId other(NodeId id) { return id == kB ? kC : kB; }

    Connection* client_ = nullptr;
    std::vector<std::string> keys_, cells_;
};

TEST_F(ReadGroups, OneAnswerIsEnoughForAPipeline) {
    begin();
    const Asked all = get(4);
    ASSERT_THAT(all.reads, SizeIs(4));
    for (size_t i = 0; i < 4; ++i) {
        EXPECT_EQ(all.reads[i].op, all.first + i);
        EXPECT_TRUE(all.reads[i].expected);
    }
    EXPECT_EQ(client_->take(), "");
    ack_run(all.node, all.first, 3);
    EXPECT_EQ(client_->take(), values(0, 4));
    ack_run(all.node, all.first, 3);
    EXPECT_EQ(client_->take(), "");
}

TEST_F(ReadGroups, EachReplyLeavesWithItsOwnAnswer) {
    begin();
    const Asked all = get(4);
    ack_run(all.node, all.first, 1);
    EXPECT_EQ(client_->take(), values(0, 2));
    ack(all.node, all.first + 3);
    EXPECT_EQ(client_->take(), "");
    // In the words of an older version.
    answer(all.node, ReadReply{all.first + 2, BusStatus::done, *all.reads[2].expected, {}});
    EXPECT_EQ(client_->take(), values(2, 2));
}

TEST_F(ReadGroups, ALargeTurnMakesSeveral) {
    begin();
    const Asked all = get(300);
    ASSERT_THAT(all.reads, SizeIs(300));
    ack_run(all.node, all.first, OpTable::kParts - 1);
    EXPECT_EQ(client_->take(), values(0, OpTable::kParts));
    ack_run(all.node, all.reads[OpTable::kParts].op, 300 - OpTable::kParts - 1);
    EXPECT_EQ(client_->take(), values(OpTable::kParts, 300 - OpTable::kParts));
}

TEST_F(ReadGroups, AtAllEveryOneIsAsked) {
    begin({kB, kC}, {"--read-consistency", "all"});
    client_->send_only(fmt::format("GET {}\r\nGET {}\r\n", keys_[0], keys_[1]));
    const std::vector<Sent> to_b = sent_to(kB, BusKind::read), to_c = sent_to(kC, BusKind::read);
    ASSERT_THAT(to_b, SizeIs(2));
    ASSERT_THAT(to_c, SizeIs(2));
    ack_run(kB, to_b[0].op(), 1);
    EXPECT_EQ(client_->take(), "");
    ack(kC, to_b[0].op());
    EXPECT_EQ(client_->take(), values(0, 1));
    ack(kC, to_b[1].op());
    EXPECT_EQ(client_->take(), values(1, 1));
}

// What the replica has then is what was read here.
TEST_F(ReadGroups, AReadIsAskedForBetweenTheWritesBeforeAndAfterIt) {
    begin({kB, kC}, {"--read-consistency", "all"});
    Connection& other = connect();
    const auto feed_client = [](Connection& to, const std::string& line) {
        to.client->input().append(line + "\r\n");
        to.client->on_input();
    };
    workers[0]->begin_turn();
    feed_client(*client_, "SET " + keys_[0] + " x");
    feed_client(*client_, "GET " + keys_[1]);
    feed_client(other, "SET " + keys_[1] + " y");
    workers[0]->end_turn();
    std::vector<BusKind> kinds;
    for (const Sent& sent : sent_to(kC)) kinds.push_back(sent.kind);
    EXPECT_THAT(kinds, ::testing::ElementsAre(BusKind::merge, BusKind::read, BusKind::merge));
}

// So many that the groups before it are sent to make room for its own.
TEST_F(ReadGroups, SoIsOneThatOpensAGroupTooMany) {
    begin();
    Connection& other = connect();
    // The last reads exceed the thread's window, so each comes from a connection of its own.
    std::vector<Connection*> readers(100);
    for (Connection*& reader : readers) reader = &connect();
    const std::string read = "GET " + keys_[0] + "\r\n";
    for (size_t i = readers.size(); i < 8 * OpTable::kParts; ++i)
        readers.front()->client->input().append(read);
    workers[0]->begin_turn();
    for (Connection* const reader : readers) {
        reader->client->input().append(read);
        reader->client->on_input();
    }
    client_->client->input().append("GET " + keys_[1] + "\r\n");
    client_->client->on_input();
    other.client->input().append("SET " + keys_[1] + " y\r\n");
    other.client->on_input();
    workers[0]->end_turn();
    std::vector<BusKind> kinds;
    for (const NodeId id : {kB, kC})
        for (const Sent& sent : sent_to(id)) kinds.push_back(sent.kind);
    ASSERT_THAT(kinds, SizeIs(8 * OpTable::kParts + 3));  // the last read, and a merge for each
    EXPECT_EQ(std::ranges::find(kinds, BusKind::merge) - kinds.begin(), 8 * OpTable::kParts + 1);
}

TEST_F(ReadGroups, AnotherDigestMakesOneReadRunAgainBehindAJoin) {
    begin();
    const Asked all = get(3);
    answer(all.node, ReadReply{all.first + 1, BusStatus::done, 12345, {}});
    EXPECT_EQ(core().counters.digest_mismatches.load(), 1u);
    const std::vector<Sent> joins = sent_to(all.node, BusKind::read);
    ASSERT_THAT(joins, SizeIs(1));
    EXPECT_TRUE(decode_read(joins[0].body)->cells);
    ack(all.node, all.first);
    ack(all.node, all.first + 2);
    EXPECT_EQ(client_->take(), values(0, 1));
    std::string newer;
    write_value(newer, cells_[1], {99, stamp_now(100)}, "theirs", kNoExpiry);
    const std::string change = change_of(keys_[1], newer);
    answer(all.node, ReadReply{joins[0].op(), BusStatus::done, 0, change});
    EXPECT_EQ(client_->take(), "$6\r\ntheirs\r\n" + values(2, 1));
}

TEST_F(ReadGroups, AReadThatLackedNothingIsNoNewerThanThoseBehindIt) {
    begin();
    const Asked all = get(2);
    ack(all.node, all.first + 1);
    Connection* const reader = std::exchange(client_, &connect());
    write(1, "first");
    write(0, "second");
    answer(all.node, ReadReply{all.first, BusStatus::done, 12345, {}});
    const std::vector<Sent> joins = sent_to(all.node, BusKind::read);
    ASSERT_THAT(joins, SizeIs(1));
    EXPECT_EQ(reader->take(), "");
    answer(all.node, ReadReply{joins[0].op(), BusStatus::done, 0, change_of(keys_[0], cells_.back())});
    EXPECT_EQ(reader->take(), values(0, 2));
}

TEST_F(ReadGroups, ALostReplicaIsAskedForElsewhereReadByRead) {
    begin();
    const Asked all = get(3);
    ack(all.node, all.first);
    EXPECT_EQ(client_->take(), values(0, 1));
    unlink(all.node);
    const std::vector<Sent> again = sent_to(other(all.node), BusKind::read);
    ASSERT_THAT(again, SizeIs(2));
    for (size_t i = 0; i < 2; ++i)
        answer(other(all.node), ReadReply{again[i].op(), BusStatus::done, *all.reads[i + 1].expected, {}});
    EXPECT_EQ(client_->take(), values(1, 2));
}

TEST_F(ReadGroups, OfSilentOnesAShareIsHedged) {
    begin();
    const Asked all = get(2 * Hedging::kBurst);
    for (int i = 0; i < 3; ++i) pass_ms(100);
    EXPECT_EQ(core().counters.hedges.load(), static_cast<uint64_t>(Hedging::kBurst));
    const std::vector<Sent> hedges = sent_to(other(all.node), BusKind::read);
    ASSERT_THAT(hedges, SizeIs(Hedging::kBurst));
    answer(other(all.node), ReadReply{hedges[0].op(), BusStatus::done, *all.reads[0].expected, {}});
    EXPECT_EQ(client_->take(), values(0, 1));
    // Then the one that was slow, by the old numbers.
    ack_run(all.node, all.first, 2 * Hedging::kBurst - 1);
    EXPECT_EQ(client_->take(), values(1, 2 * Hedging::kBurst - 1));
}

// It may stand still: all go elsewhere, not only a share.
TEST_F(ReadGroups, ASuspectIsntWaitedFor) {
    begin();
    const Asked all = get(3 * Hedging::kBurst);
    alive(all.node, Liveness::suspect);
    publish();
    pass_ms(100);
    const std::vector<Sent> again = sent_to(other(all.node), BusKind::read);
    ASSERT_THAT(again, SizeIs(3 * Hedging::kBurst));
    EXPECT_EQ(core().counters.hedges.load(), 0u);
    for (size_t i = 0; i < again.size(); ++i)
        answer(other(all.node), ReadReply{again[i].op(), BusStatus::done, *all.reads[i].expected, {}});
    EXPECT_EQ(client_->take(), values(0, 3 * Hedging::kBurst));
}

TEST_F(ReadGroups, AtTheDeadlineAllAreRefused) {
    begin();
    (void)get(2);
    pass_deadline();
    const std::string refused = "-NOREPLICAS 1 of 2 replicas answered the read in time\r\n";
    EXPECT_EQ(client_->take(), refused + refused);
}

TEST_F(ReadGroups, AWriteFollowsTheReadOfItsKeyAtOnce) {
    begin();
    const std::string key = keys_[0];
    client_->send_only("GET " + key + "\r\nSET " + key + " later\r\n");
    settle();
    const std::vector<Sent> to_b = sent_to(kB), to_c = sent_to(kC);
    const NodeId node = to_b.size() > to_c.size() ? kB : kC;
    const std::vector<Sent>& sent = node == kB ? to_b : to_c;
    ASSERT_THAT(sent, SizeIs(2));
    EXPECT_EQ(sent[0].kind, BusKind::read);
    EXPECT_EQ(sent[1].kind, BusKind::merge);
    ack(node, sent[0].op());
    EXPECT_EQ(client_->take(), values(0, 1));
}

TEST_F(ReadGroups, AnswersToWhatWasNeverAskedAreIgnored) {
    begin();
    const Asked all = get(2);
    ack_run(all.node, all.first, 2);
    ack_run(all.node, all.first + 1, 0xffff);
    ack_run(other(all.node), all.first, 1);
    answer(all.node, ReadReply{all.first + 200, BusStatus::done, 1, {}});
    EXPECT_EQ(client_->take(), "");
    ack_run(all.node, all.first, 1);
    EXPECT_EQ(client_->take(), values(0, 2));
}

TEST_F(ReadGroups, TheirClientsMayBeGone) {
    begin();
    const Asked all = get(3);
    connections.clear();
    answer(all.node, ReadReply{all.first, BusStatus::done, 1, {}});
    ack(all.node, all.first + 1);
    pass_deadline();
}

}  // namespace
}  // namespace torc
