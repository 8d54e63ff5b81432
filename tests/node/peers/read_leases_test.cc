// One node as the holder and as the grantor of read leases. `vopr --leases` runs whole clusters.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "keyspace/cells/cell_store.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

class LeaseFixture : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC}, {"--read-leases", "yes"});
        here_ = key_with_owners({self, kB, kC});
        there_ = key_with_owners({kB});
    }
    /// Without the timer's tick, which would start anti-entropy.
    void wait_ms(int64_t ms) {
        clock.advance_ms(ms);
        settle();
    }

    std::string here_, there_;
};

class LeaseHolding : public LeaseFixture {
  protected:
    /// True if the command was answered without any message to a peer.
    bool is_served_alone(const std::string& command) {
        const bool has_reply = !connect()(command).empty();
        size_t messages = 0;
        for (const NodeId peer : {kB, kC})
            messages += std::ranges::count_if(sent_to(peer), [](const Sent& sent) {
                return sent.kind == BusKind::read || sent.kind == BusKind::forward;
            });
        EXPECT_EQ(has_reply, messages == 0) << command;
        return has_reply;
    }
    /// Lets the node renew, and has these peers grant its latest request.
    void renew(std::initializer_list<NodeId> grantors = {kB, kC}, const ShardSet& missed = {}) {
        wait_ms(ReadLeases::kRenewMs);
        for (const NodeId peer : grantors) {
            const std::vector<Sent> requests = sent_to(peer, BusKind::lease_request, false);
            ASSERT_FALSE(requests.empty());
            const int64_t requested_ms = decode_lease_request(requests.back().body)->requested_ms.value();
            feed(*link_of(peer, false), frame_of(LeaseGrant{requested_ms, 0, 1, missed}));
        }
    }
    void verify_all() {
        const uint64_t ticket = core().leases.begin_verifying(ring.epoch).value();
        for (ShardId shard = 0; shard < kShards; ++shard) core().leases.end_verifying(shard, ticket);
    }
    void acquire() {
        ASSERT_FALSE(is_served_alone("GET " + there_));
        renew();
        renew();
        ASSERT_FALSE(is_served_alone("GET " + there_)) << "the copy isn't verified";
        verify_all();
        ASSERT_TRUE(is_served_alone("GET " + there_));
    }
};

TEST_F(LeaseHolding, ANodeWithoutReadsRequestsNone) {
    wait_ms(ReadLeases::kRenewMs);
    EXPECT_THAT(sent_to(kB, BusKind::lease_request, false), IsEmpty());
}

TEST_F(LeaseHolding, ServesReadsOfAnyKeysUntilOneGrantIsTooOld) {
    acquire();
    EXPECT_TRUE(is_served_alone(fmt::format("MGET {} {}", here_, there_)));
    EXPECT_TRUE(is_served_alone(fmt::format("SINTER {} {}", here_, there_)));
    renew({kB});
    wait_ms(ReadLeases::kValidMs - ReadLeases::kRenewMs - 1);
    EXPECT_TRUE(is_served_alone("GET " + there_));
    wait_ms(1);
    EXPECT_FALSE(is_served_alone("GET " + there_));
}

TEST_F(LeaseHolding, NeedsAllThreadsOfAPeer) {
    acquire();
    const auto grant_by_thread = [this](uint16_t thread) {
        feed(*link_of(kC, false), frame_of(LeaseGrant{clock.monotonic_ns() / 1'000'000, thread, 2}));
    };
    grant_by_thread(0);
    grant_by_thread(1);
    renew({kB});
    grant_by_thread(0);
    EXPECT_FALSE(is_served_alone("GET " + there_));
    grant_by_thread(1);
    EXPECT_TRUE(is_served_alone("GET " + there_));
}

// B may have begun a write after its last grant, and C may have shown that write without asking this node.
TEST_F(LeaseHolding, ALeaseThatHasLapsedCountsOnlyWithLaterGrantsOfAll) {
    acquire();
    for (int i = 0; i < 3; ++i) renew({kB});
    renew({kC});
    EXPECT_FALSE(is_served_alone("GET " + there_));
    renew();
    EXPECT_TRUE(is_served_alone("GET " + there_));
}

TEST_F(LeaseHolding, AnExplicitLevelAndTheDirectiveAskReplicas) {
    acquire();
    EXPECT_FALSE(is_served_alone("TORC.WITH R quorum GET " + there_));
    ASSERT_EQ(connect()("CONFIG SET read-leases no"), "+OK\r\n");
    EXPECT_FALSE(is_served_alone("GET " + there_));
    wait_ms(ReadLeases::kRenewMs);
    const std::vector<Sent> requests = sent_to(kB, BusKind::lease_request, false);
    ASSERT_THAT(requests, SizeIs(1));
    EXPECT_FALSE(decode_lease_request(requests[0].body)->requested_ms) << "the lease is returned";
}

TEST_F(LeaseHolding, AChangedKeyNeedsTheNextGrants) {
    acquire();
    const std::string change = change_of(there_, cell_of("v", 5, stamp_now()));
    feed(*link_of(kB, false), frame_of(MergeMessage{256, MergeReason::write, change}));
    EXPECT_FALSE(is_served_alone("GET " + there_));
    EXPECT_TRUE(is_served_alone("GET " + here_));
    renew();
    EXPECT_EQ(connect()("GET " + there_), "$1\r\nv\r\n");
}

TEST_F(LeaseHolding, AMissedWriteVoidsTheShardAndTheComparisonThatBeganBefore) {
    acquire();
    const uint64_t ticket = core().leases.begin_verifying(ring.epoch).value();
    renew({kB, kC}, ShardSet().set(shard_of_key(there_)));
    core().leases.end_verifying(shard_of_key(there_), ticket);
    EXPECT_FALSE(is_served_alone("GET " + there_));
    EXPECT_TRUE(is_served_alone("GET " + here_));
}

TEST_F(LeaseHolding, AWriteThatNoOtherReplicaHasIsNotShown) {
    acquire();
    ASSERT_EQ(connect()(fmt::format("TORC.WITH W one SET {} v", here_)), "+OK\r\n");
    for (const NodeId peer : {kB, kC}) ack(peer, sent_to(peer, BusKind::merge).at(0).op(), BusStatus::later);
    renew();
    renew();
    EXPECT_TRUE(is_served_alone("GET " + there_));
    EXPECT_FALSE(is_served_alone("GET " + here_));
}

TEST_F(LeaseHolding, ALostRecordVoidsItsShard) {
    const std::string change = change_of(there_, cell_of("v", 5, stamp_now()));
    feed(*link_of(kB, false), frame_of(MergeMessage{256, MergeReason::write, change}));
    acquire();
    RunningCommand& run = coordinator().peers().local.run();
    const KeyRef key = make_key_ref(there_, run.store.hash_seed());
    run.store.unload(0, key.slot, run.store.lookup(0, key).record);
    const LogAddress address = run.store.lookup(0, key).address;
    run.store.begin(run.batch, clock.wall_ms());
    ASSERT_TRUE(run.cells->lose(run.batch, key, address, run.store.read(address).value()));
    run.store.commit(run.batch);
    renew();
    EXPECT_FALSE(is_served_alone("GET " + there_));
}

TEST_F(LeaseHolding, AStepOfTheWallClockVoidsThem) {
    acquire();
    clock.jump_wall_us(30'000);
    EXPECT_FALSE(is_served_alone("GET " + there_));
    renew();
    renew();
    EXPECT_TRUE(is_served_alone("GET " + there_));
}

TEST_F(LeaseHolding, NewsOfAnotherRingVoidsThem) {
    acquire();
    core().hear_epoch(ring.cluster_id, ring.epoch + 1);
    EXPECT_FALSE(is_served_alone("GET " + there_));
}

class LeaseGranting : public LeaseFixture {
  protected:
    void request(std::optional<int64_t> requested_ms = 1) { answer(kC, LeaseRequest{requested_ms}); }
    std::optional<LeaseGrant> grant() {
        const std::vector<Sent> grants = sent_to(kC, BusKind::lease_grant);
        return grants.empty() ? std::nullopt : decode_lease_grant(grants.back().body);
    }
    /// Returns the number of a write that B has acknowledged.
    uint64_t write(Connection& client, const std::string& prefix = "") {
        client.send_only(fmt::format("{}SET {} v\r\n", prefix, here_));
        const uint64_t op = sent_to(kB, BusKind::merge).at(0).op();
        ack(kB, op);
        return op;
    }
};

TEST_F(LeaseGranting, TheFirstGrantOnALinkVouchesForNoShard) {
    request(7);
    const auto first = grant();
    ASSERT_TRUE(first);
    EXPECT_EQ(first->requested_ms, 7);
    EXPECT_TRUE(first->missed.all());
    request();
    EXPECT_TRUE(grant().value().missed.none());
    link(kC);
    request();
    EXPECT_TRUE(grant().value().missed.all());
}

TEST_F(LeaseGranting, AWriteWaitsForTheHolder) {
    request();
    Connection& client = connect();
    const uint64_t op = write(client);
    EXPECT_EQ(client.take(), "");
    ack(kC, op);
    EXPECT_EQ(client.take(), "+OK\r\n");
}

TEST_F(LeaseGranting, AWriteWaitsNoLongerThanOnePromiseEvenIfTheHolderKeepsAsking) {
    request();
    ASSERT_TRUE(grant());
    Connection& client = connect();
    (void)write(client);
    wait_ms(ReadLeases::kPromiseMs - 1);
    request();
    EXPECT_EQ(client.take(), "");
    wait_ms(1);
    EXPECT_EQ(client.take(), "+OK\r\n");
    EXPECT_FALSE(grant()) << "the holder hasn't acknowledged the write";
}

TEST_F(LeaseGranting, TheNextGrantNamesTheShardOfARefusedWrite) {
    request();
    ASSERT_TRUE(grant());
    wait_ms(ReadLeases::kPromiseMs);
    ack(kC, write(connect()), BusStatus::later);
    request();
    wait_ms(ReadLeases::kPromiseMs);
    EXPECT_EQ(grant().value().missed, ShardSet().set(shard_of_key(here_)));
}

TEST_F(LeaseGranting, NoWriteWaitsAtLevelOneOrForAReturnedLease) {
    request();
    Connection& client = connect();
    (void)write(client, "TORC.WITH W one ");
    EXPECT_EQ(client.take(), "+OK\r\n");
    request(std::nullopt);
    (void)write(client);
    EXPECT_EQ(client.take(), "+OK\r\n");
}

TEST_F(LeaseGranting, AQuorumReadAsksTheHolder) {
    request();
    connect().send_only(fmt::format("GET {}\r\n", here_));
    EXPECT_THAT(sent_to(kC, BusKind::read), SizeIs(1));
    EXPECT_THAT(sent_to(kB, BusKind::read), IsEmpty());
}

TEST_F(LeaseGranting, AHolderThatKeepsLaggingLosesItsLease) {
    Connection& client = connect();
    int writes = 0;
    for (request(); grant() && writes < 100; request(), ++writes) {
        const uint64_t op = write(client);
        wait_ms(20);
        ack(kC, op);
    }
    EXPECT_GT(writes, 5);
    EXPECT_LT(writes, 20);
}

TEST_F(LeaseGranting, OnlyAReplicaThatNobodyWaitsForGetsItsWritesCoalesced) {
    core().coalesce_ms = 5;
    Connection& client = connect();
    wait_ms(5);
    (void)write(client);
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(1)) << "an isolated write leaves at once";
    (void)write(client);
    (void)write(client);
    EXPECT_THAT(link_of(kC)->frames, IsEmpty());
    wait_ms(5);
    EXPECT_THAT(link_of(kC)->frames, SizeIs(1));
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(2));
    request();
    (void)write(client);
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(1));
}

}  // namespace
}  // namespace torc
