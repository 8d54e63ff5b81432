#include "cluster/wire/colocation.h"

#include <gtest/gtest.h>

#include "cluster/paxos/step_verdict.h"

namespace torc {
namespace {

ColocationRule rule_for(std::string_view pattern, SlotId slot, uint64_t learned_in = 0) {
    return {RulePattern::parse(pattern), slot, learned_in};
}

Colocation settled_with(std::vector<ColocationRule> rules) {
    return Colocation().edited({std::move(rules)})->advanced().advanced();
}

TEST(ColocationRules, MatchKeysPrefixesAndHashTags) {
    const ColocationRules rules =
        settled_with({rule_for("q", 1), rule_for("q:*", 2), rule_for("r*", 3)}).rules;
    EXPECT_EQ(rules.slot_of("q"), 1);
    EXPECT_EQ(rules.slot_of("other{q}"), 1);
    EXPECT_EQ(rules.slot_of("q:"), 2);
    EXPECT_EQ(rules.slot_of("r\xff"), 3);
    for (const std::string_view key : {"", "p", "q2", "qq", "q:{tag}", "s"})
        EXPECT_EQ(rules.find(key), nullptr) << key;
}

TEST(ColocationRules, GiveANameItsSlotAndKeepTheKey) {
    const ColocationRules rules = settled_with({rule_for("q*", key_slot("q1"))}).rules;
    EXPECT_EQ(rules.name_of(0, "q1").view(), "q1");
    const std::string name(rules.name_of(0, "q2").view());
    EXPECT_EQ(key_slot(name), key_slot("q1"));
    EXPECT_EQ(split_cell_name(name).key, "q2");
    EXPECT_FALSE(rules.is_misplaced(name));
    EXPECT_FALSE(rules.is_misplaced(lock_table_name(7, false, "dc")));
    EXPECT_TRUE(rules.is_misplaced("q2"));
    EXPECT_TRUE(ColocationRules().is_misplaced(name));
}

TEST(ColocationRules, NeverOverlap) {
    ColocationRules rules =
        settled_with({rule_for("q:a", 1), rule_for("q:b:*", 2), rule_for("q:*", 3)}).rules;
    EXPECT_FALSE(rules.add(rule_for("q:c", 4)));
    EXPECT_TRUE(rules.add(rule_for("q:c", 3)));
    for (const std::string& invalid : std::vector<std::string>{"", "*", "a*b", "{a}", std::string(257, 'a')})
        EXPECT_FALSE(rules.add(rule_for(invalid, 1))) << invalid;
    EXPECT_EQ(rules, settled_with({rule_for("q:*", 3)}).rules);
}

TEST(ColocationRules, AFullSetDropsOnlyLearnedRulesAndTheOldestFirst) {
    ColocationRules rules;
    for (size_t i = 0; i < ColocationRules::kMaxRules; ++i)
        ASSERT_TRUE(rules.add(rule_for(std::to_string(i), 1, i < 2 ? 2 - i : 0)));
    ASSERT_TRUE(rules.add(rule_for("a", 1)));
    EXPECT_EQ(rules.find("1"), nullptr);
    EXPECT_TRUE(rules.add(rule_for("b", 1)));
    EXPECT_FALSE(rules.add(rule_for("c", 1)));
}

TEST(Colocation, AKeyHasBothSlotsThroughoutAChange) {
    const Colocation announced = *Colocation().edited({{rule_for("q*", 1)}}), moving = announced.advanced();
    for (const Colocation& state : {announced, moving.reversed()}) {
        EXPECT_EQ(state.rules.slot_of("q"), key_slot("q"));
        EXPECT_EQ(state.other_slot_of("q"), 1);
    }
    EXPECT_EQ(moving.other_slot_of("q"), key_slot("q"));
    EXPECT_FALSE(moving.is_moving("other"));
    EXPECT_FALSE(moving.advanced().is_moving("q"));
    EXPECT_EQ(announced.reversed(), Colocation());
    EXPECT_FALSE(moving.reversed().advanced().has_rules());
}

TEST(Colocation, TheFirstOfTwoNodesThatLearnTheSameKeysDecides) {
    const Colocation state = settled_with({rule_for("q*", 1, 1)});
    EXPECT_EQ(state.edited({{rule_for("q*", 2, 1)}}), state);
    EXPECT_TRUE(state.edited({{rule_for("q*", 2, state.generation + 1)}})->is_changing());
}

TEST(Colocation, ARingKeepsItAndRefusesDamage) {
    RingState ring = found_ring(1, 3, {1, "dc", "rack", 4});
    ring.colocation =
        *settled_with({rule_for("a", 1), rule_for("b*", 2, 1)}).edited({.removed = {{"a"}}, .learns = false});
    const std::string bytes = encode_ring(ring);
    EXPECT_EQ(decode_ring(bytes), ring);
    for (size_t size = 0; size < bytes.size(); ++size)
        EXPECT_FALSE(decode_ring(bytes.substr(0, size))) << size;
}

TEST(Colocation, MovingKeysKeepTheirTransactionsAndTheirDatacenter) {
    RingState ring = found_ring(1, 3, {1, "dc", "rack", 4});
    ring.colocation = Colocation().edited({{rule_for("q*", 1)}})->advanced();
    EXPECT_EQ(ring.mode(), RingMode::sharded);
    RingStep step;
    const auto is_possible = [&] { return judge_step(ring, step, {}).kind == StepVerdict::Kind::possible; };
    step.member = {2, "dc", "rack", 4};
    EXPECT_TRUE(is_possible());
    step.member.datacenter = "other";
    EXPECT_FALSE(is_possible());
    step.kind = RingStep::Kind::set_coordination;
    step.coordinators = Coordinators::all;
    EXPECT_FALSE(is_possible());
}

}  // namespace
}  // namespace torc
