#include "engine/table/table_writer.h"

#include "base/bytes/coding.h"
#include "base/random/rng.h"
#include "tests/engine/table/table_fixture.h"

namespace torc {
namespace {

using TableWriterTest = TableFixture;

TEST_F(TableWriterTest, RefusesEntriesOutOfOrderOrOfAnotherShard) {
    const Entries entries = some_entries(2);
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    ASSERT_TRUE(writer->add(entries[1].view(), kNoExpiry));
    EXPECT_EQ(writer->add(entries[1].view(), kNoExpiry).error().kind, ErrorKind::invalid);
    EXPECT_EQ(writer->add(entries[0].view(), kNoExpiry).error().kind, ErrorKind::invalid);
    const OwnedTableEntry foreign{kFirstSlot + kSlotsPerShard, 0, "key", ""};
    EXPECT_EQ(writer->add(foreign.view(), kNoExpiry).error().kind, ErrorKind::invalid);
}

TEST_F(TableWriterTest, AHugeSlotGoesToTheDiskAsItComes) {
    Entries entries;
    Rng rng(1);
    for (size_t i = 0; i < 300; ++i) {
        entries.push_back({kFirstSlot, 0, std::to_string(i), ""});
        while (entries.back().value.size() < 5000) append_le(entries.back().value, rng.next());
    }
    entries = sorted(std::move(entries));
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    writer->set_limits({.part_blocks = 16});
    for (const auto& entry : entries) {
        ASSERT_TRUE(writer->add(entry.view(), kNoExpiry));
        ASSERT_LT(writer->bytes() - disk_.used_bytes(), 300000u);
    }
    ASSERT_TRUE(writer->finish(0));
    const auto table = open(1);
    const int64_t unloaded = counted_bytes_;
    EXPECT_EQ(look_up(*table, entries[200]), State::found);
    EXPECT_LT(counted_bytes_ - unloaded, 400);  // the index of one part of 19
    EXPECT_EQ(count_in_state(*rewrite(table, 2), entries, State::found), entries.size());
}

TEST_F(TableWriterTest, AnyFailedOperationLeavesNoFile) {
    const Entries entries = some_entries(30);
    uint64_t n = 1;
    for (;; ++n) {
        disk_.fail_at(disk_.operations() + n, ErrorKind::no_space, false);
        const auto written = try_write(1, entries);
        if (written) break;
        EXPECT_EQ(written.error().kind, ErrorKind::no_space);
        EXPECT_FALSE(disk_.exists(files_.path_of(1))) << n;
    }
    EXPECT_EQ(n, 5u);  // create, two writes, sync
}

TEST_F(TableWriterTest, AFinishedTableSurvivesAPowerLoss) {
    const Entries entries = some_entries(200);
    ASSERT_TRUE(try_write(1, entries));
    ASSERT_TRUE(disk_.sync_directory("data"));
    disk_.power_loss(7);
    EXPECT_EQ(count_in_state(*open(1), entries, State::found), entries.size());
}

}  // namespace
}  // namespace torc
