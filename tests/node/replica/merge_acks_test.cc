// Of two writes to one key that two coordinators make without knowing of each other, at most one is
// acknowledged.
#include <gmock/gmock.h>

#include "repl/cell/cell_delta.h"
#include "repl/cell/unseen_writes.h"
#include "tests/node/cluster_fixture.h"
#include "tests/repl/paged_fixture.h"

namespace torc {
namespace {
namespace coordinator_races_test_cc {

using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr ActorId kActorB = 98, kActorC = 99;

/// This node is the replica that B and C both need.
class RacingWrites : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC});
        peer(kB).actor = kActorB;
        peer(kC).actor = kActorC;
        publish();
        key_ = key_with_owners({kB});
    }
    std::string set(std::string_view cell, ActorId actor) {
        std::string out;
        write_value(out, cell, {actor, stamp_now() + ++writes_}, "v", kNoExpiry);
        return out;
    }
    void send(NodeId from, std::string_view cell, std::optional<std::string_view> seen = std::nullopt,
              MergeReason reason = MergeReason::write) {
        feed(*link_of(from, false), frame_of(MergeMessage{5, reason, change_of(key_, cell), seen}));
    }
    BusStatus status(NodeId to) {
        const std::vector<Sent> sent = sent_to(to, BusKind::ack, false);
        EXPECT_THAT(sent, SizeIs(1));
        return sent.empty() ? BusStatus::refused : decode_ack(sent[0].body)->status;
    }
    BusStatus write(NodeId from, std::string_view cell, std::optional<std::string_view> seen = std::nullopt) {
        send(from, cell, seen);
        return status(from);
    }
    std::string own_cell() {
        Store& store = *node->core().store;
        return std::string(store.lookup(0, make_key_ref(key_, store.hash_seed())).record->value());
    }
    static std::string push(std::string_view record, PageSet* pages) {
        ListValue list(record, pages);
        list.push_back(std::string(600, 'x'));
        return std::string(list.bytes());
    }
    std::string pushed(std::string_view cell, ActorId actor, size_t bytes = 600) {
        ListValue list(cell.empty() ? std::string_view() : *CellView::of_valid(cell).plain_value(), nullptr);
        list.push_back(std::string(bytes, 'x'));
        std::string out;
        write_record(out, cell, {actor, stamp_now() + ++writes_}, ValueType::list, list.bytes(), kNoExpiry);
        return out;
    }

    std::string key_;
    Stamp writes_ = 0;
};

TEST_F(RacingWrites, TheSecondIsJoinedButNotAcknowledged) {
    const std::string of_b = set({}, kActorB), of_c = set({}, kActorC);
    EXPECT_EQ(write(kB, of_b), BusStatus::done);
    EXPECT_EQ(write(kC, of_c), BusStatus::concurrent);
    EXPECT_EQ(CellView::of_valid(own_cell()).siblings(), 2u);
    EXPECT_EQ(write(kC, of_c), BusStatus::concurrent) << "also when it's sent again";
    EXPECT_EQ(write(kC, set(own_cell(), kActorC)), BusStatus::done);
}

TEST_F(RacingWrites, OneCoordinatorsWritesMayOvertakeEachOther) {
    const std::string first = set(set({}, kActorC), kActorB), second = set(first, kActorB);
    EXPECT_EQ(write(kB, second), BusStatus::done);
    EXPECT_EQ(write(kB, first), BusStatus::done);
}

TEST_F(RacingWrites, AWriteThatWaitedForItsShardIsCheckedToo) {
    EXPECT_EQ(write(kB, set({}, kActorB)), BusStatus::done);
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(key_));
    ASSERT_TRUE(lock.try_lock());
    send(kC, set({}, kActorC));
    lock.unlock();
    settle();
    EXPECT_EQ(status(kC), BusStatus::concurrent);
}

TEST_F(RacingWrites, ALargeCollectionThatAnotherThreadJoinsIsCheckedToo) {
    const size_t large = core().most_written_bytes() + 1;
    const std::string base = pushed({}, kActorB), of_b = pushed(base, kActorB, large);
    EXPECT_EQ(write(kB, of_b), BusStatus::done);
    EXPECT_EQ(write(kC, pushed(base, kActorC, large)), BusStatus::concurrent);
}

// A repair has brought B's delta here together with C's concurrent write, before the delta itself arrives.
TEST_F(RacingWrites, ADeltaThatIsHereAlreadyIsCheckedByWhatItHasSeen) {
    const std::string base = pushed({}, kActorC);
    std::string seen;
    append_seen_writes(seen, base, kActorB);
    paged_test::PagedCopy at_b(base);
    const std::string delta = at_b.write({kActorB, stamp_now() + 100}, push);
    EXPECT_EQ(write(kC, base), BusStatus::done);
    EXPECT_EQ(write(kB, delta, seen), BusStatus::done);
    EXPECT_EQ(write(kB, delta, seen), BusStatus::done);
    send(kC, pushed(base, kActorC), std::nullopt, MergeReason::repair);
    EXPECT_EQ(status(kC), BusStatus::done);
    EXPECT_EQ(write(kB, delta, seen), BusStatus::concurrent);
}

TEST_F(RacingWrites, AnOlderVersionIsAcknowledgedAsItExpects) {
    link(kC, false, 0, bus_since::kRaces - 1);
    EXPECT_EQ(write(kB, set({}, kActorB)), BusStatus::done);
    EXPECT_EQ(write(kC, set({}, kActorC)), BusStatus::done);
}

TEST_F(RacingWrites, AnotherDatacentersCoordinatorIsNoRival) {
    std::ranges::find(ring.members, kC, &RingMember::id)->datacenter = "dc2";
    publish();
    EXPECT_EQ(write(kC, set({}, kActorC)), BusStatus::done);
    EXPECT_EQ(write(kB, set({}, kActorB)), BusStatus::done);
    send(kC, set({}, core().actor), std::nullopt, MergeReason::repair);
    EXPECT_EQ(status(kC), BusStatus::done);
    EXPECT_EQ(write(kB, set({}, kActorB)), BusStatus::concurrent) << "this node is in B's datacenter";
}

/// This node coordinates; B and C are the other owners, D stands in.
class RacingCoordinator : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC, kD});
        client_ = &connect();
        key_ = key_with_owners({self, kB, kC});
    }
    /// The number of the write, as that node got it.
    uint64_t merge_to(NodeId id) { return sent_to(id, BusKind::merge).at(0).op(); }

    Connection* client_ = nullptr;
    std::string key_;
};

TEST_F(RacingCoordinator, TheWriteIsInDoubtAtOnceAndWhatItMissedIsFetched) {
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kB, merge_to(kB), BusStatus::concurrent);
    EXPECT_EQ(client_->take(), "");
    EXPECT_THAT(sent_to(kB, BusKind::read), SizeIs(1));
    ack(kC, merge_to(kC), BusStatus::concurrent);
    EXPECT_EQ(
        client_->take(),
        "-INDOUBT write may have been applied (acks 1/2; another node wrote the key at the same time)\r\n");
    EXPECT_THAT(sent_to(kD, BusKind::merge), IsEmpty());
}

TEST_F(RacingCoordinator, AMajorityThatHasSeenNoRaceIsEnough) {
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kB, merge_to(kB), BusStatus::concurrent);
    ack(kC, merge_to(kC));
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, AStandInDoesNotOutrunAnOwnerThatCouldTellOfARace) {
    alive(kB, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kD, merge_to(kD));
    EXPECT_EQ(client_->take(), "");
    ack(kC, merge_to(kC), BusStatus::concurrent);
    EXPECT_THAT(client_->take(), testing::StartsWith("-INDOUBT"));
}

TEST_F(RacingCoordinator, AStandInNeverCountsForAWriteThatIsNotBlind) {
    alive(kB, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kD, merge_to(kD));
    alive(kC, Liveness::suspect);
    publish();
    pass_deadline();
    EXPECT_TRUE(client_->take().starts_with("-INDOUBT"));
}

TEST_F(RacingCoordinator, AStandInCountsOnceTheSilentOwnersAreSuspected) {
    alive(kB, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("RPUSH " + key_ + " x"), "");
    ack(kD, merge_to(kD));
    pass_ms(WriteOp::kSilenceMs);
    EXPECT_EQ(client_->take(), "");
    alive(kC, Liveness::suspect);
    publish();
    pass_ms(100);
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, StandInsDoNotReplaceAMajorityWhoseDisksHang) {
    for (const NodeId owner : {kB, kC}) {
        alive(owner, Liveness::suspect);
        std::ranges::find(peers, owner, &Peer::id)->disk = DiskState::hung;
    }
    publish();
    EXPECT_EQ((*client_)("INCR " + key_), "");
    const uint64_t op = merge_to(kB);
    for (const NodeId owner : {kB, kC}) ack(owner, op, BusStatus::refused);
    ack(kD, merge_to(kD));
    pass_deadline();
    EXPECT_THAT(client_->take(), testing::StartsWith("-INDOUBT"));
}

TEST_F(RacingCoordinator, AStandInReplacesASlowOwnerOnceAMajorityHasTheWrite) {
    ASSERT_TRUE(config->set({{"write-consistency", "all"}}));
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kB, merge_to(kB));
    pass_ms(200);
    ack(kD, merge_to(kD));
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, AStandInDoesNotOverruleAnOwnerThatObjects) {
    alive(kB, Liveness::down);
    publish();
    for (const BusStatus answer : {BusStatus::unlike, BusStatus::doubted, BusStatus::elsewhere}) {
        EXPECT_EQ((*client_)("INCR " + key_), "");
        const uint64_t op = merge_to(kD);
        ack(kC, op, answer);
        ack(kD, op);
        pass_deadline();
        EXPECT_THAT(client_->take(), testing::StartsWith("-INDOUBT")) << static_cast<int>(answer);
    }
}

TEST_F(RacingCoordinator, AnOwnerThatObjectsIsAskedAgainUntilItAcknowledges) {
    ASSERT_TRUE(config->set({{"write-consistency", "all"}}));
    EXPECT_EQ((*client_)("INCR " + key_), "");
    pass_ms(200);
    const uint64_t op = merge_to(kD);  // D stands in for B
    ack(kD, op);
    ack(kB, merge_to(kB), BusStatus::doubted);
    ack(kC, merge_to(kC));
    pass_ms(100);
    ASSERT_EQ(client_->take(), "");
    ack(kB, merge_to(kB));
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, AStandInCountsOnceTheObjectingOwnerHasAcknowledged) {
    ASSERT_TRUE(config->set({{"write-consistency", "all"}}));
    alive(kB, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("INCR " + key_), "");
    ack(kD, merge_to(kD));
    ack(kC, merge_to(kC), BusStatus::unlike);
    ack(kC, merge_to(kC));
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, OwnersAreAwaitedAgainWhenTheWriteStartsAnew) {
    alive(kB, Liveness::down);
    publish();
    EXPECT_EQ((*client_)("INCR " + key_), "");
    pass_ms(200);
    ack(kC, merge_to(kC), BusStatus::elsewhere);
    ++ring.epoch;
    publish();
    pass_ms(100);
    ack(kD, merge_to(kD));
    EXPECT_EQ(client_->take(), "");
    ack(kC, merge_to(kC));
    EXPECT_EQ(client_->take(), ":1\r\n");
}

TEST_F(RacingCoordinator, AnUnsettledFirstOwnerPassesForwardsOnToItsSubstitute) {
    core().unsettle_all();
    ForwardMessage message;
    message.op = 256;
    message.deadline_ms = clock.wall_ms() + 700;
    message.commands = {{"INCR", key_}};
    feed(*link_of(kC, false), frame_of(message));
    const std::vector<Sent> sent = sent_to(kB, BusKind::forward);
    ASSERT_THAT(sent, SizeIs(1));
    const ForwardMessage passed = *decode_forward(sent[0].body);
    EXPECT_FALSE(passed.relayed) << "B may have ceded the shard back already";
    EXPECT_EQ(passed.deadline_ms, message.deadline_ms);
    EXPECT_THAT(sent_to(kC, BusKind::read), IsEmpty());
}

/// The key is a list in pages, so its writes are deltas. A replica checks a delta only by its seen dots.
class RacingDeltas : public RacingCoordinator {
  protected:
    void SetUp() override {
        RacingCoordinator::SetUp();
        std::string push = "RPUSH " + key_;
        for (int i = 0; i < 200; ++i) push += " job" + std::to_string(i);
        ASSERT_EQ((*client_)(push), "");
        for (const NodeId owner : {kB, kC}) ack(owner, merge_to(owner));
        ASSERT_EQ(client_->take(), ":200\r\n");
    }
    bool gets_seen_dots(NodeId id) {
        const Sent sent = sent_to(id, BusKind::merge).at(0);
        const MergeMessage merge = *decode_merge(sent.body);
        EXPECT_TRUE(has_deltas(merge.changes));
        return merge.seen.has_value();
    }
};

TEST_F(RacingDeltas, KeepTheirSeenDotsWhileALinkIsDown) {
    unlink(kB);
    EXPECT_EQ((*client_)("LPOP " + key_), "");
    EXPECT_TRUE(gets_seen_dots(kC));
    link(kB);
    pass_ms(100);
    EXPECT_TRUE(gets_seen_dots(kB));
}

TEST_F(RacingDeltas, LackTheirSeenDotsOnlyForAnOlderReplica) {
    link(kB, true, 0, bus_since::kRaces - 1);
    EXPECT_EQ((*client_)("LPOP " + key_), "");
    EXPECT_FALSE(gets_seen_dots(kB));
    EXPECT_TRUE(gets_seen_dots(kC));
}

}  // namespace coordinator_races_test_cc
}  // namespace
}  // namespace torc
