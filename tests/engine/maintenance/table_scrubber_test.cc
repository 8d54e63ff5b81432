#include "engine/maintenance/table_scrubber.h"

#include "engine/maintenance/scrubber.h"
#include "tests/engine/mini_store.h"
#include "tests/engine/table/table_fixture.h"

namespace torc {
namespace {

struct TableScrubberTest : TableFixture {
    TableScrubber::Tables tables() {
        return {[this](ShardId shard) { return shard == kShard ? current : nullptr; },
                [this](ShardId shard) { rewritten.push_back(shard); }};
    }

    std::shared_ptr<Table> current = write(1, some_entries(300));
    std::vector<ShardId> rewritten;
};

TEST_F(TableScrubberTest, EachRoundOfTheScrubberEndsWithTheTables) {
    SimDisk log_disk;
    SimClock clock;
    MiniStore store(log_disk, clock);
    ASSERT_TRUE(store.open());
    Scrubber scrubber(store.set(), store, clock, {});
    scrubber.add_tables(tables());
    const auto round = [&] {
        for (const uint64_t before = scrubber.stats().rounds; scrubber.stats().rounds == before;)
            clock.advance_ms(scrubber.step(1 << 20).value() / 1000 + 1);
    };
    round();
    EXPECT_EQ(scrubber.stats().bytes, current->file_bytes());
    EXPECT_TRUE(rewritten.empty());

    disk_.flip_bit(files_.path_of(1), 100, 0);
    round();
    EXPECT_EQ(scrubber.stats().unreadable_ranges, 1u);
    EXPECT_EQ(rewritten, std::vector{kShard});

    current = rewrite(current, 2);
    round();
    EXPECT_EQ(scrubber.stats().unreadable_ranges, 2u);
    EXPECT_EQ(rewritten.size(), 1u);  // another rewrite would not help
}

TEST_F(TableScrubberTest, LetsGoOfAReplacedTable) {
    TableScrubber scrubber(tables());
    ASSERT_LT(scrubber.step(100)->bytes, current->file_bytes());
    current->retire();
    current = nullptr;
    scrubber.leave_replaced_table();
    EXPECT_EQ(files_.remove_retired(), 1u);
    EXPECT_EQ(scrubber.step(100)->bytes, 0u);
}

TEST_F(TableScrubberTest, PassesOverATableThatCannotBeRead) {
    TableScrubber scrubber(tables());
    disk_.fail_read_at(disk_.read_operations() + 1, ErrorKind::io, true);
    EXPECT_FALSE(scrubber.step(100));
    EXPECT_EQ(scrubber.step(100)->bytes, 0u);
    EXPECT_TRUE(rewritten.empty());
}

}  // namespace
}  // namespace torc
