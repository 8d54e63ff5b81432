// `torc check` and its repair on directories with tables.
#include "engine/check/table_repair.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/check/directory_repair.h"
#include "engine/check/directory_tables.h"
#include "engine/format/loss_mark.h"
#include "engine/format/pages.h"
#include "tests/engine/table/table_fixture.h"
#include "tests/engine/test_directory.h"

namespace torc {
namespace {

struct TableRepairTest : ::testing::Test {
    static constexpr uint64_t kTableId = 50;
    static constexpr SlotId kSlot = 100;

    /// Writes a table with the watermark of now, and lists it in place of the shard's.
    void add_table(uint64_t id, std::vector<TableEntry> entries, bool is_listed = true) {
        data.close();
        Manifest manifest = load_manifest(data.disk, "data").value();
        for (TableEntry& entry : entries) entry.key.hash = hash64(entry.key.bytes, manifest.hash_seed);
        std::ranges::sort(entries, is_before_in_table);
        TableFiles tables(data.disk, table_options_of(files()));
        const ShardId shard = entries[0].key.shard();
        const auto writer = TableWriter::create(tables, id, shard).value();
        for (const TableEntry& entry : entries) ASSERT_TRUE(writer->add(entry, kNoExpiry));
        manifest.version = kNewestManifest;
        manifest.tables = {
            {.id = id, .bytes = writer->finish(data.lsn).value(), .watermark = data.lsn, .shard = shard}};
        ASSERT_TRUE(is_listed ? store_manifest(data.disk, "data", manifest)
                              : data.disk.sync_directory("data"));
    }
    /// 100 keys in about three blocks.
    void add_usual_table(uint64_t id = kTableId, bool is_listed = true) {
        std::vector<std::string> keys(100);
        std::vector<TableEntry> entries;
        const std::string value(100, 'v');
        for (size_t i = 0; i < keys.size(); ++i) {
            keys[i] = fmt::format("key{}", i);
            entries.push_back({.key = {keys[i], 0, kSlot}, .value = value});
        }
        add_table(id, entries, is_listed);
    }
    static std::string path(uint64_t id = kTableId) { return "data/" + table_file_name(id); }
    DirectoryFiles files() { return read_directory(data.disk, "data").value(); }
    CheckReport check() {
        data.close();
        return check_directory(data.disk, files(), {}).value();
    }
    Result<DirectoryRepairReport> try_repair() {
        const CheckReport report = check();
        return repair_directory(data.disk, "data", files(), report, 99);
    }
    DirectoryRepairReport repair() {
        const DirectoryRepairReport report = try_repair().value();
        EXPECT_TRUE(check().clean());
        return report;
    }
    size_t entries_in_table() {
        size_t count = 0;
        const DirectoryFiles found = files();
        EXPECT_TRUE(
            read_table_records(data.disk, found, found.tables.at(0), [&](const RecordView&) { ++count; }));
        return count;
    }
    bool has_loss_mark() { return data.disk.exists(path_in("data", kLossMarkName)); }

    TestDirectory data;
};

TEST_F(TableRepairTest, SoundTablesAreCountedAndUnlistedOnesAreLeftovers) {
    add_usual_table();
    add_usual_table(51, false);
    const CheckReport report = check();
    EXPECT_TRUE(report.clean());
    EXPECT_EQ(report.tables, 1u);
    EXPECT_EQ(report.records, 100u);
    EXPECT_EQ(files().leftovers, std::vector{path(51)});
}

TEST_F(TableRepairTest, ADamagedBlockLosesOnlyItsKeys) {
    add_usual_table();
    data.disk.flip_bit(path(), kTableLocatorBytes + 20, 1);
    EXPECT_THAT(check().findings.at(0).text, ::testing::HasSubstr("a block of slot 100, database 0"));
    const DirectoryRepairReport report = repair();
    EXPECT_TRUE(report.lost_records > 0 && report.lost_records < 50) << report.lost_records;
    EXPECT_EQ(entries_in_table(), 100 - report.lost_records);
    EXPECT_TRUE(has_loss_mark());
    EXPECT_TRUE(data.disk.exists(path_in(report.set_aside, table_file_name(kTableId))));
    EXPECT_FALSE(data.disk.exists(path()));
}

TEST_F(TableRepairTest, ADamagedFooterCopyLosesNothing) {
    add_usual_table();
    data.disk.flip_bit(path(), files().tables[0].listed.bytes - 1, 1);
    EXPECT_FALSE(check().clean());
    const DirectoryRepairReport report = repair();
    EXPECT_EQ(report.lost_records, 0u);
    EXPECT_FALSE(report.may_have_lost_more);
    EXPECT_EQ(entries_in_table(), 100u);
    EXPECT_FALSE(has_loss_mark());
}

TEST_F(TableRepairTest, AValueThatWasDamagedInTheLogIsDroppedByName) {
    add_table(kTableId, {{.key = {"good", 0, kSlot}}, {.key = {"bad", 0, kSlot}, .value_damaged = true}});
    EXPECT_THAT(repair().lines, ::testing::Contains(::testing::HasSubstr("lost: key \"bad\"")));
    EXPECT_EQ(entries_in_table(), 1u);
}

TEST_F(TableRepairTest, AMissingTableLeavesItsWatermarkBehind) {
    add_usual_table();
    ASSERT_TRUE(data.disk.remove(path()));
    const DirectoryRepairReport report = repair();
    EXPECT_THAT(report.lines, ::testing::Contains(::testing::HasSubstr("all keys of slots 96 to 111")));
    EXPECT_TRUE(report.may_have_lost_more);
    EXPECT_EQ(entries_in_table(), 0u);
    EXPECT_EQ(files().manifest.tables.at(0).watermark, data.lsn);
    EXPECT_TRUE(has_loss_mark());
}

TEST_F(TableRepairTest, ALostManifestIsRebuiltWithTheNewestTableAndItsHashSeed) {
    add_table(60, {{.key = {"old", 0, kSlot}}});
    data.lsn += 10;
    add_usual_table();
    const Manifest before = files().manifest;
    ASSERT_TRUE(replace_file(data.disk, path(61), "the beginning of a merge"));
    ASSERT_TRUE(data.disk.remove("data/MANIFEST"));
    repair();
    const Manifest after = files().manifest;
    EXPECT_EQ(after.tables, before.tables);
    EXPECT_EQ(after.hash_seed, before.hash_seed);
    EXPECT_EQ(after.directory_id, before.directory_id);
    EXPECT_GE(after.highest_lsn, data.lsn);
    EXPECT_EQ(entries_in_table(), 100u);
}

TEST_F(TableRepairTest, AnUnreadableLogRecordDoesNotUncoverTheTablesOlderValue) {
    const Lsn watermark = data.lsn;
    const auto newest = data.put("k", "new");
    data.put("other", "x");
    const uint64_t id = data.seal();
    data.lsn = watermark;
    add_table(kTableId, {{.key = {"k", 0, TestDirectory::slot_of("k")}, .value = "old"}});
    data.disk.flip_bit(data.segment_path(id), newest.offset, 0);
    EXPECT_THAT(repair().lines,
                ::testing::Contains(fmt::format("lost: key \"k\" of database 0 as of LSN {}", newest.lsn)));
    const DirectoryFiles found = files();
    CheckReport ignored;
    const auto added =
        check_segment(data.disk, found, {}, found.segments.back(), ignored).value().scan.entries;
    ASSERT_EQ(added.size(), 1u);
    EXPECT_EQ(added[0].kind, static_cast<uint8_t>(format::RecordKind::tombstone));
    EXPECT_EQ(uint64_t{added[0].hash}, hash64("k", found.manifest.hash_seed));
}

TEST_F(TableRepairTest, ARepairThatIsInterruptedAnywhereCanBeRepeated) {
    add_usual_table();
    data.disk.flip_bit(path(), 0, 1);
    for (uint64_t n = 1;; ++n) {
        data.disk.stop_at(data.disk.operations() + n);
        const bool is_done = try_repair().has_value();
        data.disk.power_loss(n);
        data.disk.clear_faults();
        ASSERT_EQ(entries_in_table(), 100u) << n;
        if (is_done) break;
    }
    EXPECT_TRUE(check().clean());
}

TEST_F(TableRepairTest, PagesOfAKeyInATableAreNoOrphans) {
    std::string root(1, PageOwner::kPaged);
    append_le(root, uint64_t{7});
    append_le(root, PageNumber{1});
    const PageName named(7, 0), orphan(8, 0);
    add_table(kTableId, {{.key = {"list", 0, kSlot}, .type = ValueType::list, .value = root},
                         {.space = kPagesOf, .key = named.ref(kSlot, 0)},
                         {.space = kPagesOf, .key = orphan.ref(kSlot, 0)}});
    EXPECT_EQ(check().orphaned_pages, 1u);
}

}  // namespace
}  // namespace torc
