// Joint moves, level switches and admission, among control planes with made-up groups.
#include <gmock/gmock.h>

#include "control/cluster_snapshot.h"
#include "tests/control/planes_fixture.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class LevelPlanes : public Planes {
  protected:
    using Kind = LevelChange::Kind;

    void form(NodeId count) {
        add(1);
        for (NodeId id = 2; id <= count; ++id) add(id, {1});
        for (int i = 0; i < 40 && (ring(1).members.size() != count || ring(1).move); ++i) run_ms(500);
        run_ms(1500);
        ASSERT_TRUE(ring(1).members.size() == count && !ring(1).move);
    }
    FakeLevelHost& host(NodeId id) { return *nodes_.at(id).levels; }
    ClusterCore& core(NodeId id) { return *nodes_.at(id).core; }
    void on_all(const std::function<void(FakeLevelHost&)>& change) {
        for (auto& [id, one] : nodes_) change(*one.levels);
    }
    void ask(NodeId id, const LevelChange& change) {
        asked_ = id;
        number_ = nodes_.at(id).plane->level_changes().add(change).value();
    }
    /// The outcome of the last ask() after that much more time.
    std::string outcome_after(int64_t ms) {
        run_ms(ms);
        const auto outcome = nodes_.at(asked_).plane->level_changes().outcome(number_);
        return !outcome ? "waits" : *outcome ? "OK" : outcome->error().message;
    }
    std::string last_note(NodeId id) { return nodes_.at(id).plane->status().last; }

    NodeId asked_ = 0;
    uint64_t number_ = 0;
};

TEST_F(LevelPlanes, OnlyTheFoundersDirectiveCounts) {
    linearizable_ = {2, 3};
    form(2);
    EXPECT_TRUE(ring(2).linearizable.empty());
    add(3);
    run_ms(100);
    EXPECT_TRUE(ring(3).linearizable.covers_all() && ring(3).has_one_group);
}

TEST_F(LevelPlanes, History14AMoveEndsOnlyAfterAJointCommit) {
    linearizable_ = {1};
    form(2);
    on_all([](FakeLevelHost& each) { each.are_followers_in_sync = false; });
    add(3, {1});
    run_ms(4000);
    ASSERT_TRUE(ring(1).move);
    EXPECT_FALSE(ring(1).move->is_joint);
    on_all([&](FakeLevelHost& each) {
        each.are_followers_in_sync = true;
        each.last_served_epoch = ring(1).epoch;
    });
    run_ms(4000);
    ASSERT_TRUE(ring(1).move);
    EXPECT_TRUE(ring(1).move->is_joint);
    on_all([](FakeLevelHost& each) { each.last_served_epoch = UINT64_MAX; });
    run_ms(1000);
    EXPECT_TRUE(!ring(3).move && RingTable(ring(3)).owned(3).all());
}

TEST_F(LevelPlanes, AMoveWaitsForTheGroupsOfEveryLeader) {
    linearizable_ = {1};
    coordinators_ = Coordinators::all;
    form(3);
    host(3).are_followers_in_sync = false;
    add(4, {1});
    run_ms(3000);
    EXPECT_FALSE(ring(1).move.value().is_joint);
    host(3).are_followers_in_sync = true;
    run_ms(2000);
    EXPECT_TRUE(!ring(1).move && ring(1).member(4) != nullptr);
}

TEST_F(LevelPlanes, AJointMoveIsAbortedWhenTheJoinerStaysDown) {
    linearizable_ = {1};
    form(1);
    host(1).last_served_epoch = 2;
    add(2, {1});
    run_ms(4000);
    ASSERT_TRUE(ring(1).move.value().is_joint);
    kill(2);
    run_ms(40'000);
    EXPECT_TRUE(!ring(1).move && ring(1).members.size() == 1);
}

TEST_F(LevelPlanes, ASwitchGoesThroughItsStagesOnAllMembersInStep) {
    coordinators_ = Coordinators::one;
    form(4);
    core(2).worker_sees(this, core(2).topology_version());
    core(4).cells[7].bytes = 10;  // a spare owns nothing
    host(3).ends_comparisons = host(2).ends_syncs = false;
    ask(3, {Kind::add_prefix, "a"});
    EXPECT_EQ(outcome_after(300), "waits");
    EXPECT_EQ(core(1).topology()->ring->level_of("a"), KeyLevel::switching);
    core(2).worker_gone(this);
    EXPECT_EQ(outcome_after(300), "waits");
    EXPECT_EQ(host(1).comparison, nullptr);
    core(4).cells[7].bytes = 0;
    EXPECT_EQ(outcome_after(300), "waits");
    ASSERT_NE(host(3).comparison, nullptr);
    EXPECT_EQ(host(3).syncs, 0U);
    host(3).comparison->shards_left = 0;
    EXPECT_EQ(outcome_after(300), "waits");
    host(2).ends_syncs = true;
    EXPECT_EQ(outcome_after(100), "OK");
    for (const NodeId id : {1, 2, 3, 4}) EXPECT_THAT(ring(id).linearizable.prefixes, ElementsAre("a"));
}

TEST_F(LevelPlanes, NothingIsComparedWhileAWorkerUsesTheOldRing) {
    form(2);
    core(2).worker_sees(this, core(2).topology_version());
    ask(1, {Kind::add_prefix, "a"});
    EXPECT_EQ(outcome_after(7000), "waits");
    EXPECT_EQ(host(1).comparison, nullptr);
    EXPECT_THAT(outcome_after(1500), HasSubstr(node_name(2) + " did not finish its commands within 8 s"));
    EXPECT_FALSE(ring(2).has_used_levels());
}

TEST_F(LevelPlanes, KeysLeaveTheirGroupWhenAllOwnersHaveItsEntries) {
    linearizable_ = {1};
    form(3);
    on_all([](FakeLevelHost& each) { each.lag = 5; });
    host(2).is_transferring = true;
    ask(1, {Kind::remove_prefix, ""});
    EXPECT_EQ(outcome_after(500), "waits");
    EXPECT_EQ(host(1).syncs, 0U);
    on_all([](FakeLevelHost& each) { each.last_number += 5; });  // later entries needn't be waited for
    EXPECT_EQ(outcome_after(500), "waits");
    EXPECT_EQ(host(1).syncs, 1U);
    host(2).is_transferring = false;
    EXPECT_EQ(outcome_after(100), "OK");
    EXPECT_EQ(host(1).comparison, nullptr);
}

TEST_F(LevelPlanes, ASwitchIsAbortedWhenItsProposerDies) {
    form(3);
    host(3).ends_syncs = false;
    ask(2, {Kind::add_prefix, ""});
    EXPECT_EQ(outcome_after(300), "waits");
    kill(1);
    EXPECT_THAT(outcome_after(200), HasSubstr(node_name(1) + " is down"));
    EXPECT_FALSE(ring(3).has_used_levels());
    ask(2, {Kind::add_prefix, ""});
    EXPECT_EQ(outcome_after(25), "waits");  // only the link is known to be down
    EXPECT_THAT(outcome_after(8000), HasSubstr("all members have to be up"));
}

TEST_F(LevelPlanes, ASwitchIsAbortedAfterARestartAndAfterAFailedComparison) {
    form(2);
    host(1).ends_comparisons = false;
    ask(1, {Kind::add_prefix, ""});
    EXPECT_EQ(outcome_after(300), "waits");
    host(1).comparison->has_failed = true;
    EXPECT_THAT(outcome_after(200), HasSubstr("couldn't compare"));
    ask(1, {Kind::add_prefix, ""});
    EXPECT_EQ(outcome_after(300), "waits");
    host(1).comparison->shards_left = 0;
    kill(2);
    start_again(2, {1});
    EXPECT_THAT(outcome_after(3000), HasSubstr("Nothing was changed"));
    EXPECT_FALSE(ring(2).has_used_levels());
}

TEST_F(LevelPlanes, ChangesAskedOfSeveralNodesAtOnceAllTakeEffect) {
    form(3);
    ask(1, {Kind::add_prefix, "a"});
    ask(1, {Kind::add_prefix, "b"});
    ask(2, {Kind::add_prefix, "c"});
    ask(3, {Kind::set_coordinators, "", Coordinators::one});
    run_ms(6000);
    EXPECT_THAT(ring(1).linearizable.prefixes, ElementsAre("a", "b", "c"));
    EXPECT_TRUE(ring(1).has_one_group);
    EXPECT_EQ(outcome_after(0), "OK");
}

TEST_F(LevelPlanes, ACommandOverSeveralSlotsRegroupsTheKeys) {
    form(3);
    ask(1, {Kind::add_prefix, "a"});
    ASSERT_EQ(outcome_after(300), "OK");
    const uint64_t since = ring(1).groups_since;
    core(2).switch_request.make("RENAME");
    run_ms(500);
    EXPECT_TRUE(ring(1).has_one_group && ring(1).groups_since > since);
}

class AbortedRegrouping : public LevelPlanes {
  protected:
    void SetUp() override {
        form(3);
        ask(1, {Kind::add_prefix, "a"});
        ASSERT_EQ(outcome_after(300), "OK");
        host(1).ends_syncs = false;
        ASSERT_LT(ms_until_next_attempt(), 500);
    }
    /// A client of node 2 sends a command on several slots all the while.
    int64_t ms_until_next_attempt() {
        int64_t waited_ms = 0;
        for (; waited_ms < 60'000 && !ring(2).is_switching(); waited_ms += 100) {
            core(2).switch_request.make("RENAME");
            run_ms(100);
        }
        return waited_ms;
    }
    void restart_a_member() {
        kill(3);
        run_ms(200);
        ASSERT_FALSE(ring(2).is_switching());
        start_again(3, {1});
    }
};

TEST_F(AbortedRegrouping, IsRepeatedSoonAfterOneRestart) {
    restart_a_member();
    EXPECT_LT(ms_until_next_attempt(), 3000);
    host(1).ends_syncs = true;
    run_ms(500);
    EXPECT_TRUE(ring(2).has_one_group);
}

TEST_F(AbortedRegrouping, WaitsLongerOnlyWhileAbortsRecur) {
    for (const int64_t delay_ms : {1000, 2000, 4000, 8000, 16'000, 30'000, 30'000}) {
        restart_a_member();
        EXPECT_LT(std::abs(ms_until_next_attempt() - delay_ms), 1000) << delay_ms;
    }
    core(2).switch_request.take();
    restart_a_member();
    run_ms(61'000);
    EXPECT_LT(ms_until_next_attempt(), 500);
    restart_a_member();
    EXPECT_LT(ms_until_next_attempt(), 3000);
}

TEST_F(AbortedRegrouping, WaitsLongAfterATimeout) {
    run_ms(LevelSwitcher::kLongestSwitchMs + 500);
    EXPECT_LT(std::abs(ms_until_next_attempt() - 30'000), 1000);
}

TEST_F(LevelPlanes, ARingThatShrinksToOneCoordinatorFormsOneGroup) {
    linearizable_ = {1};
    coordinators_ = Coordinators::all;
    form(4);
    nodes_.at(1).plane->set_coordinators(Coordinators::one);
    run_ms(500);
    EXPECT_FALSE(ring(1).has_one_group);
    nodes_.at(4).plane->drain();
    run_ms(5000);
    EXPECT_TRUE(ring(1).has_one_group);
}

TEST_F(LevelPlanes, ARestartDoesNotResumeADrainThatWasGivenUp) {
    form(3);
    core(3).stranded_until_ms[0] = INT64_MAX;
    ASSERT_TRUE(nodes_.at(3).plane->give_order(ClusterOrder::Kind::drain));
    run_ms(3000);
    EXPECT_THAT(nodes_.at(3).plane->status().last, HasSubstr("can't be drained"));
    kill(3);
    start_again(3, {1});
    run_ms(10'000);
    EXPECT_EQ(ring(1).members.size(), 3U);
}

TEST_F(LevelPlanes, AFactorFallsOnlyWhenEveryRemainingOwnerHasCompared) {
    form(3);
    host(2).ends_comparisons = false;
    ask(1, {.kind = Kind::set_factor, .replication_factor = 2});
    EXPECT_EQ(outcome_after(2000), "OK");
    ASSERT_NE(host(2).comparison, nullptr);
    host(2).comparison->has_failed = true;
    host(2).comparison->shards_left = 0;
    run_ms(3000);
    EXPECT_EQ(ring(1).replication_factor, 3U);
    const ClusterMove move = nodes_.at(1).plane->snapshot()->picture.move.value();
    EXPECT_EQ(move.shards_total, 2U * kShards);
    EXPECT_EQ(move.shards_total - move.shards_done, RingTable(ring(1)).next_owned(2).count());
    host(2).comparison->shards_left = 0;
    run_ms(1000);
    EXPECT_EQ(ring(1).replication_factor, 2U);
}

TEST_F(LevelPlanes, AnOperatorOrALostMemberAbortsAFactorChange) {
    form(3);
    host(3).ends_comparisons = false;
    for (const uint32_t factor : {2U, 3U, 1U}) {
        ask(2, {.kind = Kind::set_factor, .replication_factor = factor});
        EXPECT_EQ(outcome_after(1000), "OK");
        EXPECT_EQ(ring(1).changes_factor(), factor != 3);
    }
    kill(3);
    run_ms(40'000);
    EXPECT_EQ(ring(1).next_factor(), 3U);
    ask(2, {.kind = Kind::set_factor, .replication_factor = 2});
    EXPECT_THAT(outcome_after(25), HasSubstr("all members have to be up"));
}

TEST_F(LevelPlanes, AnOlderMemberGetsNoRingThatItCannotRead) {
    old_ = {3};
    old_version_ = 9;
    form(3);
    ask(1, {.kind = Kind::set_factor, .replication_factor = 2});
    EXPECT_THAT(outcome_after(25), HasSubstr(node_name(3) + " has to be upgraded"));
    ask(1, {.kind = Kind::swap_databases, .second_db = 1});
    EXPECT_THAT(outcome_after(25), HasSubstr(node_name(3) + " has to be upgraded"));
}

TEST_F(LevelPlanes, OlderMembersAreNotAskedToReplaceTheOnlyCopy) {
    old_ = {1, 2};
    old_version_ = 9;
    add(1, {}, 1), add(2, {1}), add(3, {1});
    run_ms(10'000);
    kill(3);
    add(1003, {1});
    run_ms(12'000);
    EXPECT_NE(ring(1).member(3), nullptr);
    EXPECT_TRUE(!ring(1).move || ring(1).move->replaced == 0);
    EXPECT_NE(ring(1).member(1003), nullptr);
}

TEST_F(LevelPlanes, AnUpgradedMemberGivesAnEmptyNodeItsPlace) {
    old_ = {1};
    old_version_ = 9;
    form(3);
    kill(3);
    add(1003, {1});
    run_ms(12'000);
    EXPECT_EQ(ring(1).member(3), nullptr);
    EXPECT_NE(ring(1).member(1003), nullptr);
}

TEST_F(LevelPlanes, AfterASwapNeitherAnOlderNodeNorOneWithKeysCanJoin) {
    form(1);
    ask(1, {.kind = Kind::swap_databases, .second_db = 1});
    ASSERT_EQ(outcome_after(1000), "OK");
    old_ = {2};
    old_version_ = 9;
    for (const NodeId id : {2, 3, 4}) add(id, {1});
    core(3).cells[0].keys = 1;
    run_ms(5000);
    EXPECT_THAT(last_note(2), HasSubstr("doesn't support SWAPDB"));
    EXPECT_THAT(last_note(3), HasSubstr("import the keys"));
    EXPECT_EQ(ring(1).members.size(), 2U);
    EXPECT_EQ(ring(4).databases.stored(0), 1);
}

TEST_F(LevelPlanes, AnOlderMemberOrAKeyPolicyPreventsASwitch) {
    old_ = {3};
    form(3);
    ask(1, {Kind::add_prefix, "a"});
    EXPECT_THAT(outcome_after(25), HasSubstr(node_name(3) + " has to be upgraded"));
    old_.clear();
    kill(3);
    start_again(3, {1});
    core(3).placement.set({{"ab", 1}});
    run_ms(3000);
    ask(1, {Kind::add_prefix, "a"});
    EXPECT_THAT(outcome_after(500), HasSubstr(node_name(3) + " has a key-policy"));
    ask(3, {Kind::add_prefix, "b"});
    EXPECT_EQ(outcome_after(1000), "OK");
}

TEST_F(LevelPlanes, UnfitNodesCannotJoin) {
    linearizable_ = {1};
    old_ = {2};
    form(1);
    for (const NodeId id : {2, 3, 4}) add(id, {1});
    core(3).cells[0].keys = 1;
    core(4).placement.set({{"cache:", 1}});
    run_ms(3000);
    EXPECT_EQ(ring(1).epoch, 1U);
    EXPECT_THAT(last_note(2), HasSubstr("doesn't support linearizable keys"));
    EXPECT_THAT(last_note(3), HasSubstr("holds keys of its own"));
    EXPECT_THAT(last_note(4), HasSubstr("key-policy"));
}

TEST_F(LevelPlanes, LoneNodesMeetWithoutLosingKeysOrTheLevel) {
    linearizable_ = {1, 2, 3, 5};
    for (const NodeId id : {1, 2, 3, 4, 5}) add(id);
    run_ms(100);
    core(2).cells[0].keys = core(3).cells[0].keys = 1;
    const uint64_t with_keys = ring(2).cluster_id;
    nodes_.at(3).plane->meet(endpoint(2));
    nodes_.at(4).plane->meet(endpoint(5));
    run_ms(4000);
    EXPECT_TRUE(ring(2).members.size() == 1 && ring(3).members.size() == 1);
    EXPECT_THAT(last_note(2), HasSubstr("holds keys"));
    EXPECT_TRUE(ring(4).members.size() == 2 && ring(4).linearizable.covers_all());
    nodes_.at(1).plane->meet(endpoint(2));
    run_ms(4000);
    EXPECT_EQ(ring(1).cluster_id, with_keys);
}

TEST_F(LevelPlanes, ANodeWithoutALeaderIsNotReady) {
    linearizable_ = {1};
    form(3);
    const NodeId leader = RingTable(ring(1)).owners(0).front();
    const auto why_not = [&](NodeId id) {
        return nodes_.at(id).plane->snapshot()->why_not_ready(true, true);
    };
    for (const NodeId id : {1, 2, 3}) EXPECT_EQ(why_not(id), "");
    cut({leader}, {leader % 3 + 1, (leader + 1) % 3 + 1});
    // The leader suspects its peers within 1 s, declares them down after 9 s, and allows 3 s for an election.
    run_ms(13'000);
    for (const NodeId id : {1, 2, 3}) EXPECT_THAT(why_not(id), HasSubstr("no leader"));
}

}  // namespace
}  // namespace torc
