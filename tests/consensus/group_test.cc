#include <algorithm>

#include "tests/consensus/group_fixture.h"

namespace torc::consensus {
namespace {

using GroupTest = GroupFixture;
constexpr int64_t kHopMs = FakeCluster::kStepMs;
constexpr size_t kMegabyte = size_t{1} << 20;

// ---- elections

TEST(FirstElection, AnOwnerThatLostTheInitialDataNeverWinsIt) {
    constexpr NodeId kEmpty = 1;
    FakeCluster cluster(3, 3);
    cluster.cut(2, 3);
    cluster.lose_initial_data(kEmpty);
    cluster.start(kEmpty);
    EXPECT_FALSE(cluster.run_until([&] { return cluster.leader() != 0; }));
    cluster.heal();
    ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() != 0; }));
    EXPECT_NE(cluster.leader(), kEmpty);
    EXPECT_TRUE(cluster.run_until([&] { return !cluster.is_amnesiac(kEmpty); }));
    EXPECT_EQ(cluster.violation(), "");
}

TEST(FirstElection, AnEmptyOwnerIsPassedOverEvenIfTheOthersAreUnfitToLead) {
    constexpr NodeId kEmpty = 1;
    FakeCluster cluster(3, 3);
    cluster.lose_initial_data(kEmpty);
    cluster.start(kEmpty);
    for (const NodeId other : {2, 3}) cluster.group(other).set_may_lead(false);
    const auto has_won = [&](NodeId id) { return cluster.group(id).status().elections_won != 0; };
    ASSERT_TRUE(cluster.run_until([&] { return has_won(kEmpty) || has_won(2) || has_won(3); }));
    EXPECT_FALSE(has_won(kEmpty));
    EXPECT_EQ(cluster.violation(), "");
}

TEST_F(GroupTest, AllMembersKnowTheLeaderAndTheCommitNumber) {
    const Position last = commit(kA);
    cluster().run(300 + kHopMs);
    for (NodeId id = kA; id <= kE; ++id) {
        const Leadership expected{last.term, id == kA, id == kB || id == kC};
        EXPECT_EQ(group(id).leadership(), expected) << id;
        EXPECT_EQ(group(id).committed(), last.number) << id;
    }
}

TEST_F(GroupTest, AFailoverTakesThreeRoundTripsAndOneTerm) {
    const Term first = commit(kA).term;
    cluster().run(100);
    cluster().crash(kA);
    ASSERT_TRUE(comes_to_serve(kB, 7 * kHopMs));
    EXPECT_EQ(group(kB).leadership().term.round, first.round + 1);
    cluster().run(kHopMs);
    EXPECT_EQ(group(kE).leadership().term.node, kB);
    EXPECT_EQ(group(kE).committed(), group(kB).last().number);
}

TEST_F(GroupTest, TheHighestPositionGoesBeforeThePreference) {
    silence(kB);
    commit(kA);
    cluster().withholds = nullptr;
    cluster().crash(kA);
    EXPECT_TRUE(comes_to_serve(kC, 7 * kHopMs));
}

TEST_F(GroupTest, OneOwnerNeedsNobody) {
    FakeCluster alone(1, 1);
    alone.run(2 * kHopMs);
    ASSERT_EQ(alone.leader(), kA);
    EXPECT_TRUE(alone.write(kA) && alone.read(kA));
    alone.step();
    EXPECT_EQ(alone.reads_served, 1u);
    EXPECT_EQ(alone.packets_sent, 0u);
}

TEST_F(GroupTest, TwoOwnersNeedBoth) {
    found(2, 2);
    cluster().crash(kB);
    EXPECT_TRUE(stays_without_leader());
}

TEST_F(GroupTest, ANodeWithABadLinkDoesNotDisturbTheLeader) {
    const Term first = group(kA).leadership().term;
    cluster().cut_one_way(kA, kB);
    cluster().run(20'000);
    EXPECT_EQ(commit(kA).term, first);
    EXPECT_EQ(group(kB).leadership(), Leadership{});
    cluster().heal();
    EXPECT_TRUE(comes_to_hold(kB, commit(kA)));
    EXPECT_EQ(group(kB).leadership().term, first);
}

TEST_F(GroupTest, TheOnlyNodeThatReachesAMajorityLeadsForGood) {
    found(5, 5);
    for (NodeId a = kA; a < kE; ++a) {
        for (NodeId b = kA; b < a; ++b) cluster().cut(a, b);
    }
    ASSERT_TRUE(comes_to_serve(kE, 1000));
    const Term term = group(kE).leadership().term;
    EXPECT_FALSE(
        cluster().run_until([&] { return group(kE).leadership() != Leadership{term, true, false}; }));
}

TEST_F(GroupTest, ALeaderThatHearsNoMajorityStopsServing) {
    silence(kA);
    write(kA);
    EXPECT_TRUE(cluster().run_until([&] { return group(kA).leadership() == Leadership{}; }, 4000));
}

TEST_F(GroupTest, AFollowerFindsOutThatAResignationWasLost) {
    cluster().withholds = [](const Packet& packet) { return packet.from == kA; };
    group(kA).give_up_copy();
    cluster().run(100);
    cluster().withholds = [](const Packet& packet) { return packet.from == kA && packet.is<PreVote>(); };
    EXPECT_TRUE(comes_to_serve(kB, 6000));
}

TEST_F(GroupTest, AnotherEpochsMessagesAreNotCounted) {
    node(kB).holds_ring = node(kC).holds_ring = true;
    const Promise before = node(kB).promise;
    cluster().set_ring({kA, kB, kC});
    cluster().step();
    EXPECT_TRUE(stays_without_leader());
    EXPECT_EQ(node(kB).promise, before);
    node(kB).holds_ring = node(kC).holds_ring = false;
    EXPECT_TRUE(comes_to_serve(kA, 8 * kHopMs));
}

TEST_F(GroupTest, AVoteWaitsForARunningCommand) {
    ASSERT_TRUE(cluster().open_change(kA));
    cluster().crash(kC);
    cluster().set_ring({kA, kB, kC});
    cluster().step();
    EXPECT_TRUE(stays_without_leader());
    cluster().close_change(kA, true);
    const Position late = group(kA).last();
    ASSERT_TRUE(comes_to_serve(kA));
    EXPECT_TRUE(cluster().is_committed(late));
}

// ---- handover

// Its backlog lacks the receipts of the commands that are in flight.
TEST_F(GroupTest, ThePreferredOwnerIsNotElectedJustAfterAStateTransfer) {
    write(kA);  // no other node gets it
    cluster().isolate(kA);
    ASSERT_TRUE(comes_to_serve(kB));
    const Position last = commit(kB);
    const unsigned transfers = node(kA).transfers;
    cluster().heal();
    ASSERT_TRUE(comes_to_hold(kA, last));
    ASSERT_EQ(node(kA).transfers, transfers + 1);
    cluster().run(100);

    cluster().set_ring({kA, kB, kC});
    cluster().run(300);
    EXPECT_EQ(cluster().leader(), kB);
    EXPECT_TRUE(comes_to_serve(kA));
}

TEST_F(GroupTest, ThePreferredOwnerTakesOverAfterASecondInSync) {
    cluster().crash(kA);
    ASSERT_TRUE(comes_to_serve(kB));
    cluster().start(kA);
    const int64_t started_ms = cluster().now_ms();
    std::vector<Position> written;
    ASSERT_TRUE(cluster().run_until([&] {
        if (const auto position = cluster().write(kB)) written.push_back(*position);
        return cluster().leader() == kA;
    }));
    EXPECT_GE(cluster().now_ms() - started_ms, 1000);
    EXPECT_LE(cluster().now_ms() - started_ms, 1200);
    for (const Position& position : written) EXPECT_TRUE(cluster().is_committed(position));
}

TEST_F(GroupTest, ALeaderThatMayNotLeadHandsOverAndIsNotPickedAgain) {
    group(kA).set_may_lead(false);
    ASSERT_TRUE(comes_to_serve(kB, 8 * kHopMs));
    cluster().run(5000);
    EXPECT_EQ(cluster().leader(), kB);
    cluster().crash(kB);
    EXPECT_TRUE(comes_to_serve(kC, 7 * kHopMs));
    EXPECT_EQ(group(kA).status().elections_won, 1u);
}

TEST_F(GroupTest, ANodeThatMayNotLeadDoesIfNoOtherCanWin) {
    group(kB).set_may_lead(false);
    cluster().cut(kA, kC);
    const Position only_on_b = commit(kA);
    cluster().crash(kA);
    ASSERT_TRUE(comes_to_serve(kC, 1000));
    EXPECT_TRUE(cluster().holds(kC, only_on_b));
}

TEST_F(GroupTest, AFailedHandoverEndsAndTheLeaderServesAgain) {
    const Term first = group(kA).leadership().term;
    cluster().withholds = [](const Packet& packet) { return packet.is<CampaignOrder>(); };
    group(kA).set_may_lead(false);
    cluster().step();
    EXPECT_FALSE(group(kA).begin_change(first));
    ASSERT_TRUE(comes_to_serve(kA, 600));
    EXPECT_EQ(commit(kA).term, first);
}

TEST_F(GroupTest, ASuccessorThatRestartsDuringTheHandoverDoesNotTakeOverWithoutItsBacklog) {
    cluster().crash(kA);
    ASSERT_TRUE(comes_to_serve(kB));
    cluster().start(kA);
    cluster().withholds = [](const Packet& packet) { return packet.is<CampaignOrder>(); };
    ASSERT_TRUE(cluster().run_until([&] { return cluster().leader() == 0; }));
    cluster().crash(kA);
    cluster().withholds = nullptr;
    EXPECT_TRUE(comes_to_serve(kB, 2 * kHopMs));
    cluster().start(kA);
    EXPECT_FALSE(comes_to_serve(kA, 1000));
    EXPECT_TRUE(comes_to_serve(kA));
}

TEST_F(GroupTest, ALeaderThatMayNotLeadTurnsToAnotherSuccessorWhenTheFirstDies) {
    cluster().withholds = [](const Packet& packet) { return packet.is<CampaignOrder>() && packet.to == kB; };
    group(kA).set_may_lead(false);
    cluster().run(4 * kHopMs);
    cluster().crash(kB);
    EXPECT_TRUE(comes_to_serve(kC, 10 * kHopMs));
}

// ---- replication

TEST_F(GroupTest, OnlyDurableCopiesCount) {
    node(kA).holds_log = node(kB).holds_log = true;
    const Position position = write(kA);
    cluster().run(1000);
    EXPECT_FALSE(cluster().is_committed(position));
    EXPECT_TRUE(group(kA).waits_for_log() && group(kB).waits_for_log() && !group(kC).waits_for_log());
    node(kB).holds_log = false;
    cluster().run(2 * kHopMs);
    EXPECT_TRUE(cluster().is_committed(position));
}

TEST_F(GroupTest, ABatchOfEntriesCostsFewMessagesAndBytes) {
    for (int i = 0; i < 2000; ++i) write(kA, 100);
    cluster().run(500);
    cluster().packets_sent = cluster().bytes_sent = 0;
    for (int i = 0; i < 100; ++i) write(kA, 100);
    cluster().run(3 * kHopMs);
    EXPECT_EQ(group(kA).committed(), group(kA).last().number);
    EXPECT_LE(cluster().packets_sent, 6u);
    EXPECT_LE(cluster().bytes_sent, 2u * 100 * 101 + 200);
}

TEST_F(GroupTest, AnIdleGroupSendsNextToNothingAndKeepsNoEntries) {
    const Position last = commit(kA);
    cluster().run(14'000);
    EXPECT_TRUE(group(kB).read_backlog(last.number - 1, [](const Group::Entry&) { return true; }));
    cluster().packets_sent = 0;
    cluster().run(10'000);
    EXPECT_EQ(cluster().packets_sent, 2u * 4);
    for (const NodeId id : {kA, kB}) {
        EXPECT_EQ(group(id).status().backlog_bytes, 0u);
        EXPECT_FALSE(group(id).read_backlog(last.number - 1, [](const Group::Entry&) { return true; }));
    }
}

TEST_F(GroupTest, ANewLeaderFindsItsPredecessorsEntriesInItsBacklog) {
    const Position inherited = commit(kA, 20);
    cluster().crash(kA);
    ASSERT_TRUE(comes_to_serve(kB));
    std::vector<std::pair<Position, size_t>> found;
    EXPECT_TRUE(group(kB).read_backlog(inherited.number - 1, [&](const Group::Entry& entry) {
        found.emplace_back(entry.position, entry.payload.size());
        return true;
    }));
    EXPECT_EQ(found, (decltype(found){{inherited, 20}, {group(kB).last(), 0}}));
}

TEST_F(GroupTest, AHugeEntryTravelsInPiecesAndSurvivesLosses) {
    cluster().faults.loss = 10;
    const Position huge = commit(kA, 20 * kMegabyte + 1);
    const Position next = commit(kA);
    EXPECT_TRUE(comes_to_hold(kB, next) && comes_to_hold(kC, next));
    EXPECT_EQ(next.term, huge.term);
    EXPECT_LE(cluster().largest_packet, kMegabyte + 100);
}

TEST_F(GroupTest, TheWindowLimitsWhatIsUnacknowledged) {
    node(kB).holds_entries = node(kC).holds_entries = true;
    cluster().bytes_sent = 0;
    cluster().backlog_bytes = 0;
    Position last;
    while (!group(kA).is_congested()) last = write(kA, kMegabyte / 4);
    cluster().run(2000);
    EXPECT_NEAR(static_cast<double>(cluster().bytes_sent) / kMegabyte, 2 * 8, 1);
    EXPECT_GT(group(kA).status().backlog_bytes, 16 * kMegabyte);
    node(kB).holds_entries = false;
    EXPECT_TRUE(cluster().run_until([&] { return cluster().is_committed(last); }));
    EXPECT_FALSE(group(kA).is_congested());
}

TEST_F(GroupTest, AFollowerThatWasAwayCatchesUpFromTheBacklog) {
    cluster().crash(kB);
    const Position missed = commit(kA);
    EXPECT_FALSE(group(kA).status().followers[0].is_in_sync);
    EXPECT_EQ(group(kA).status().followers[0].lag, 1u);
    const unsigned transfers = node(kB).transfers;
    cluster().start(kB);
    cluster().run(100);
    EXPECT_TRUE(cluster().holds(kB, missed));
    EXPECT_TRUE(group(kA).status().followers[0].is_in_sync);
    EXPECT_EQ(node(kB).transfers, transfers);
}

// ---- reads

TEST_F(GroupTest, AReadAsksOneFollowerAndTheOtherIfThatIsLate) {
    const auto read = [&](int64_t limit_ms) {
        const uint64_t before = cluster().reads_served;
        return cluster().read(kA) &&
               cluster().run_until([&] { return cluster().reads_served > before; }, limit_ms);
    };
    node(kB).holds_log = node(kC).holds_log = true;
    ASSERT_TRUE(read(3 * kHopMs));
    cluster().packets_sent = 0;
    ASSERT_TRUE(read(3 * kHopMs));
    EXPECT_EQ(cluster().packets_sent, 2u);
    silence(kB);
    ASSERT_TRUE(read(100 + 3 * kHopMs));
    EXPECT_TRUE(read(3 * kHopMs));
}

TEST_F(GroupTest, AFollowerConfirmsOnlyAmongAtMostThreeVoters) {
    cluster().set_ring({kA, kB, kC}, {kA, kB, kD});
    cluster().run(500);
    EXPECT_TRUE(group(kB).leadership().confirms);
    EXPECT_FALSE(group(kD).leadership().confirms);
    cluster().advance_move();
    cluster().run(500);
    EXPECT_EQ(group(kB).leadership(), (Leadership{commit(kA).term, false, false}));
    found(4, 4);
    EXPECT_FALSE(group(kB).leadership().confirms);
}

// ---- giving up a copy

TEST_F(GroupTest, ADamagedCopyAsksForATransferOnceItsPromiseIsStored) {
    const Position last = commit(kA);
    node(kB).holds_promises = true;
    group(kB).give_up_copy();
    cluster().run(1000);
    EXPECT_EQ(group(kB).last(), Position{});
    EXPECT_FALSE(group(kB).wanted_transfer());
    node(kB).holds_promises = false;
    cluster().run(100);
    EXPECT_EQ(group(kB).last(), last);
    EXPECT_EQ(node(kB).promise, (Promise{last.term, false, 1}));
}

TEST_F(GroupTest, TheGenerationRisesOnlyAfterTheEntryThatIsBeingApplied) {
    node(kB).holds_entries = true;
    commit(kA);
    ASSERT_TRUE(node(kB).applying);
    group(kB).give_up_copy();
    cluster().run(500);
    EXPECT_EQ(group(kB).generation(), 0u);
    node(kB).holds_entries = false;
    EXPECT_TRUE(comes_to_hold(kB, commit(kA)));
    EXPECT_EQ(group(kB).generation(), 1u);
}

TEST_F(GroupTest, PositionsFromBeforeTheGroupsFirstEpochAreVoid) {
    commit(kA);
    cluster().lose_power(kB);
    cluster().start(kB);
    group(kB).set_members({}, node(kB), cluster().now_ms());
    EXPECT_EQ(group(kB).status().role, GroupStatus::Role::none);
    for (const NodeId id : {kA, kB}) {
        group(id).set_members({9, 9, {kA, kB, kC}, {}, false, {}}, node(id), cluster().now_ms());
        const GroupStatus status = group(id).status();
        EXPECT_EQ(status.last, Position{});
        EXPECT_EQ(status.committed, 0u);
        EXPECT_FALSE(status.is_amnesiac);
    }
}

// ---- bad messages

TEST_F(GroupTest, MessagesThatTheSenderHasNoRightToChangeNothing) {
    const Leadership before = group(kB).leadership();
    const auto is_taken = [&](NodeId from, const Message& message) {
        std::string bytes;
        encode_message(bytes, 1, message);
        return group(kB).receive(from, bytes, node(kB), cluster().now_ms());
    };
    EXPECT_FALSE(is_taken(kD, VoteRequest{{1, 9, kD}}));
    EXPECT_FALSE(is_taken(kC, VoteRequest{{1, 9, kA}}));
    EXPECT_FALSE(is_taken(kB, VoteRequest{{1, 9, kB}}));
    EXPECT_FALSE(is_taken(kC, Resignation{before.term}));
    EXPECT_FALSE(is_taken(kC, Vote{{1, 9, kA}, {}, false}));
    EXPECT_FALSE(group(kB).receive(kA, "", node(kB), cluster().now_ms()));
    cluster().run(100);
    EXPECT_EQ(group(kB).leadership(), before);
    EXPECT_EQ(node(kB).promise.term, before.term);
}

TEST_F(GroupTest, AReportOfEntriesThatDoNotExistCommitsNothing) {
    node(kB).holds_entries = node(kC).holds_entries = true;
    const Position last = write(kA);
    Report report;
    report.term = last.term;
    report.received = {last.term, last.number + 5};
    report.logged = report.partial = report.confirmation = last.number + 5;
    std::string bytes;
    encode_message(bytes, 1, report);
    cluster().deliver({kB, kA, 0, bytes});
    cluster().run(500);
    EXPECT_FALSE(cluster().is_committed(last));
    EXPECT_EQ(group(kA).confirmed(), 0u);
}

}  // namespace
}  // namespace torc::consensus
