#include "tools/scaling/autoscaler.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace torc {
namespace {

using Act = Advice::Act;
using Role = ScalingNode::Role;

constexpr int64_t kSecond = 1000, kRound = 5 * kSecond;

ScalingRules some_rules() {
    ScalingRules rules;
    rules.load = 10'000;
    rules.memory = 0.8;
    rules.max_nodes = 5;
    return rules;
}

/// A cluster that does what it's told, or what the test says instead. Nodes share load and memory evenly.
class Story {
  public:
    explicit Story(unsigned nodes, ScalingRules rules = some_rules()) : rules_(rules), scaler_(rules) {
        for (unsigned i = 0; i < nodes; ++i) add();
    }

    void add() {
        ScalingNode node;
        node.id = fmt::format("id{}", ++named_);
        node.address = fmt::format("torc-{}", named_);
        node.is_spare = status.has_one_coordinator;
        status.nodes.push_back(node);
    }
    unsigned members() const {
        return static_cast<unsigned>(std::ranges::count(status.nodes, Role::member, &ScalingNode::role));
    }
    unsigned spares() const {
        return static_cast<unsigned>(std::ranges::count_if(status.nodes, &ScalingNode::is_spare));
    }
    /// What was done in this time, a letter each: S start, H shard, D drain, E end, F forget, N the note
    /// goes.
    std::string pass(int64_t seconds) {
        std::string done;
        for (const int64_t end = now_ms + seconds * kSecond; now_ms < end; now_ms += kRound) {
            for (ScalingNode& node : status.nodes) {
                node.load = total_load / members();
                node.memory = node.is_spare ? 0 : total_memory / (members() - spares());
            }
            for (size_t i = 0; i < busy_nodes; ++i) status.nodes[i].load += extra_load;
            last = scaler_.look(known ? std::optional(status) : std::nullopt, command_runs, now_ms);
            done += carry_out();
        }
        return done;
    }
    void restart() { scaler_ = Autoscaler(rules_); }
    ScalingNode& node(const std::string& id) {
        return *std::ranges::find(status.nodes, id, &ScalingNode::id);
    }

    ScalingStatus status;
    double total_load = 0, total_memory = 0;
    double extra_load = 0;  // on each of the first `busy_nodes`
    size_t busy_nodes = 1;
    bool known = true, command_runs = false;
    bool machines_appear = true, command_fails = false;
    int64_t now_ms = 1'700'000'000'000;
    Advice last;

  private:
    std::string carry_out() {
        switch (last.act) {
            case Act::wait:
                return "";
            case Act::start_machine:
                status.note = ScalingNote{true, "", members(), now_ms};
                if (command_fails) scaler_.command_failed(now_ms);
                if (machines_appear && !command_fails) add();
                return "S";
            case Act::shard:
                if (command_fails) return scaler_.command_failed(now_ms), "h";
                status.has_one_coordinator = false;
                status.has_grown = true;
                for (ScalingNode& one : status.nodes) one.is_spare = false;
                return "H";
            case Act::drain:
                status.note = ScalingNote{false, last.node, members(), now_ms};
                node(last.node).role = Role::outside;
                return "D";
            case Act::end_machine:
                if (command_fails) return scaler_.command_failed(now_ms), "e";
                node(last.node).alive = false;
                return "E";
            case Act::forget:
                std::erase_if(status.nodes, [&](const ScalingNode& one) { return one.id == last.node; });
                return "F";
            case Act::finish:
                status.note.reset();
                return "N";
        }
        return "?";
    }

    ScalingRules rules_;
    Autoscaler scaler_;
    unsigned named_ = 0;
};

TEST(Autoscaler, ThreeBecomeFiveAndThreeAgain) {
    Story story(3);
    story.total_load = 45'000;
    EXPECT_EQ(story.pass(115), "");
    EXPECT_EQ(story.pass(600), "SNSN");
    EXPECT_EQ(story.members(), 5u);
    story.total_load = 1'000;
    EXPECT_EQ(story.pass(1700), "");
    EXPECT_EQ(story.pass(2 * 3600), "DEFNDEFN");
    EXPECT_EQ(story.members(), 3u);
}

TEST(Autoscaler, TheFullestNodeDecidesWhenToGrow) {
    Story story(3);
    story.total_load = 24'000;
    story.extra_load = 3'000;
    EXPECT_EQ(story.pass(125), "S");
    EXPECT_EQ(story.last.why, "torc-1 has 11000 commands per second");
    EXPECT_EQ(story.pass(6 * 3600), "N");
}

TEST(Autoscaler, NoNodeLeavesIfThatWouldOverloadTheFullest) {
    Story story(4);
    story.total_load = 8'000;
    story.extra_load = 7'500;
    EXPECT_EQ(story.pass(6 * 3600), "");
    story.extra_load = 4'000;
    EXPECT_EQ(story.pass(6 * 3600), "DEFN");
}

TEST(Autoscaler, NoNodeIsAddedForAHotSpot) {
    Story story(3);
    story.total_load = 3'000;
    story.extra_load = 12'000;
    EXPECT_EQ(story.pass(3600), "");
    EXPECT_TRUE(story.last.why.starts_with("load is high on torc-1")) << story.last.why;
    story.total_memory = 2.7;
    EXPECT_EQ(story.pass(3600), "SN") << "a node does help with memory";
}

TEST(Autoscaler, NoNodeIsAddedForAHotSpotThatRaisesTheMean) {
    Story story(4);
    story.extra_load = 90'000;
    EXPECT_EQ(story.pass(3600), "");
}

TEST(Autoscaler, NoNodeIsAddedThatWouldOnlyHoldAnotherCopy) {
    Story story(2);
    story.total_memory = 1.8;
    EXPECT_EQ(story.pass(3600), "");
    EXPECT_TRUE(story.last.why.contains("replication factor")) << story.last.why;
}

Story full_ring_with_one_coordinator(ScalingRules::Shard shard = ScalingRules::Shard::automatic) {
    ScalingRules rules = some_rules();
    rules.shard = shard;
    Story story(3, rules);
    story.status.has_one_coordinator = true;
    story.total_memory = 2.7;
    return story;
}

TEST(Autoscaler, ARingWithOneCoordinatorIsShardedOverItsNewNode) {
    Story story = full_ring_with_one_coordinator();
    EXPECT_EQ(story.pass(125), "S");
    story.restart();
    EXPECT_EQ(story.pass(3600), "HN");
}

TEST(Autoscaler, AProvisionalRingGrowsWhenItsCoordinatorIsBusy) {
    ScalingRules rules = some_rules();
    rules.shard = ScalingRules::Shard::no;
    for (const unsigned nodes : {2U, 3U}) {
        Story story(nodes, rules);
        story.status.is_provisional = true;
        story.extra_load = 60'000;
        EXPECT_EQ(story.pass(125), "S");
    }
}

TEST(Autoscaler, SparesAreUsedFirstEvenAtMaxNodes) {
    Story story = full_ring_with_one_coordinator();
    story.add();
    story.add();
    EXPECT_EQ(story.pass(3600), "H");
}

TEST(Autoscaler, AShardedRingGetsTimeBeforeItGrowsAgain) {
    Story story = full_ring_with_one_coordinator();
    story.add();
    story.total_load = 90'000;
    EXPECT_EQ(story.pass(240), "H");
    story.node("id4").is_spare = true;
    EXPECT_EQ(story.pass(3600), "") << "a spare still awaits its data";
}

TEST(Autoscaler, ARingThatMustKeepOneCoordinatorGetsNoNode) {
    using enum ScalingRules::Shard;
    EXPECT_EQ(full_ring_with_one_coordinator(no).pass(3600), "");
    for (const auto shard : {automatic, yes}) {
        Story followed = full_ring_with_one_coordinator(shard), old = followed, configured = followed;
        followed.node("id2").has_redis_replica = true;
        EXPECT_EQ(followed.pass(3600), "");
        EXPECT_TRUE(followed.last.why.contains("torc-2 has a Redis replica")) << followed.last.why;
        old.node("id2").allows_transactions = false;
        EXPECT_EQ(old.pass(3600), "");
        configured.node("id2").wants_one_coordinator = true;
        EXPECT_EQ(configured.pass(3600), shard == yes ? "SHN" : "");
    }
}

TEST(Autoscaler, ShardingIsPostponedWithoutASecondMachine) {
    Story followed = full_ring_with_one_coordinator();
    EXPECT_EQ(followed.pass(125), "S");
    Story refused = followed;
    followed.node("id1").has_redis_replica = true;
    EXPECT_EQ(followed.pass(3600), "N");
    refused.command_fails = true;
    EXPECT_EQ(refused.pass(290), "hN");
    refused.command_fails = false;
    EXPECT_EQ(refused.pass(3600), "H");
}

TEST(Autoscaler, NoRingIsShardedForOneSlot) {
    Story story = full_ring_with_one_coordinator();
    story.extra_load = 15'000;
    story.status.largest_slot.share = story.status.busiest_slot.share = 0.95;
    EXPECT_EQ(story.pass(3600), "");
    EXPECT_TRUE(story.last.why.contains("one slot alone")) << story.last.why;
    story.status.busiest_slot.share = 0.1;
    EXPECT_EQ(story.pass(3600), "SHN");
}

/// The fullest node is above the threshold, but exceeds the others by less than a whole one.
Story five_nodes_with_a_busy_one() {
    Story story(5);
    story.total_load = 12'500;
    story.extra_load = 9'000;
    return story;
}

TEST(Autoscaler, AShardedRingGetsNoNodeForOneSlot) {
    Story story = five_nodes_with_a_busy_one();
    story.pass(5);
    EXPECT_TRUE(story.last.why.contains("max-nodes")) << story.last.why;
    EXPECT_TRUE(needs_slot_shares(story.status, some_rules()));
    story.status.busiest_slot = {0.95};
    story.pass(5);
    EXPECT_TRUE(story.last.why.contains("CLUSTER SLOT-STATS")) << story.last.why;
    story.status.busiest_slot = {0.95, "Remove the rule."};
    story.pass(5);
    EXPECT_TRUE(story.last.why.ends_with("would not help. Remove the rule.")) << story.last.why;
}

TEST(Autoscaler, TheKeysOfARuleStandForItsLoadUnlessThatIsKnownOrEven) {
    const auto steps = [](SlotShare largest, SlotShare busiest, double extra_load) {
        Story story(4);
        story.total_load = 4 * (11'500 - extra_load);
        story.extra_load = extra_load;
        story.status.largest_slot = std::move(largest);
        story.status.busiest_slot = std::move(busiest);
        return story.pass(300);
    };
    EXPECT_EQ(steps({0.95, "Remove the rule."}, {}, 9'000), "");
    EXPECT_EQ(steps({0.95, "Remove the rule."}, {0.1}, 9'000), "SN");
    EXPECT_EQ(steps({0.95, "Remove the rule."}, {}, 1'000), "SN");
    EXPECT_EQ(steps({0.95}, {}, 9'000), "SN");
}

TEST(Autoscaler, AnIdleRuleWithMostKeysIsNotBlamedForSeveralBusyNodes) {
    Story story(4);
    story.total_load = 4 * 6'000;
    story.extra_load = 9'000;
    story.busy_nodes = 3;
    story.status.largest_slot = {0.8, "Remove the rule."};
    EXPECT_EQ(story.pass(300), "SN");
}

TEST(Autoscaler, TheRuleBehindAHotSpotIsNamed) {
    Story story = five_nodes_with_a_busy_one();
    story.extra_load = 11'000;
    story.pass(5);
    EXPECT_TRUE(story.last.why.contains("Look for hot or large keys")) << story.last.why;
    EXPECT_TRUE(needs_slot_shares(story.status, some_rules()));
    story.status.largest_slot = {0.6, "Remove the rule."};
    story.pass(5);
    EXPECT_TRUE(story.last.why.contains("other nodes have room")) << story.last.why;
    EXPECT_TRUE(story.last.why.ends_with("Remove the rule.")) << story.last.why;
}

TEST(Autoscaler, AGrownRingKeepsItsFourthNodeUntilOneCoordinatorSuffices) {
    Story story(4);
    story.status.has_grown = true;
    story.total_load = 15'000;
    EXPECT_EQ(story.pass(3600), "");
    story.total_load = 9'000;
    EXPECT_EQ(story.pass(3600), "DEFN");
}

TEST(Autoscaler, AnIdleSpareLeavesABusyCoordinator) {
    Story story(4);
    story.status.has_one_coordinator = true;
    story.extra_load = 9'000;
    EXPECT_EQ(story.pass(3600), "DEFN");
}

TEST(Autoscaler, AShortPeakStartsNothing) {
    Story story(3);
    for (int i = 0; i < 20; ++i) {
        story.total_load = 60'000;
        EXPECT_EQ(story.pass(110), "");
        story.total_load = 20'000;
        EXPECT_EQ(story.pass(5), "");
    }
}

TEST(Autoscaler, BetweenTheThresholdsNothingMoves) {
    // Four would be calm at 13,000; what three carry without growing isn't little for three.
    Story story(4);
    story.total_load = 29'000;
    EXPECT_EQ(story.pass(6 * 3600), "");
    story.total_load = 17'000;
    EXPECT_EQ(story.pass(6 * 3600), "DEFN");
    story.total_load = 29'000;
    EXPECT_EQ(story.pass(6 * 3600), "");
}

TEST(Autoscaler, AFailedNodeIsNoReasonForAnything) {
    Story story(4);
    story.node("id2").alive = false;
    EXPECT_EQ(story.pass(6 * 3600), "") << "little load, and still one is missing";
    story.total_load = 90'000;
    EXPECT_EQ(story.pass(6 * 3600), "");
    EXPECT_NE(story.last.why.find("torc-2 is not responding"), std::string::npos);
    // Back again, it takes the whole time anew.
    story.node("id2").alive = true;
    EXPECT_EQ(story.pass(115), "");
    EXPECT_EQ(story.pass(60), "SN");
}

TEST(Autoscaler, NothingWhileDataMoveOrCopiesAreCompared) {
    Story story(3);
    story.total_load = 90'000;
    story.status.moving = true;
    EXPECT_EQ(story.pass(3600), "");
    story.status.moving = false;
    story.node("id1").in_sync = false;
    EXPECT_EQ(story.pass(3600), "");
    story.node("id1").in_sync = true;
    story.known = false;
    EXPECT_EQ(story.pass(3600), "");
}

TEST(Autoscaler, ANodeThatFailsDuringGrowthIsWaitedFor) {
    Story story(3);
    story.total_load = 45'000;
    EXPECT_EQ(story.pass(125), "S");
    story.node("id1").alive = false;
    EXPECT_EQ(story.pass(3600), "");
    story.node("id1").alive = true;
    EXPECT_EQ(story.pass(5), "N");
}

TEST(Autoscaler, AMachineThatNeverAppearsIsGivenUpAndTriedAgainLater) {
    Story story(3);
    story.total_load = 90'000;
    story.machines_appear = false;
    EXPECT_EQ(story.pass(130), "S");
    EXPECT_EQ(story.pass(590), "");
    EXPECT_EQ(story.pass(10), "N");
    EXPECT_EQ(story.pass(285), "");
    EXPECT_EQ(story.pass(10), "S");
}

TEST(Autoscaler, ACommandThatFailsIsTriedAgainLater) {
    Story story(3);
    story.total_load = 90'000;
    story.command_fails = true;
    EXPECT_EQ(story.pass(130), "SN");
    EXPECT_EQ(story.pass(280), "");
    EXPECT_EQ(story.pass(20), "SN");

    Story shrinking(4);
    shrinking.command_fails = true;
    EXPECT_EQ(shrinking.pass(1830), "De");
    EXPECT_EQ(shrinking.pass(270), "");
    shrinking.command_fails = false;
    EXPECT_EQ(shrinking.pass(60), "EFN");
}

TEST(Autoscaler, WhileACommandHangsNoOtherRuns) {
    Story story(3);
    story.total_load = 90'000;
    story.machines_appear = false;
    EXPECT_EQ(story.pass(125), "S");
    story.command_runs = true;
    EXPECT_EQ(story.pass(3600), "");
}

TEST(Autoscaler, ARestartGoesOnWithTheNotedStep) {
    Story story(3);
    story.total_load = 90'000;
    story.machines_appear = false;
    EXPECT_EQ(story.pass(125), "S");
    story.restart();
    EXPECT_EQ(story.pass(500), "") << "no second machine for the same load";
    story.add();
    EXPECT_EQ(story.pass(5), "N");

    Story shrinking(4);
    shrinking.status.note = ScalingNote{false, "id4", 4, shrinking.now_ms};
    shrinking.node("id4").role = Role::outside;
    shrinking.node("id4").hints = 7;
    EXPECT_EQ(shrinking.pass(600), "") << "what it still has isn't with the others yet";
    shrinking.restart();
    shrinking.node("id4").hints = 0;
    EXPECT_EQ(shrinking.pass(20), "EFN");
}

/// Node id4 retains its log, and is about to be drained. It joined after the cluster's last backup.
Story story_with_backup(int64_t hours_ago) {
    Story story(4);
    story.node("id1").last_backup_ms = story.now_ms - hours_ago * 3600 * kSecond;
    story.node("id4").retains_log = true;
    return story;
}

TEST(Autoscaler, ADrainedNodeWaitsForABackupThatBeginsAfterItHasLeft) {
    for (const bool backup_runs : {false, true}) {
        Story story = story_with_backup(1);
        story.node("id4").backup_runs = backup_runs;
        ASSERT_EQ(story.pass(3600), "D");
        story.restart();
        for (int backups = backup_runs ? 2 : 1; backups > 0; --backups) {
            ASSERT_EQ(story.pass(600), "");
            story.node("id4").last_backup_ms = story.now_ms;
        }
        EXPECT_EQ(story.pass(5), "E");
        EXPECT_FALSE(story.last.why.contains("warning"));
    }
}

TEST(Autoscaler, NoBackupIsAwaitedWithoutBackupsOrARetainedLog) {
    EXPECT_EQ(story_with_backup(30).pass(3600), "DEFN");
    Story story = story_with_backup(1);
    story.node("id4").retains_log = false;
    EXPECT_EQ(story.pass(3600), "DEFN");
}

TEST(Autoscaler, TheWaitForABackupEndsInTimeOrUnderLoad) {
    Story idle = story_with_backup(1), busy = story_with_backup(1);
    EXPECT_EQ(idle.pass(26 * 3600), "D");
    EXPECT_EQ(idle.pass(3600), "EFN");
    EXPECT_EQ(busy.pass(3600), "D");
    busy.total_load = 35'000;
    EXPECT_EQ(busy.pass(120), "");
    EXPECT_EQ(busy.pass(5), "E");
    EXPECT_TRUE(busy.last.why.contains("warning"));
    EXPECT_EQ(busy.pass(600), "FNSN");
}

TEST(Autoscaler, ANodeThatFailsBeforeADrainBeginsEndsTheStep) {
    Story story(5);
    story.status.note = ScalingNote{false, "id5", 5, story.now_ms};
    story.node("id2").alive = false;
    EXPECT_EQ(story.pass(5), "N");
    EXPECT_EQ(story.pass(6 * 3600), "");
    EXPECT_EQ(story.members(), 5u);
}

TEST(Autoscaler, NeverFewerThanAskedForOrThanCopies) {
    Story copies(3);
    EXPECT_EQ(copies.pass(6 * 3600), "");
    ScalingRules rules = some_rules();
    rules.min_nodes = 4;
    Story asked(5, rules);
    EXPECT_EQ(asked.pass(6 * 3600), "DEFN");
    Story max(5);
    max.total_load = 900'000;
    EXPECT_EQ(max.pass(6 * 3600), "");
}

TEST(Autoscaler, TheLastByNumberLeavesFirst) {
    Story story(11);
    story.pass(1830);
    EXPECT_EQ(story.members(), 10u);
    EXPECT_EQ(std::ranges::count(story.status.nodes, "torc-11", &ScalingNode::address), 0);
}

TEST(Autoscaler, WhoIsToStayStays) {
    Story story(5);
    for (const char* id : {"id1", "id2", "id3", "id5"}) story.node(id).stays = true;
    EXPECT_EQ(story.pass(6 * 3600), "DEFN");
    EXPECT_EQ(std::ranges::count(story.status.nodes, "id4", &ScalingNode::id), 0);
}

TEST(Autoscaler, NotesAreText) {
    const ScalingNote note{false, "abc", 4, 17};
    const auto read = ScalingNote::parse(note.text());
    ASSERT_TRUE(read);
    EXPECT_EQ(read->text(), note.text());
    EXPECT_FALSE(ScalingNote::parse("what somebody else wrote there"));
    EXPECT_FALSE(ScalingNote::parse(""));
}

}  // namespace
}  // namespace torc
