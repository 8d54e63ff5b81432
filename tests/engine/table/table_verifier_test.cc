// Damaged tables: what the verifier finds, and what readers and later merges make of it.
#include "engine/table/table_verifier.h"

#include "tests/engine/table/table_fixture.h"

namespace torc {
namespace {

class TableDamage : public TableFixture {
  protected:
    static TableFindings verify(const std::shared_ptr<Table>& table) {
        TableVerifier verifier(table);
        while (verifier.step(300).value()) EXPECT_LT(verifier.checked_bytes(), table->file_bytes());
        EXPECT_EQ(verifier.checked_bytes(), table->file_bytes());
        return verifier.findings();
    }
    void flip(uint64_t offset) { disk_.flip_bit(files_.path_of(1), offset, offset % 8); }
};

TEST_F(TableDamage, AnyFlippedBitIsFoundAndNoKeyLooksAbsent) {
    const Entries entries = some_entries(8, 3);
    const uint64_t bytes = try_write(1, entries, {.part_entries = 4}).value();
    ASSERT_TRUE(verify(open(1)).is_clean());
    for (uint64_t offset = 0; offset < bytes; ++offset) {
        flip(offset);
        const auto table = open(1);
        const TableFindings findings = verify(table);
        ASSERT_EQ(findings.damaged_blocks.size() + findings.flaws.size(), 1u) << offset;
        ASSERT_EQ(count_in_state(*table, entries, State::absent), 0u) << offset;
        ASSERT_EQ(findings.entries == entries.size(), findings.damaged_blocks.empty()) << offset;
        flip(offset);
    }
}

TEST_F(TableDamage, ALostBlockStaysDamagedThroughLaterMerges) {
    const Entries entries = some_entries(400);
    const TablePart part = write(1, entries)->footer().parts[1];
    flip((part.offset + part.index_offset) / 2);
    const auto damaged = open(1);
    const size_t lost = count_in_state(*damaged, entries, State::damaged);
    EXPECT_TRUE(lost > 0 && lost < 25) << lost;

    const auto merged = rewrite(rewrite(damaged, 2), 3);
    EXPECT_EQ(count_in_state(*merged, entries, State::damaged), lost);
    EXPECT_EQ(count_in_state(*merged, entries, State::found), entries.size() - lost);
    EXPECT_EQ(merged->entries(), entries.size() - lost);
    EXPECT_EQ(merged->footer().damage, verify(damaged).damaged_blocks);
    EXPECT_TRUE(verify(merged).is_clean());
}

TEST_F(TableDamage, AKeyWrittenIntoADamagedRangeIsFound) {
    const OwnedTableEntry written{kFirstSlot, 0, "new", "value"};
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    writer->add_damage(TableRange::of_run(kFirstSlot, 0, 1000));
    writer->add_damage(TableRange::of_slot(kFirstSlot));
    ASSERT_TRUE(writer->add(written.view(), kNoExpiry));
    ASSERT_TRUE(writer->finish(0));
    const auto table = open(1);
    EXPECT_EQ(look_up(*table, written), State::found);
    EXPECT_EQ(look_up(*table, {kFirstSlot, 0, "old", ""}), State::damaged);
    EXPECT_EQ(look_up(*table, {kFirstSlot, 9, "old", ""}), State::damaged);
    EXPECT_EQ(look_up(*table, {kFirstSlot + 1, 0, "old", ""}), State::absent);
}

TEST_F(TableDamage, ALostIndexTogetherWithALostBlockCostsOnlyTheRestOfThePart) {
    const Entries entries = some_entries(400);
    const TablePart part = write(1, entries)->footer().parts[1];
    flip(part.index_offset + 9);
    EXPECT_EQ(count_in_state(*open(1), entries, State::found), entries.size());
    for (uint64_t offset = part.offset; offset < part.index_offset; offset += 200) {
        flip(offset);
        const auto merged = rewrite(open(1), offset);
        EXPECT_EQ(count_in_state(*open(1), entries, State::absent), 0u) << offset;
        EXPECT_EQ(count_in_state(*merged, entries, State::absent), 0u) << offset;
        EXPECT_TRUE(merged->entries() > 270 && merged->entries() < 400) << offset;
        flip(offset);
    }
}

TEST_F(TableDamage, ADamagedDueListIsReportedOnceAndTheOtherPartsGoOn) {
    const auto table = write(1, some_entries(300));
    flip(table->footer().parts[0].due_offset + 9);
    TableDueCursor cursor(table);
    std::vector<TableDue> taken;
    EXPECT_EQ(cursor.take(INT64_MAX, 1000, taken).error().kind, ErrorKind::corrupt);
    EXPECT_TRUE(cursor.take(INT64_MAX, 1000, taken));
    EXPECT_TRUE(!taken.empty() && taken.size() < 75) << taken.size();
    taken.clear();
    EXPECT_TRUE(TableDueCursor(rewrite(table, 2)).take(INT64_MAX, 1000, taken));
    EXPECT_EQ(taken.size(), 75u);
}

TEST_F(TableDamage, ATableThatIsCutShortDoesNotOpen) {
    const uint64_t bytes = try_write(1, some_entries(300)).value();
    ASSERT_TRUE(disk_.open(files_.path_of(1), true).value()->truncate(bytes / 2));
    EXPECT_EQ(Table::open(files_, 1).error().kind, ErrorKind::corrupt);
}

}  // namespace
}  // namespace torc
