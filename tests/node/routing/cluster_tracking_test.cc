// CLIENT TRACKING on a cluster: whoever caches hears of changes wherever they are made.
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

const std::string kAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

std::string invalidation(const std::string& key) {
    return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
}

class ClusterTrackingTest : public ClusterFixture {
  protected:
    void SetUp() override { start_cluster({kB, kC}); }

    Connection& caching(const std::string& options = "") {
        Connection& client = connect();
        client("HELLO 3");
        EXPECT_EQ(client("CLIENT TRACKING ON " + options), "") << "the peers don't report changes yet";
        for (const NodeId peer : {kB, kC, kD})
            for (const Sent& sent : sent_to(peer, BusKind::subscribers))
                answer(peer, ConfirmMessage{decode_subscribers(sent.body).value().number});
        EXPECT_EQ(client.take(), "+OK\r\n");
        return client;
    }
    void read_own_copy(const std::string& key) { connect()("READONLY\r\nGET " + key); }
    void merge(const std::string& key, const std::string& value) {
        clock.advance_ms(1);
        const std::string change = change_of(key, cell_of(value, 99, stamp_now()));
        feed(*link_of(kB, false), frame_of(MergeMessage{1, MergeReason::write, change}));
    }
    std::vector<std::string> changed_keys_told_to(NodeId peer) {
        std::vector<std::string> keys;
        for (const Sent& sent : sent_to(peer, BusKind::changed))
            if (const auto changed = decode_changed(sent.body))
                keys.insert(keys.end(), changed->keys.begin(), changed->keys.end());
        return keys;
    }
    std::vector<std::string> merges_told_to(NodeId peer) {
        std::vector<std::string> keys;
        for (const Sent& sent : sent_to(peer, BusKind::written))
            if (const auto written = decode_written(sent.body);
                written && written->event == WrittenMessage::Event::merge)
                keys.insert(keys.end(), written->keys.begin(), written->keys.end());
        return keys;
    }
};

TEST_F(ClusterTrackingTest, AMergeIsReportedOnlyIfTheStaleCopyMayHaveBeenRead) {
    Connection& client = caching("BCAST PREFIX k");
    answer(kB, ChangedMessage{{"k1", "other"}});
    merge("k1", "v");
    EXPECT_EQ(client.take(), invalidation("k1"));

    clock.advance_ms(1);
    const std::string delayed = change_of("k1", cell_of("w", 99, stamp_now()));
    read_own_copy("k1");
    pass_ms(2 * ChangedKeys::kMarginMs);
    feed(*link_of(kB, false), frame_of(MergeMessage{1, MergeReason::repair, delayed}));
    EXPECT_EQ(client.take(), invalidation("k1"));
    merge("k1", "x");
    EXPECT_EQ(client.take(), "") << "the writer's own report follows that read";
}

TEST_F(ClusterTrackingTest, AnOlderPeerGetsAllMergesAndNoNewMessage) {
    unlink(kC);
    link(kC, true, 0, 9);
    answer(kC, TrackingMessage{true});
    pass_ms(100);
    merge("k1", "v");
    EXPECT_THAT(changed_keys_told_to(kC), ElementsAre("k1"));
    connect()("SUBSCRIBE news");
    EXPECT_EQ(sent_to(kB, BusKind::subscribers).size(), 1U);
    EXPECT_THAT(sent_to(kC, BusKind::subscribers), IsEmpty());
}

TEST_F(ClusterTrackingTest, NodesWithSuchClientsAreTold) {
    merge("k1", "v");
    EXPECT_THAT(merges_told_to(kC), IsEmpty());
    answer(kC, TrackingMessage{true});
    EXPECT_EQ(sent_to(kC, BusKind::telling).size(), 1U);
    read_own_copy("k1");
    merge("k1", "w");
    EXPECT_THAT(merges_told_to(kC), ElementsAre("k1"));
    EXPECT_THAT(merges_told_to(kB), IsEmpty());
    answer(kC, TrackingMessage{false});
    merge("k1", "x");
    EXPECT_THAT(merges_told_to(kC), IsEmpty());
}

TEST_F(ClusterTrackingTest, WhoMayHaveMissedSomethingForgetsEverything) {
    Connection& client = caching();
    pass_ms(1100);
    EXPECT_FALSE(sent_to(kB, BusKind::tracking).empty());
    answer(kB, TellingMessage{5});
    EXPECT_EQ(client.take(), kAll) << "what it did before it knew";
    answer(kB, TellingMessage{5});
    EXPECT_EQ(client.take(), "");
    answer(kB, TellingMessage{6});
    EXPECT_EQ(client.take(), kAll);
    unlink(kB);
    settle();
    EXPECT_EQ(client.take(), kAll);
}

TEST_F(ClusterTrackingTest, AChangeIsToldBehindTheValueThatItMayHaveReplaced) {
    stop_cluster();
    peers.clear();
    start_cluster({kB, kC, kD});
    const std::string key = key_with_owners({kB, kC, kD});  // this node has no copy
    Connection& client = caching();
    EXPECT_EQ(client("GET " + key), "") << "another node is asked";
    const auto forwards = sent_to(kB, BusKind::forward);
    ASSERT_EQ(forwards.size(), 1U);
    answer(kC, ChangedMessage{{key}});
    EXPECT_EQ(client.take(), "");
    answer(kB, ForwardReply{.op = forwards[0].op(), .bytes = "$3\r\nold\r\n"});
    EXPECT_EQ(client.take(), "$3\r\nold\r\n" + invalidation(key));
}

/// A client with NOLOOP has sent a write to kB, just after this node served the key.
class NoLoopOnACluster : public ClusterTrackingTest {
  protected:
    void SetUp() override {
        ClusterTrackingTest::SetUp();
        key_ = key_with_owners({kB});
        client_ = &caching("BCAST NOLOOP");
        id_ = std::stoull((*client_)("CLIENT ID").substr(1));
        read_own_copy(key_);
        clock.advance_ms(1);
        (*client_)("SET " + key_ + " v");
        op_ = sent_to(kB, BusKind::forward).at(0).op();
    }
    void report_write() {
        answer(kB, WrittenMessage{WrittenMessage::Event::write, peer_ns(), id_, 0, {key_}});
    }
    void reply() { answer(kB, ForwardReply{.op = op_, .bytes = "+OK\r\n"}); }
    void report_merge(NodeId replica, int64_t read_age_ms) {
        const int64_t read_ns = peer_ns(read_age_ms);
        answer(replica, WrittenMessage{WrittenMessage::Event::merge, peer_ns(), 0, read_ns, {key_}});
    }
    int64_t peer_ns(int64_t age_ms = 0) { return clock.monotonic_ns() + (60'000 - age_ms) * 1'000'000; }

    std::string key_;
    Connection* client_ = nullptr;
    uint64_t id_ = 0, op_ = 0;
};

TEST_F(NoLoopOnACluster, ReadsBeforeTheWriteAddNoInvalidation) {
    merge(key_, "v");
    report_write();
    reply();
    report_merge(kC, 5);
    pass_ms(200);
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

TEST_F(NoLoopOnACluster, ReadsThatMayFollowTheWriteAreInvalidated) {
    report_write();
    reply();
    client_->take();
    read_own_copy(key_);
    merge(key_, "v");
    EXPECT_EQ(client_->take(), invalidation(key_));
    report_merge(kC, 1);
    EXPECT_EQ(client_->take(), invalidation(key_));
    report_merge(kB, 5);
    pass_ms(200);
    EXPECT_EQ(client_->take(), invalidation(key_)) << "a pipelined read runs there before the report arrives";
}

TEST_F(NoLoopOnACluster, AMergeJustBeforeTheWriteOnItsNodeAddsNoInvalidation) {
    report_merge(kB, 0);
    clock.advance_ms(1);
    report_write();
    reply();
    pass_ms(200);
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

TEST_F(NoLoopOnACluster, ASlowReportIsDatedByAnEarlierMessage) {
    const int64_t read_ns = peer_ns();
    answer(kC, WrittenMessage{WrittenMessage::Event::merge, read_ns});
    clock.advance_ms(1);
    report_write();
    reply();
    clock.advance_ms(20);
    answer(kC, WrittenMessage{WrittenMessage::Event::merge, peer_ns(20), 0, read_ns, {key_}});
    pass_ms(200);
    EXPECT_EQ(client_->take(), "+OK\r\n");
}

TEST_F(NoLoopOnACluster, ARelayMayServeTheOldValueWhileItsReportIsUnderWay) {
    answer(kB, WrittenMessage{WrittenMessage::Event::from_relay, peer_ns(10), id_, 0, {key_}});
    reply();
    report_merge(kB, 15);
    pass_ms(200);
    EXPECT_EQ(client_->take(), "+OK\r\n");
    report_merge(kB, 205);
    pass_ms(200);
    EXPECT_EQ(client_->take(), invalidation(key_));
}

TEST_F(NoLoopOnACluster, AWriteThatChangesNothingOnlyDelaysAMerge) {
    reply();
    merge(key_, "w");
    pass_ms(200);
    EXPECT_EQ(client_->take(), "+OK\r\n" + invalidation(key_));
}

TEST_F(NoLoopOnACluster, AReportAfterTheTimeoutExemptsNobody) {
    std::string received;
    for (int i = 0; i < 100 && !received.contains("INDOUBT"); ++i, received += client_->take()) pass_ms(100);
    ASSERT_THAT(received, testing::HasSubstr("INDOUBT"));
    (*client_)("SETNX " + key_ + " w");
    op_ = sent_to(kB, BusKind::forward).at(0).op();
    report_write();
    reply();
    report_merge(kC, 5);
    EXPECT_THAT(client_->take(), testing::EndsWith(invalidation(key_)));
}

}  // namespace
}  // namespace torc
