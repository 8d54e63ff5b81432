#include "engine/archive/retention.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/engine/archive/archived_store.h"

namespace torc {
namespace {

class RetentionTest : public ::testing::Test {
  protected:
    void SetUp() override { node.start(); }
    /// One round of writes a second. Returns the archive's own bytes.
    uint64_t run(int rounds) {
        uint64_t bytes = node.retention->step(clock.wall_ms(), terms);
        for (int round = 0; round < rounds; ++round) {
            node.write(std::to_string(++written));
            node.maintain();
            bytes = node.retention->step(clock.wall_ms(), terms);
        }
        return bytes;
    }
    size_t files_on_disk() { return disk.list(archive_folder(node.directory, node.chain().id))->size(); }

    SimDisk disk;
    SimClock clock;
    ArchivedStore node{disk, clock};
    RetentionTerms terms{.window_ms = 20'000};
    int written = 0;
};

TEST_F(RetentionTest, KeepsTheWindowAndLittleMore) {
    run(30);
    const int64_t oldest_ms = node.chain().bases.front().time_ms;
    EXPECT_LE(oldest_ms, clock.wall_ms() - terms.window_ms);
    EXPECT_GE(oldest_ms, clock.wall_ms() - 2 * terms.window_ms);
    EXPECT_EQ(files_on_disk(), node.chain().files().size());
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(RetentionTest, TheSizeLimitShortensTheWindow) {
    terms = {.window_ms = 3'600'000, .max_bytes = 16'000};
    for (int round = 0; round < 20; ++round) EXPECT_LE(run(1), terms.max_bytes);
    EXPECT_GT(run(0), terms.max_bytes / 2);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(RetentionTest, ABaseThatAloneExceedsTheLimitIsReplaced) {
    node.write("large");
    terms = {.window_ms = 3'600'000, .max_bytes = 1000};
    EXPECT_EQ(run(1), 0U);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(RetentionTest, PinnedLogOutlastsBothLimits) {
    node.write("before the restore");
    terms = {.window_ms = 4000, .max_bytes = 8000};
    run(0);
    const Chain listed = node.chain();
    const MiniStore::Contents contents = node.store.contents();
    terms.pinned_from = 0;
    EXPECT_GT(run(12), terms.max_bytes);
    EXPECT_EQ(node.contents_at(listed, listed.bases.front(), UINT64_MAX), contents);
    terms.pinned_from.reset();
    EXPECT_LE(run(1), terms.max_bytes);
}

TEST_F(RetentionTest, WithoutAWindowOnlyTheLogAfterThePinIsKept) {
    terms = {.pinned_from = 0};
    ASSERT_TRUE(node.seal());
    run(3);
    const ChainPosition copied = node.chain().end();
    terms.pinned_from = copied.lsn;
    run(2);
    EXPECT_EQ(node.chain().start, copied);
    EXPECT_TRUE(node.chain().bases.empty());
    EXPECT_EQ(files_on_disk(), node.chain().log.size());
    terms.pinned_from.reset();
    run(0);
    EXPECT_FALSE(disk.exists("data/archive"));
}

TEST_F(RetentionTest, AnEndedChainStaysUntilItLeavesTheWindow) {
    run(2);
    node.archive->end_chain("of a test");
    terms.may_begin = false;
    run(1);
    EXPECT_EQ(node.archive->live_chain(), nullptr);
    terms.may_begin = true;
    run(1);
    EXPECT_EQ(node.archive->history().chains.size(), 2U);
    clock.advance_ms(terms.window_ms);
    run(0);
    EXPECT_EQ(node.archive->history().chains.size(), 1U);
    EXPECT_EQ(disk.list("data/archive")->size(), 2U);
}

}  // namespace
}  // namespace torc
