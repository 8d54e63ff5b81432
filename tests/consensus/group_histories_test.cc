// Histories that break looser versions of the protocol (docs/internals/linearizable.md). A leads at first.
#include <algorithm>

#include "tests/consensus/group_fixture.h"

namespace torc::consensus {
namespace {

class GroupHistory : public GroupFixture {
  protected:
    /// Leaves B running, with a copy that the leader's backlog can't continue.
    Position outrun_b() {
        cluster().crash(kB);
        const Position missed = commit(kA);
        cluster().backlog_bytes = 0;
        cluster().run(500);
        cluster().backlog_bytes = size_t{1} << 20;
        cluster().start(kB);
        return missed;
    }

    /// Only A and B get an entry, and B loses it with its power.
    Position lose_on_b() {
        cluster().cut(kA, kC);
        node(kB).holds_syncs = true;
        const Position acknowledged = commit(kA);
        cluster().lose_power(kB);
        EXPECT_FALSE(cluster().holds(kB, acknowledged));
        return acknowledged;
    }

    void expect_to_wait_for_a(const Position& acknowledged) {
        EXPECT_TRUE(stays_without_leader());
        cluster().withholds = nullptr;
        cluster().heal();
        cluster().start(kA);
        ASSERT_TRUE(comes_to_serve(kA));
        EXPECT_TRUE(comes_to_hold(kB, acknowledged));
        EXPECT_TRUE(comes_to_hold(kC, acknowledged));
    }
};

TEST_F(GroupHistory, History03AHalfReplacedCopyVotesButDoesNotWin) {
    node(kB).holds_redo = true;
    const Position missed = outrun_b();
    ASSERT_TRUE(cluster().run_until([&] { return group(kB).last() == missed; }));
    cluster().crash(kA);
    ASSERT_TRUE(cluster().run_until([&] { return group(kC).status().role == GroupStatus::Role::leader; }));
    EXPECT_EQ(group(kB).status().elections_won, 0u);
    node(kB).holds_redo = false;
    ASSERT_TRUE(comes_to_serve(kC));
    EXPECT_TRUE(comes_to_hold(kB, commit(kC)));
}

TEST_F(GroupHistory, History03TheGroupWaitsForASealedCopyThatAloneCanWin) {
    node(kB).holds_redo = true;
    outrun_b();
    ASSERT_TRUE(cluster().run_until([&] { return group(kB).wanted_transfer().has_value(); }));
    cluster().cut(kA, kC);
    const Position newest = write(kA);
    node(kB).transfer.reset();  // it begins again, with the newest entry
    ASSERT_TRUE(cluster().run_until([&] { return group(kB).last() == newest; }));
    cluster().crash(kA);
    cluster().crash(kB);
    cluster().start(kB);
    EXPECT_TRUE(stays_without_leader());
    node(kB).holds_redo = false;
    ASSERT_TRUE(comes_to_serve(kB));
    EXPECT_TRUE(cluster().is_committed(newest));
}

TEST_F(GroupHistory, History05ADeposedLeadersTransferIsNotSealed) {
    node(kB).holds_seal = true;
    outrun_b();
    ASSERT_TRUE(cluster().run_until([&] { return node(kB).transfer.has_value(); }));
    const Term deposed = group(kA).leadership().term;
    cluster().crash(kA);
    ASSERT_TRUE(cluster().run_until([&] { return node(kB).promise.term > deposed; }));
    EXPECT_FALSE(group(kB).begin_seal(deposed));
    node(kB).holds_seal = false;
    ASSERT_TRUE(comes_to_serve(kC));
    EXPECT_TRUE(cluster().holds(kB, commit(kC)));
}

TEST_F(GroupHistory, History06ARestartedLeaderNeedsANewTerm) {
    const Position first = commit(kA);
    cluster().crash(kA);
    cluster().start(kA);
    EXPECT_FALSE(group(kA).begin_change(first.term));
    ASSERT_TRUE(comes_to_serve(kA));
    EXPECT_GT(commit(kA).term, first.term);
}

TEST_F(GroupHistory, History07AnInheritedEntryIsNotCommittedByAMajorityAlone) {
    cluster().cut(kA, kC);
    node(kB).holds_log = true;
    const Position inherited = write(kA);
    ASSERT_TRUE(comes_to_hold(kB, inherited));
    cluster().crash(kA);
    node(kB).holds_log = false;
    // C gets the inherited entry, but not B's first one.
    cluster().withholds = [](const Packet& packet) {
        const Envelope envelope = decode_message(packet.bytes).value_or(Envelope{});
        const auto* const append = std::get_if<Append>(&envelope.message);
        return append != nullptr && !append->bytes.empty() && append->entry_term.node == kB;
    };
    ASSERT_TRUE(comes_to_hold(kC, inherited));
    cluster().run(500);
    EXPECT_EQ(group(kB).status().role, GroupStatus::Role::leader);
    EXPECT_FALSE(group(kB).leadership().is_serving);
    EXPECT_LT(group(kB).committed(), inherited.number);
    cluster().withholds = nullptr;
    ASSERT_TRUE(comes_to_serve(kB));
    EXPECT_TRUE(cluster().is_committed(inherited));
}

TEST_F(GroupHistory, History08AnAmnesiacsVoteDoesNotCount) {
    const Position acknowledged = lose_on_b();
    cluster().crash(kA);
    cluster().start(kB);
    expect_to_wait_for_a(acknowledged);
}

TEST_F(GroupHistory, History08AmnesiaOutlastsASecondRestart) {
    const Position acknowledged = lose_on_b();
    cluster().crash(kA);
    cluster().start(kB);
    cluster().run(1000);
    cluster().crash(kB);
    cluster().start(kB);
    expect_to_wait_for_a(acknowledged);
}

TEST_F(GroupHistory, History08LateMessagesDoNotEndAmnesia) {
    // Everything that A sends to B during one recovery is played again after the next power loss.
    std::vector<Packet> late;
    cluster().withholds = [&](const Packet& packet) {
        if (packet.from == kA && packet.to == kB) late.push_back(packet);
        return false;
    };
    cluster().lose_power(kB);
    node(kB).holds_syncs = true;
    cluster().start(kB);
    const Position early = commit(kA);
    ASSERT_TRUE(cluster().run_until([&] { return !cluster().is_amnesiac(kB); }));
    ASSERT_TRUE(std::ranges::any_of(late, &Packet::is<RecoveryTarget>));
    cluster().withholds = nullptr;

    const Position acknowledged = lose_on_b();
    cluster().crash(kA);
    cluster().start(kB);
    for (const Packet& packet : late) cluster().deliver(packet);
    ASSERT_TRUE(comes_to_hold(kB, early));
    expect_to_wait_for_a(acknowledged);
}

TEST_F(GroupHistory, History09NoVoteLeavesBeforeThePromiseIsSynced) {
    cluster().cut(kA, kB);
    commit(kA);
    node(kB).holds_promises = true;
    cluster().withholds = [](const Packet& packet) { return packet.is<Vote>(); };
    cluster().cut(kA, kC);
    ASSERT_TRUE(cluster().run_until([&] { return !node(kB).unsynced.empty(); }));
    cluster().run(500);
    EXPECT_TRUE(cluster().withheld.empty());
    node(kB).holds_promises = false;
    cluster().run(20);
    EXPECT_FALSE(cluster().withheld.empty());
}

TEST_F(GroupHistory, History10WhenAllLosePowerTheHighestPositionWins) {
    cluster().cut(kA, kB);
    node(kA).holds_syncs = true;
    const Position synced_on_c = commit(kA);
    cluster().run(1000);
    for (const NodeId id : {kA, kB, kC}) cluster().lose_power(id);
    cluster().heal();
    cluster().start(kA);
    cluster().start(kB);
    EXPECT_TRUE(stays_without_leader());
    cluster().start(kC);
    ASSERT_TRUE(comes_to_serve(kC));
    EXPECT_TRUE(comes_to_hold(kA, synced_on_c));
    cluster().run(500);
    for (const NodeId id : {kA, kB, kC}) EXPECT_FALSE(cluster().is_amnesiac(id));
}

TEST_F(GroupHistory, History14AJointStepNeedsBothMajorities) {
    cluster().set_ring({kA, kB, kC}, {kC, kD, kE});
    ASSERT_TRUE(cluster().run_until([&] { return node(kD).transfers == 1 && node(kE).transfers == 1; }));
    cluster().isolate(kD);
    cluster().isolate(kE);
    cluster().set_ring({kA, kB, kC}, {kC, kD, kE}, true);
    cluster().step();
    EXPECT_TRUE(stays_without_leader());

    cluster().heal();
    cluster().isolate(kA);
    cluster().isolate(kB);
    EXPECT_TRUE(stays_without_leader());

    cluster().heal();
    ASSERT_TRUE(comes_to_serve(kA));
    cluster().withholds = [](const Packet& packet) { return packet.from >= kD; };
    const Position with_old_owners = write(kA);
    cluster().run(1000);
    EXPECT_FALSE(cluster().is_committed(with_old_owners));
}

TEST_F(GroupHistory, History14OldOwnersDecideNothingAfterTheJointCommit) {
    node(kA).holds_ring = true;
    silence(kA);
    cluster().set_ring({kA, kB, kC}, {kC, kD, kE});
    ASSERT_TRUE(cluster().run_until([&] {
        cluster().advance_move();
        return cluster().members().next_owners.empty();
    }));
    ASSERT_TRUE(comes_to_serve(kC));
    cluster().withholds = nullptr;
    const Position stale = write(kA);
    cluster().run(5000);
    EXPECT_FALSE(cluster().is_committed(stale));
    EXPECT_EQ(group(kB).last(), Position{});
    EXPECT_EQ(node(kB).promise.generation, 1u);
    EXPECT_FALSE(node(kB).promise.is_amnesiac);
}

TEST_F(GroupHistory, History15OnlyOwnersAcknowledge) {
    cluster().set_ring({kA, kB, kC}, {kA, kD, kE});
    cluster().run(1000);
    cluster().withholds = [](const Packet& packet) { return packet.to == kB || packet.to == kC; };
    const Position with_learners = write(kA);
    cluster().read(kA);
    ASSERT_TRUE(comes_to_hold(kD, with_learners) && comes_to_hold(kE, with_learners));
    cluster().run(1000);
    EXPECT_FALSE(cluster().is_committed(with_learners));
    EXPECT_EQ(group(kA).confirmed(), 0u);
}

TEST_F(GroupHistory, History23AVoterOfADeadCandidateCatchesUp) {
    const Term first = group(kA).leadership().term;
    std::string request;
    encode_message(request, first.epoch, VoteRequest{{first.epoch, first.round + 1, kC}});
    cluster().crash(kC);
    cluster().deliver({kC, kB, 0, request});
    ASSERT_TRUE(cluster().run_until([&] { return group(kA).leadership().term > first; }));
    ASSERT_TRUE(comes_to_serve(kA));
    EXPECT_TRUE(cluster().holds(kB, commit(kA)));
}

}  // namespace
}  // namespace torc::consensus
