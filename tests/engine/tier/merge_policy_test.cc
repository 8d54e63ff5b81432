#include "engine/tier/merge_policy.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

using ShardList = std::vector<ShardId>;
constexpr MergeConditions kRoomy{.maxmemory = 1 << 30, .may_add_tables = true};

ShardLoad cold_load(uint64_t cold, uint64_t table_entries) {
    return {.changes = cold,
            .freeable = cold,
            .freeable_bytes = 13 * cold,
            .table_entries = table_entries,
            .table_bytes = 70 * table_entries,
            .has_table = table_entries != 0};
}

ShardList planned(const std::vector<ShardLoad>& loads, const MergeConditions& conditions = kRoomy) {
    return plan_merges(loads, conditions).shards;
}

TEST(MergePolicy, TakesShardsWhoseColdEntriesReachAFifthOfTheirTables) {
    EXPECT_EQ(
        planned({cold_load(1999, 10'000), cold_load(2000, 10'000), cold_load(100, 100), cold_load(3000, 0)}),
        (ShardList{3, 1}));
}

TEST(MergePolicy, LetsNewKeysReachHalfOfTheirTable) {
    std::vector<ShardLoad> loads{cold_load(4999, 10'000), cold_load(5000, 10'000), cold_load(2000, 10'000)};
    for (ShardLoad& load : loads) load.grows = true;
    loads[2].dead_entries = 1000;
    EXPECT_EQ(planned(loads), (ShardList{1, 2}));
}

TEST(MergePolicy, AddsNoTablesForAFewKeysOrWhenItMayNot) {
    EXPECT_EQ(planned({cold_load(10'000, 0)}), ShardList{});
    EXPECT_EQ(planned({cold_load(20'000, 0)}), ShardList{0});
    EXPECT_EQ(planned({cold_load(20'000, 0), cold_load(1000, 10)}, {.maxmemory = 1 << 30}), ShardList{1});
}

TEST(MergePolicy, LeavesHotKeysAloneUntilWritesPause) {
    ShardLoad hot = cold_load(0, 10'000);
    hot.changes = 9000;
    EXPECT_EQ(planned({hot}), ShardList{});
    MergeConditions idle = kRoomy;
    idle.is_idle = true;
    EXPECT_EQ(planned({hot, cold_load(10, 10'000)}, idle), ShardList{0});
}

TEST(MergePolicy, AShortPauseRewritesNoTableForAFewChanges) {
    MergeConditions idle = kRoomy;
    idle.is_idle = true;
    EXPECT_EQ(planned({cold_load(200, 10'000), cold_load(700, 10'000)}, idle), ShardList{1});
    idle.may_tidy = true;
    EXPECT_EQ(planned({cold_load(200, 10'000), cold_load(70, 10'000)}, idle), ShardList{0});
}

TEST(MergePolicy, RewritesLargeValuesOnlyForManyChanges) {
    MergeConditions idle = kRoomy;
    idle.is_idle = idle.may_tidy = true;
    ShardLoad large = cold_load(1, 20);
    large.table_bytes = 1 << 30;
    EXPECT_EQ(planned({large}, idle), ShardList{});
    large.dead_entries = 4;
    EXPECT_EQ(planned({large}, idle), ShardList{0});
}

TEST(MergePolicy, TakesTheFullestShardsWhileTheIndexExceedsItsShare) {
    const std::vector<ShardLoad> loads{cold_load(40'000, 1'000'000), cold_load(50'000, 1'000'000)};
    EXPECT_EQ(planned(loads, {.maxmemory = 8 << 20}), ShardList{});
    const MergePlan pressed = plan_merges(loads, {.maxmemory = 4 << 20});
    EXPECT_EQ(pressed.shards, ShardList{1});
    EXPECT_FALSE(pressed.lags);
    const MergePlan behind = plan_merges(loads, {.maxmemory = 4 << 20, .fixed_bytes = 7 << 19});
    EXPECT_EQ(behind.shards, (ShardList{1, 0}));
    EXPECT_TRUE(behind.lags);
}

TEST(MergePolicy, OnlyShrinksTablesOnAFullDisk) {
    ShardLoad growing = cold_load(5000, 10'000);
    growing.grows = true;
    MergeConditions full = kRoomy;
    full.has_room_to_grow = false;
    EXPECT_EQ(planned({growing, cold_load(4000, 10'000)}, full), ShardList{1});
}

TEST(MergePolicy, GivesBackTheSpaceOfAFlushedDatabaseAtOnce) {
    ShardLoad flushed = cold_load(0, 100);
    flushed.flushed_entries = 50;
    EXPECT_EQ(planned({flushed}), ShardList{0});
    flushed.is_excluded = true;
    EXPECT_EQ(planned({flushed}), ShardList{});
}

}  // namespace
}  // namespace torc
