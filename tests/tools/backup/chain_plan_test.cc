#include "tools/backup/chain_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/tools/backup/backup_scene.h"

namespace torc {
namespace {

using ChainPlanTest = BackupScene;

TEST_F(ChainPlanTest, AGapInTheLogBeginsANewBase) {
    node.write("first");
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    node.write("second");
    ASSERT_TRUE(node.seal(true));
    node.archive->drop_before(node.chain().end().lsn);
    node.write("third");
    ASSERT_TRUE(back_up());
    EXPECT_THAT(
        restorable_windows(catalog()),
        ::testing::ElementsAre(TimeWindow{first_ms, first_ms}, TimeWindow{clock.wall_ms(), clock.wall_ms()}));
    EXPECT_EQ(restore(clock.wall_ms()).value(), node.store.contents());
}

TEST_F(ChainPlanTest, AfterABreakBothChainsAreCopiedAsFarAsTheyReach) {
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    node.write("before the break");
    ASSERT_TRUE(node.seal());
    const int64_t break_ms = clock.wall_ms();
    node.archive->end_chain("of a test");
    node.write("missed");
    ASSERT_TRUE(node.seal());
    const int64_t resumed_ms = clock.wall_ms();
    node.write("after the break");
    ASSERT_TRUE(back_up());
    EXPECT_THAT(
        restorable_windows(catalog()),
        ::testing::ElementsAre(TimeWindow{first_ms, break_ms}, TimeWindow{resumed_ms, clock.wall_ms()}));
}

TEST_F(ChainPlanTest, MoreLogThanBaseBeginsANewBaseWithoutAGapAndLetsTheOldOneBePruned) {
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    node.write("second");
    ASSERT_TRUE(back_up());
    Catalog grown = catalog();
    EXPECT_FALSE(needs_new_base(grown, node.archive->history()));
    grown.chains[0].chain.log[0].bytes += kMinLogForNewBase;
    node.write("third");
    ASSERT_TRUE(node.seal());
    ASSERT_TRUE(needs_new_base(grown, node.archive->history()));
    EXPECT_FALSE(plan_chains(grown, node.archive->history(), "").added);
    ASSERT_TRUE(node.seal(true));
    apply_plan(grown, plan_chains(grown, node.archive->history(), ""));
    EXPECT_THAT(restorable_windows(grown), ::testing::ElementsAre(TimeWindow{first_ms, clock.wall_ms()}));
    EXPECT_EQ(prune_catalog(grown, clock.wall_ms() - 1), 0U);
    EXPECT_EQ(prune_catalog(grown, clock.wall_ms()), 1U);
    EXPECT_EQ(prune_catalog(grown, INT64_MAX), 0U);
}

TEST_F(ChainPlanTest, AnOldOrLongChainBeginsANewBaseEvenIfTheNodeIsIdle) {
    ASSERT_TRUE(back_up());
    node.write("second");
    ASSERT_TRUE(back_up());
    Catalog idle = catalog();
    Chain& chain = idle.chains[0].chain;
    const int64_t age_ms = chain.until_ms - chain.bases[0].time_ms;
    EXPECT_FALSE(needs_new_base(idle, node.archive->history(), age_ms));
    EXPECT_TRUE(needs_new_base(idle, node.archive->history(), age_ms - 1));
    chain.log.insert(chain.log.begin(), kMaxSegmentsPerChain, ChainSegment{});
    EXPECT_TRUE(needs_new_base(idle, node.archive->history()));
    ASSERT_TRUE(node.seal(true));
    EXPECT_TRUE(plan_chains(idle, node.archive->history(), "").added);
}

TEST_F(ChainPlanTest, AChainKeepsTheFunctionsThatTheNodeHasDropped) {
    node.archive->note_functions({0, "one"});
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    for (const char* version : {"two", "three"}) {
        node.archive->note_functions({clock.wall_ms() + 1, version});
        node.write(version);
        ASSERT_TRUE(back_up());
        node.archive->drop_before(node.chain().end().lsn);
    }
    ASSERT_EQ(node.chain().functions.size(), 1U);
    const Chain chain = catalog().chains.back().chain;
    EXPECT_EQ(note_at(chain.functions, first_ms), "one");
    EXPECT_EQ(note_at(chain.functions, first_ms + 1), "two");
    EXPECT_EQ(note_at(chain.functions, clock.wall_ms()), "three");
}

}  // namespace
}  // namespace torc
