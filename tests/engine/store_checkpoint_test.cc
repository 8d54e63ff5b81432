// Checkpoints, and how they work together with compaction, the space guard and the scrubber.
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "engine/maintenance/scrubber.h"
#include "tests/engine/paged_store.h"

namespace torc {
namespace {

/// The states of the pages, and the LSN from which each holds.
using PageHistory = std::vector<std::pair<Lsn, PagedStore::Pages>>;

/// Writes go on through a checkpoint of several steps, and through the compaction that drops the deltas.
PageHistory edit_through_a_checkpoint(PagedStore& paged) {
    PageHistory history{{0, paged.model}};
    const auto edit = [&] {
        const Lsn lsn = paged.frame([&] {
            paged.edit(static_cast<PageNumber>(history.size() % 6));
            paged.edit(static_cast<PageNumber>(paged.rng.below(6)));
        });
        history.emplace_back(lsn, paged.model);
    };
    for (int i = 0; i < 5; ++i) edit();
    (void)paged.store->log().close();
    for (int i = 0; i < 8 && paged.store->checkpoint_stats().checkpoints == 0; ++i) {
        paged.store->checkpoint_step(true);
        edit();
    }
    for (int i = 0; i < 20 && paged.compact_step(); ++i)
        if (i % 4 == 0) edit();
    return history;
}

uint64_t operations_of_a_checkpoint() {
    PagedStore paged(6);
    const uint64_t before = paged.disk.operations();
    edit_through_a_checkpoint(paged);
    EXPECT_EQ(paged.store->checkpoint_stats().checkpoints, 1U);
    EXPECT_NE(paged.compaction->stats().bytes_freed, 0U);
    return paged.disk.operations() - before;
}

TEST(StoreCheckpoint, ACrashAnywhereReplaysNoSpliceTwiceAndLosesNone) {
    const uint64_t operations = operations_of_a_checkpoint();
    for (uint64_t n = 1; n <= operations + 1; ++n) {
        for (const bool power_loss : {false, true}) {
            SCOPED_TRACE(testing::Message() << "operation " << n << (power_loss ? ", power loss" : ""));
            PagedStore paged(6);
            ASSERT_TRUE(paged.store->log().sync());
            paged.disk.stop_at(paged.disk.operations() + n);
            const PageHistory history = edit_through_a_checkpoint(paged);
            const Lsn promised =
                power_loss ? paged.store->log().synced_lsn() : paged.store->log().written_lsn();
            if (power_loss) paged.disk.power_loss(n);
            EXPECT_EQ(paged.restart().damaged_records, 0U);
            const auto state = std::ranges::find(history, paged.contents(), &PageHistory::value_type::second);
            ASSERT_NE(state, history.end());
            EXPECT_TRUE(state + 1 == history.end() || (state + 1)->first > promised);
        }
    }
}

TEST(StoreCheckpoint, AFailedOperationAnywhereLosesNothing) {
    const uint64_t operations = operations_of_a_checkpoint();
    for (uint64_t n = 1; n <= operations; ++n) {
        SCOPED_TRACE(n);
        PagedStore paged(6);
        paged.disk.fail_at(paged.disk.operations() + n, n % 2 == 0 ? ErrorKind::io : ErrorKind::no_space,
                           false);
        edit_through_a_checkpoint(paged);
        paged.disk.clear_faults();
        ASSERT_TRUE(paged.store->log().sync());
        paged.store->checkpoint();
        EXPECT_EQ(paged.dirty_pages(), 0U);
        paged.compact();
        paged.restart();
        ASSERT_EQ(paged.contents(), paged.model);
    }
}

TEST(StoreCheckpoint, CompactionKeepsDeltasUntilACheckpointHasEnded) {
    PagedStore paged(6);
    paged.seal();
    paged.edit_all();
    paged.seal();
    for (int steps = 0; paged.store->checkpoint_stats().checkpoints == 0; ++steps) {
        ASSERT_LT(steps, 10);
        paged.compact();
        EXPECT_EQ(paged.deltas().size(), 6U);
        paged.store->checkpoint_step(true);
    }
    paged.compact();
    EXPECT_TRUE(paged.deltas().empty());
}

TEST(StoreCheckpoint, IsDueWhenTheLogHasGrownOrHasBeenQuiet) {
    constexpr uint64_t kSegmentBytes = 128 << 10;  // so large that the least distance applies
    PagedStore paged(2, 400, kSegmentBytes);
    paged.store->checkpoint_step(false);
    paged.edit_all();
    EXPECT_FALSE(paged.store->checkpoint_step(false));
    paged.clock.now_ms += 10'000;
    EXPECT_TRUE(paged.store->checkpoint_step(false));
    EXPECT_EQ(paged.dirty_pages(), 0U);
    const uint64_t start = paged.store->log().appended_bytes();
    while (paged.store->log().appended_bytes() - start < kSegmentBytes / 4 - 200) {
        paged.edit_all();
        EXPECT_FALSE(paged.store->checkpoint_step(false));
    }
    for (int i = 0; i < 3; ++i) paged.edit_all();
    EXPECT_TRUE(paged.store->checkpoint_step(false));
}

TEST(StoreCheckpoint, AddsASixteenthToTheLogButComesAfterThreeSegments) {
    for (const PageNumber pages : {4U, 20U}) {
        PagedStore paged(pages);
        paged.store->checkpoint_step(false);
        const uint64_t start = paged.store->log().appended_bytes();
        uint64_t logged = 0, dirty = 0;
        do {
            paged.edit_all();
            logged = paged.store->log().appended_bytes() - start;
            dirty = paged.store->checkpoint_stats().dirty_bytes;
        } while (!paged.store->checkpoint_step(false));
        const uint64_t due = pages == 4 ? 16 * dirty : 3 * PagedStore::kSegmentBytes;
        EXPECT_GE(logged, due);
        EXPECT_LT(logged, due + due / 8);
    }
}

TEST(StoreCheckpoint, LiveBytesCountADirtyPagesImageOnceAlsoDuringCompaction) {
    for (int dirty_at = 0, last_step = 1; dirty_at <= last_step; ++dirty_at) {
        SCOPED_TRACE(dirty_at);
        PagedStore paged(8);
        for (PageNumber page = 4; page < 8; ++page) paged.frame([&] { paged.erase(page); });
        paged.seal();
        const uint64_t live_bytes = paged.store->segments().live_bytes();
        int step = 0;
        for (bool is_working = true; is_working; ++step) {
            is_working = paged.compact_step();
            if (step == dirty_at) paged.frame([&] { paged.splice(1, 10, 0, std::string(100, 'x')); });
            EXPECT_EQ(paged.store->segments().live_bytes(), live_bytes);
        }
        last_step = step - 1;
        EXPECT_NE(paged.compaction->stats().bytes_copied, 0U);
        if (dirty_at % 2 == 0) paged.restart();
        EXPECT_EQ(paged.dirty_pages(), 1U);
        EXPECT_EQ(paged.contents(), paged.model);
        for (PageNumber page = 0; page < 4; ++page) paged.frame([&] { paged.erase(page); });
        for (const SegmentInfo& segment : paged.store->segments().list()) EXPECT_EQ(segment.live_bytes, 0U);
    }
}

TEST(StoreCheckpoint, WritersThatWaitForSpaceForceOneAndRoomIsReservedForIt) {
    PagedStore paged(60, 2000);
    for (int i = 0; i < 20; ++i) paged.maintain();
    paged.store->limit_dirty_bytes(UINT64_MAX);
    for (PageNumber page = 0; page < 30; ++page) paged.frame([&] { paged.edit(page); });
    const CheckpointStats before = paged.store->checkpoint_stats();
    ASSERT_EQ(before.dirty_pages, 30U);
    // The disk shrinks to little more than the dirty pages need, long before a checkpoint is due.
    paged.disk.set_capacity(paged.disk.used_bytes() + before.dirty_bytes + PagedStore::kSegmentBytes);
    paged.maintain();
    EXPECT_EQ(paged.store->log().growth(100), Log::Growth::waits);

    for (int i = 0; i < 300; ++i) {
        paged.maintain();
        ASSERT_EQ(paged.store->log().state(), Log::State::ok);
    }
    EXPECT_EQ(paged.dirty_pages(), 0U);
    EXPECT_EQ(paged.store->log().growth(100), Log::Growth::free);
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreCheckpoint, LeavesTheReserveToDeletionsWhenSomebodyElseFillsTheDisk) {
    PagedStore paged(60, 2000);
    for (int i = 0; i < 20; ++i) paged.maintain();
    paged.store->limit_dirty_bytes(UINT64_MAX);
    paged.edit_all();
    ASSERT_EQ(paged.dirty_pages(), 60U);
    paged.disk.set_capacity(paged.disk.used_bytes());
    for (int i = 0; i < 50; ++i) paged.maintain();
    EXPECT_EQ(paged.store->log().growth(100), Log::Growth::refused);
    for (PageNumber page = 0; page < 50; ++page) {
        paged.frame([&] { paged.erase(page); });
        ASSERT_EQ(paged.store->log().state(), Log::State::ok);
    }
    for (int i = 0; i < 300; ++i) paged.maintain();
    EXPECT_EQ(paged.dirty_pages(), 0U);
    EXPECT_EQ(paged.store->log().growth(100), Log::Growth::free);
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreCheckpoint, SwitchingTheLogOffAndShutdownLeaveWholePages) {
    for (const bool switches : {false, true}) {
        PagedStore paged(6);
        paged.edit_all();
        if (switches) {
            ASSERT_TRUE(paged.store->set_log_enabled(false));
        } else {
            paged.store->checkpoint();
        }
        paged.seal();
        paged.restart();
        EXPECT_EQ(paged.dirty_pages(), 0U);
        EXPECT_EQ(paged.contents(), paged.model);
    }
}

TEST(StoreCheckpoint, PagesThatStayDirtyWhileTheLogIsOffAreRightWhenItIsOnAgain) {
    for (const bool changes : {false, true}) {
        PagedStore paged(6);
        paged.disk.fail_at(paged.disk.operations() + 1, ErrorKind::no_space, true);
        paged.edit_all();
        ASSERT_TRUE(paged.store->set_log_enabled(false));
        EXPECT_EQ(paged.dirty_pages(), 6U);
        if (changes) paged.frame([&] { paged.edit(3); });
        paged.disk.clear_faults();
        paged.store->log().retry();
        ASSERT_TRUE(paged.store->set_log_enabled(true));
        paged.edit_all();
        EXPECT_EQ(paged.dirty_pages(), 6U);
        const uint64_t live_bytes = paged.store->segments().live_bytes();
        paged.restart();
        EXPECT_EQ(paged.contents(), paged.model);
        EXPECT_EQ(paged.store->segments().live_bytes(), live_bytes);
    }
}

TEST(StoreCheckpoint, MendsADeltaThatTheScrubberFindsDamaged) {
    PagedStore paged(2);
    paged.store->checkpoint_step(false);
    paged.edit_all();
    paged.seal();
    const PagedStore::Found delta = paged.deltas().front();
    paged.disk.flip_bit(delta.path, delta.value_offset, 0);
    EXPECT_FALSE(paged.store->checkpoint_step(false));
    Scrubber scrubber(paged.store->segments(), *paged.index, paged.clock, {});
    ASSERT_TRUE(scrubber.step(1 << 30));
    while (paged.store->checkpoint_step(false)) {
    }
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

}  // namespace
}  // namespace torc
