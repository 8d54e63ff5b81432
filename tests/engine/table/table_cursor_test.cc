#include "engine/table/table_cursor.h"

#include "engine/index/hash_index.h"
#include "tests/engine/table/table_fixture.h"

namespace torc {
namespace {

using TableCursorTest = TableFixture;

TEST(TablePosition, BeginsWithTheScanPosition) {
    const uint64_t hash = 0x123456789abcdef1;
    EXPECT_EQ(table_position(hash) >> (64 - HashIndex::kPositionBits), position_of(hash));
    EXPECT_EQ(table_position(table_position(hash)), hash);
}

TEST_F(TableCursorTest, ReturnsExactlyItsRange) {
    const Entries entries = some_entries(500);
    const auto table = write(1, entries);
    std::vector<TableRange> ranges = {{},
                                      TableRange::of_slot(0),
                                      TableRange::of_slot(kFirstSlot),
                                      TableRange::of_slot(kFirstSlot + 1),
                                      TableRange::of_run(kFirstSlot + 7, 5, uint64_t{1} << 63),
                                      TableRange::of_slot(kSlots - 1)};
    for (size_t i = 0; i < 450; i += 41)
        ranges.push_back({entries[i].view().point(), entries[i + i % 50].view().point()});
    for (const size_t read_ahead : {0, 1000}) {
        TableCursor cursor(table, {}, read_ahead);
        for (const TableRange& range : ranges) {
            Entries wanted = entries;
            std::erase_if(wanted, [&](const auto& entry) { return !range.contains(entry.view().point()); });
            cursor.seek(range);
            EXPECT_EQ(read_all(cursor), wanted);
            EXPECT_EQ(cursor.next(), nullptr);
            EXPECT_TRUE(cursor.damage().empty());
        }
    }
}

TEST_F(TableCursorTest, AScanGoesBlockByBlock) {
    const Entries entries = some_entries(600);
    const auto table = write(1, entries, {.part_entries = 50});
    EXPECT_FALSE(table->block_end({kFirstSlot, 0, 0}));
    ASSERT_TRUE(table->load_index());
    Entries seen;
    for (const TableRun& run : table->footer().runs) {
        TablePoint from{run.slot, run.space, 0};
        do {
            const uint64_t reads = disk_.read_operations();
            const uint64_t end = table->block_end(from).value();
            TableCursor cursor(table, {from, {run.slot, run.space, end}}, 0);
            std::ranges::move(read_all(cursor), std::back_inserter(seen));
            EXPECT_EQ(disk_.read_operations() - reads, 1u);
            from.position = end + 1;
        } while (from.position != 0);
    }
    EXPECT_EQ(seen, entries);
}

TEST_F(TableCursorTest, GoesOnAfterAFailedRead) {
    const Entries entries = some_entries(300);
    TableCursor cursor(write(1, entries), {}, 0);
    Entries seen;
    for (size_t errors = 0;;) {
        if (errors == 0 || disk_.read_operations() % 2 == 0)
            disk_.fail_read_at(disk_.read_operations() + 1, ErrorKind::io, false);
        const auto entry = cursor.next();
        if (!entry) {
            ++errors;
            continue;
        }
        if (*entry == nullptr) break;
        seen.push_back(OwnedTableEntry::of(**entry));
    }
    EXPECT_EQ(seen, entries);
    EXPECT_TRUE(cursor.damage().empty());
}

TEST_F(TableCursorTest, ListsEachDueTimeOnceAndNotEarly) {
    const Entries entries = some_entries(3000, 4);
    std::vector<TableDue> wanted, taken;
    for (const auto& entry : entries) {
        if (entry.expire_at_ms != kNoExpiry)
            wanted.push_back({entry.expire_at_ms, entry.ref().hash, entry.slot, entry.space});
    }
    std::ranges::sort(wanted);
    TableDueCursor cursor(write(1, entries, {.part_entries = 1500}));
    EXPECT_EQ(cursor.next_due_ms(), 1000);
    for (int64_t now_ms = 999; now_ms < 5000; now_ms += 500) {
        while (cursor.next_due_ms() != kNoExpiry && cursor.next_due_ms() <= now_ms) {
            const size_t before = taken.size();
            ASSERT_TRUE(cursor.take(now_ms, 50, taken));
            ASSERT_LE(taken.size(), before + 50);
        }
        EXPECT_EQ(std::ssize(taken),
                  std::ranges::count_if(wanted, [&](const auto& due) { return due.at_ms <= now_ms; }));
    }
    std::ranges::sort(taken);
    EXPECT_EQ(taken, wanted);
    EXPECT_EQ(cursor.next_due_ms(), kNoExpiry);
}

TEST_F(TableCursorTest, ADueTimeKeepsItsKind) {
    const OwnedTableEntry entry{kFirstSlot + 15, kPagesOf + 255, "key", ""};
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    ASSERT_TRUE(writer->add(entry.view(), INT64_MAX, 255));
    ASSERT_TRUE(writer->finish(0));
    std::vector<TableDue> taken;
    ASSERT_TRUE(TableDueCursor(open(1)).take(INT64_MAX, SIZE_MAX, taken));
    EXPECT_EQ(taken, (std::vector<TableDue>{{INT64_MAX, entry.ref().hash, entry.slot, entry.space, 255}}));
}

}  // namespace
}  // namespace torc
