#include "engine/table/table.h"

#include <map>
#include <set>

#include "tests/engine/table/table_fixture.h"

namespace torc {
namespace {

using TableTest = TableFixture;

TEST_F(TableTest, FindsEveryEntryWithOneRead) {
    const Entries entries = some_entries(900);
    const auto table = write(1, entries);
    ASSERT_GT(table->footer().parts.size(), 5u);
    ASSERT_TRUE(table->load_index());
    const uint64_t reads = disk_.read_operations();
    EXPECT_EQ(count_in_state(*table, entries, State::found), entries.size());
    EXPECT_EQ(disk_.read_operations() - reads, entries.size());
}

TEST_F(TableTest, OpeningReadsOnlyTheFooter) {
    ASSERT_TRUE(try_write(1, some_entries(600)));
    const auto table = open(1);
    EXPECT_LE(disk_.read_operations(), 4u);  // open, locator, footer; perhaps the size
    EXPECT_FALSE(table->is_index_loaded());
    EXPECT_TRUE(table->may_contain(0, kFirstSlot + 7, 12345));
    EXPECT_FALSE(table->may_contain(1, kFirstSlot + 7, 12345));
    EXPECT_EQ(table->footer().watermark, 10u);
    EXPECT_EQ(table->entries(), 600u);
    EXPECT_EQ(table->entries(5), 200u);
    uint64_t with_ttl = 0;
    for (const TableRun& run : table->footer().runs) {
        if (run.space != 5) continue;
        with_ttl += run.entries_with_ttl;
        EXPECT_EQ(run.entries_expiring_by_fields, 0u);
    }
    EXPECT_EQ(with_ttl, 50u);
    EXPECT_EQ(table->run(kFirstSlot, kPagesOf)->entries, 100u);
    EXPECT_EQ(table->run(kFirstSlot + 1, 0), nullptr);
    EXPECT_EQ(table->read_annex(), "annex");
}

TEST_F(TableTest, AColdKeyCostsUnderTwoBytesAndAMissAHundredthOfARead) {
    Entries entries;
    for (size_t i = 0; i < 4000; ++i)
        entries.push_back({kFirstSlot, 0, fmt::format("key:{}", i), std::string(190, 'v')});
    auto table = write(1, sorted(entries), {});
    ASSERT_TRUE(table->load_index());
    EXPECT_LT(counted_bytes_, 4000 * 1.8);
    EXPECT_GT(counted_bytes_, 4000 * 1.5);
    EXPECT_EQ(files_.stats().memory_bytes, static_cast<uint64_t>(counted_bytes_));

    const uint64_t reads = disk_.read_operations();
    for (size_t i = 0; i < 10000; ++i)
        ASSERT_EQ(look_up(*table, {kFirstSlot, 0, fmt::format("no:{}", i), ""}), State::absent);
    EXPECT_LT(disk_.read_operations() - reads, 140u);
    EXPECT_EQ(files_.stats().useless_reads, disk_.read_operations() - reads);
    table.reset();
    EXPECT_EQ(counted_bytes_, 0);
}

TEST_F(TableTest, KeepsTypesEmptyKeysLargeValuesAndTheMarkOfALostValue) {
    const Entries entries =
        sorted({{kFirstSlot, 0, "", ""}, {kFirstSlot, 0, "large", std::string(300000, 'x')}});
    const OwnedTableEntry lost{kFirstSlot, 1, "lost", "", 5};
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    for (const auto& entry : entries) ASSERT_TRUE(writer->add(entry.view(), kNoExpiry));
    TableEntry marked = lost.view();
    marked.type = ValueType::cell;
    marked.value_damaged = true;
    ASSERT_TRUE(writer->add(marked, kNoExpiry));
    ASSERT_LT(writer->finish(0).value(), 1000u);

    const auto table = rewrite(open(1), 2);
    EXPECT_EQ(count_in_state(*table, entries, State::found), 2u);
    const TableEntry found = table->find(1, lost.ref(), buffer_)->entry;
    EXPECT_TRUE(found.value_damaged);
    EXPECT_EQ(found.type, ValueType::cell);
    EXPECT_EQ(found.expire_at_ms, 5);
}

// Records may have a type that ValueType doesn't name, such as that of a string in pages.
TEST_F(TableTest, KeepsEveryTypeThatARecordCanHave) {
    const auto writer = TableWriter::create(files_, 1, kShard).value();
    const OwnedTableEntry key{kFirstSlot, 0, "key", "value"};
    for (SpaceId type = 0; type < 8; ++type) {
        const TableEntry entry{.space = type, .key = key.ref(), .type = static_cast<ValueType>(type)};
        ASSERT_TRUE(writer->add(entry, kNoExpiry));
    }
    ASSERT_TRUE(writer->finish(0));
    const auto table = rewrite(open(1), 2);
    for (SpaceId type = 0; type < 8; ++type)
        EXPECT_EQ(table->find(type, key.ref(), buffer_)->entry.type, static_cast<ValueType>(type));
}

TEST_F(TableTest, EntriesWithEqualPrefixesShareABlock) {
    std::map<uint64_t, OwnedTableEntry> seen;
    Entries pair;
    for (size_t i = 0; pair.empty(); ++i) {
        const OwnedTableEntry entry{kFirstSlot, 0, std::to_string(i), ""};
        const auto [other, is_new] = seen.emplace(table_prefix(entry.view().point().position), entry);
        if (!is_new) pair = sorted({entry, other->second});
    }
    for (auto& entry : pair) entry.value.assign(5000, 'v');
    const auto table = rewrite(write(1, pair), 2);
    EXPECT_EQ(table->footer().parts[0].blocks, 1u);
    EXPECT_EQ(count_in_state(*table, pair, State::found), 2u);
}

TEST_F(TableTest, AnEmptyTableHasNothing) {
    const auto table = write(1, {});
    EXPECT_EQ(look_up(*table, {kFirstSlot, 0, "key", ""}), State::absent);
    EXPECT_EQ(table->block_end({kFirstSlot, 0, 0}), UINT64_MAX);
    TableCursor cursor(table);
    EXPECT_EQ(cursor.next(), nullptr);
    EXPECT_EQ(TableDueCursor(table).next_due_ms(), kNoExpiry);
}

TEST_F(TableTest, ALookupWithoutWaitingNeedsIndexFileAndPageCache) {
    const Entries entries = some_entries(50);
    const auto table = write(1, entries);
    const auto attempt = [&] { return table->try_find(entries[9].space, entries[9].ref(), buffer_); };
    disk_.set_cache_hits(1);
    EXPECT_FALSE(attempt());
    ASSERT_TRUE(table->load_index());
    EXPECT_EQ(OwnedTableEntry::of(attempt().value().entry), entries[9]);
    disk_.set_cache_hits(0);
    EXPECT_FALSE(attempt());
    disk_.set_cache_hits(1);
    cache_.set_limit(0);
    EXPECT_FALSE(attempt());
}

TEST_F(TableTest, ManyTablesShareFewOpenFiles) {
    cache_.set_limit(3);
    const Entries entries = some_entries(4);
    std::vector<std::shared_ptr<Table>> tables;
    for (uint64_t id = 1; id <= 20; ++id) tables.push_back(write(id, entries));
    for (const auto& table : tables) EXPECT_EQ(count_in_state(*table, entries, State::found), 4u);
}

TEST_F(TableTest, ARetiredFileStaysUntilItsLastReaderHasGone) {
    cache_.set_limit(0);
    const Entries entries = some_entries(10);
    auto table = write(1, entries);
    {
        TableCursor cursor(table);
        table->retire();
        table.reset();
        EXPECT_EQ(files_.remove_retired(), 0u);
        EXPECT_EQ(read_all(cursor), entries);
    }
    disk_.fail_at(disk_.operations() + 1, ErrorKind::io, false);
    EXPECT_EQ(files_.remove_retired(), 0u);
    EXPECT_EQ(files_.remove_retired(), 1u);
    EXPECT_FALSE(disk_.exists(files_.path_of(1)));
}

TEST_F(TableTest, RefusesAFileWithAnotherNameOrANewerVersion) {
    ASSERT_TRUE(try_write(1, some_entries(10)));
    ASSERT_TRUE(disk_.hard_link(files_.path_of(1), files_.path_of(2)));
    EXPECT_EQ(Table::open(files_, 2).error().kind, ErrorKind::corrupt);
    ASSERT_TRUE(replace_file(disk_, files_.path_of(3), encode_table_locator({.version = 2})));
    EXPECT_EQ(Table::open(files_, 3).error().kind, ErrorKind::refused);
    EXPECT_EQ(Table::open(files_, 4).error().kind, ErrorKind::not_found);
}

TEST_F(TableTest, AFailedReadIsAnErrorAndNeverDamage) {
    const Entries entries = some_entries(150);
    ASSERT_TRUE(try_write(1, entries));
    for (uint64_t n = 1; n <= 6; ++n) {
        disk_.fail_read_at(disk_.read_operations() + n, ErrorKind::io, true);
        const auto table = Table::open(files_, 1);
        const auto found =
            table ? (*table)->find(entries[0].space, entries[0].ref(), buffer_) : fail(table.error());
        EXPECT_TRUE(found ? found->state == State::found : found.error().kind == ErrorKind::io) << n;
        disk_.clear_faults();
        if (!table) continue;
        EXPECT_EQ(look_up(**table, entries[0]), State::found);
    }
}

TEST(TableNames, AreParsedStrictly) {
    EXPECT_EQ(table_id_of(table_file_name(0xabc)), 0xabcu);
    for (const char* name :
         {"", "abc.table", "0000000000000ABC.table", "0000000000000abc.table.tmp", "0000000000000abc.seg"})
        EXPECT_FALSE(table_id_of(name)) << name;
}

}  // namespace
}  // namespace torc
