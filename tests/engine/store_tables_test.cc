// Keys in tables, as the store's callers see them.
#include "engine/format/pages.h"
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

TEST(StoreTables, KeysInTablesNeedNoIndexEntry) {
    TieredStore t(20);
    t.fill(500);
    t.merge();
    EXPECT_EQ(t.store->stats().resident_keys, 0U);
    EXPECT_EQ(t.store->table(0, 0)->size(), 0U);
    EXPECT_EQ(t.store->table_stats().keys, 500U);
    EXPECT_EQ(t.store->segments().live_bytes(), 0U);
    t.check(600);
    t.fetch("key:1");
    EXPECT_EQ(t.store->stats().resident_keys, 1U);
    t.check();
    t.unload("key:1");
    EXPECT_EQ(t.store->table(0, t.ref("key:1").slot)->size(), 0U);
    t.compact();
    EXPECT_LT(t.store->segments().total_bytes(), 1000U);
    t.restart();
    t.check(600);
}

TEST(StoreTables, AMissingKeySeldomCostsARead) {
    TieredStore t;
    t.fill(1000);
    t.merge();
    for (int i = 1000; i < 3000; ++i) ASSERT_EQ(t.get(t.name(i)), t.kAbsent);
    EXPECT_GT(t.store->table_stats().false_positives, 0U);
    EXPECT_LT(t.store->table_stats().block_reads, 50U);
}

TEST(StoreTables, AnEmptyKeyIsNotTakenForAnAbsentOne) {
    TieredStore t;
    t.fill(3);
    t.merge();
    t.disk.crash();
    t.open();  // the filter isn't loaded, so every key may be in the table
    EXPECT_EQ(t.get(""), t.kAbsent);
    t.set("", "");
    t.merge();
    t.check();
}

TEST(StoreTables, AKeyDeletedAtAnyStepOfAMergeStaysDeleted) {
    for (const bool is_first : {true, false}) {
        TieredStore t;
        t.fill(40);
        if (!is_first) t.merge();
        t.fill(20, "newer");
        t.unload("key:0");
        t.begin_merge();
        int step = 0;
        do {
            t.erase(t.name(step));
            t.erase(t.name(39 - step));
            t.set(t.name(10 + step), "during");
            t.check(40);
            ASSERT_LT(++step, 10);
        } while (t.merge_step() && t.store->table_stats().merges == (is_first ? 0 : 1));
        EXPECT_GE(step, 4);
        t.check(40);
        t.compact();
        t.restart();
        t.check(40);
    }
}

TEST(StoreTables, AnOldVersionInASurvivingSegmentDoesNotHideTheTables) {
    TieredStore t(32);
    t.set("key:1", "old");
    t.seal();
    const std::string oldest = t.files(".seg").front();
    const std::string bytes = read_file(t.disk, oldest).value();
    t.set("key:1", "new");
    t.seal();
    t.merge();
    t.restart();
    ASSERT_EQ(read_file(t.disk, oldest).value(), bytes);
    EXPECT_EQ(t.store->segments().live_bytes(), 0U);
    t.check();
}

TEST(StoreTables, ATombstoneSurvivesCompactionUntilTheNextMerge) {
    TieredStore t;
    t.fill(100);
    t.merge();
    t.compact();
    for (int i = 0; i < 50; ++i) t.erase(t.name(i));
    t.compact();
    t.disk.crash();
    t.open();
    t.compact();  // before the start has settled
    t.restart();
    t.check(100);
    t.merge();
    t.compact();
    EXPECT_LT(t.store->segments().total_bytes(), 500U);
    t.restart();
    t.check(100);
}

TEST(StoreTables, AnOvertakenFetchInstallsNothing) {
    for (const int overtaken_by : {0, 1, 2, 3}) {
        TieredStore t;
        t.fill(10);
        t.merge();
        const KeyRef key = t.ref("key:3");
        const Lookup found = t.store->lookup(0, key);
        const StoredRecord stored = t.store->read(0, key, found.address).value();
        if (overtaken_by < 2) t.set("key:3", "newer");
        if (overtaken_by == 0) t.unload("key:3");
        if (overtaken_by == 1) t.merge();
        if (overtaken_by == 2) t.erase("key:3");
        if (overtaken_by == 3) t.flush_db(0);
        EXPECT_FALSE(t.store->install(0, key, found.address, stored));
        EXPECT_FALSE(t.store->erase_cold(t.batch, 0, key, found.address, stored, Store::Removal::deleted));
        t.check(10);
    }
}

TEST(StoreTables, AFlushHidesTheTablesAtAnyStepOfAMergeAndAfterARestart) {
    for (int steps = 0; steps < 7; ++steps) {
        TieredStore t;
        t.fill(20);
        t.fill(20, "other", kNoExpiry, 1);
        t.merge();
        t.fill(5, "newer");
        t.unload("key:0");
        t.begin_merge();
        for (int i = 0; i < steps; ++i) t.merge_step();
        t.flush_db(0);
        t.set("key:7", "after");
        t.check(20);
        while (t.store->table_stats().merges < 2) ASSERT_TRUE(t.merge_step());
        t.check(20);
        t.compact();
        t.restart();
        t.check(20);
        t.finish_merges();
        EXPECT_LE(t.store->table_stats().keys, 21U);
        t.check(20);
    }
}

TEST(StoreTables, SwappedDatabasesKeepTheirTables) {
    TieredStore t;
    t.fill(10);
    t.store->begin(t.batch, t.clock.now_ms);
    t.store->swap_dbs(t.batch, 0, 1);
    t.store->commit(t.batch);
    t.merge();
    t.compact();
    t.restart();
    EXPECT_EQ(t.store->physical_db(1), 0);
    t.check();
}

TEST(StoreTables, ADamagedBlockFailsItsRangeThroughLaterMerges) {
    TieredStore t;
    t.fill(600, std::string(40, 'v'));
    t.merge();
    t.disk.flip_bit(t.files(".table").front(), 100, 0);
    const auto damaged = [&] {
        std::set<std::string> names;
        for (const auto& [key, value] : t.model) {
            const std::string found = t.get(key.second);
            if (found == t.kDamaged) names.insert(key.second);
            EXPECT_TRUE(found == t.kDamaged || found == value.bytes);
        }
        return names;
    };
    std::set<std::string> lost = damaged();
    ASSERT_GT(lost.size(), 10U);
    ASSERT_LT(lost.size(), 200U);
    EXPECT_TRUE(t.store->is_table_damaged(0));
    t.set(lost.extract(lost.begin()).value(), "written again");
    for (int round = 0; round < 2; ++round) {
        t.set("another", std::to_string(round));
        t.merge();
        t.restart();
        EXPECT_EQ(damaged(), lost);
    }
    std::multiset<std::string> scanned;
    for (uint64_t cursor = t.scan(0, 0, scanned); cursor != 0;) cursor = t.scan(0, cursor, scanned);
    EXPECT_GE(scanned.count(t.kDamaged), 1U);

    t.store->forget_table_damage(0);
    for (const std::string& name : lost) t.model.erase({0, name});
    t.finish_merges();
    t.restart();
    EXPECT_FALSE(t.store->is_table_damaged(0));
    t.check(600);
}

TEST(StoreTables, ForgettingDamageKeepsTheCopiesInRam) {
    TieredStore t;
    t.fill(10);
    t.merge(false);
    t.disk.flip_bit(t.files(".table").front(), 60, 0);
    t.store->forget_table_damage(0);
    t.merge();
    t.restart();
    t.check();
}

TEST(StoreTables, AMissingTableFailsItsShardUntilItIsBackOrFlushed) {
    TieredStore t;
    t.fill(10);
    t.merge();
    const std::string path = t.files(".table").front();
    ASSERT_TRUE(t.disk.rename(path, "data/elsewhere"));
    t.disk.crash();
    EXPECT_EQ(t.open().unreadable_ranges, 1U);
    EXPECT_EQ(t.get("key:1"), t.kDamaged);
    t.set("key:2", "new");
    t.erase("key:3");
    t.unload("key:2");
    t.finish_merges();
    EXPECT_EQ(t.store->table_stats().merges, 0U);
    t.compact();
    ASSERT_TRUE(t.disk.rename("data/elsewhere", path));
    t.restart();
    t.check(10);

    ASSERT_TRUE(t.disk.remove(path));
    t.restart();
    for (const DbId db : {0, 1}) t.flush_db(db);
    t.check(10);
    t.finish_merges();
    EXPECT_FALSE(t.store->is_table_damaged(0));
}

TEST(StoreTables, SwitchingTheLogOnFailsIfAColdKeyCannotBeRead) {
    TieredStore t;
    t.fill(2);
    t.unload("key:0");
    ASSERT_TRUE(t.store->set_log_enabled(false));
    t.set("key:1", "unlogged");
    t.disk.fail_read_at(t.disk.read_operations() + 1, ErrorKind::io, false);
    EXPECT_FALSE(t.store->set_log_enabled(true));
    ASSERT_TRUE(t.store->set_log_enabled(true));
    t.restart();
    t.check();
}

TEST(StoreTables, ColdKeysStayReadableWhileTheLogIsSwitchedOn) {
    TieredStore t;
    t.fill(3);
    for (const char* const name : {"key:0", "key:1"}) t.unload(name);
    ASSERT_TRUE(t.store->set_log_enabled(false));
    t.set("key:2", "unlogged");
    t.disk.fail_read_at(t.disk.read_operations() + 2, ErrorKind::io, false);  // stops after one copy
    EXPECT_FALSE(t.store->set_log_enabled(true));
    t.check();
}

TEST(StoreTables, SwitchingTheLogOnNamesADamagedKeyThatItLeavesOut) {
    TieredStore t;
    t.fill(2);
    t.set("key:0", "DAMAGE");
    t.unload("key:0");
    const std::string path = t.files(".seg").back();
    t.disk.flip_bit(path, read_file(t.disk, path).value().find("DAMAGE"), 0);
    ASSERT_TRUE(t.store->set_log_enabled(false));
    t.set("key:1", "unlogged");
    ::testing::internal::CaptureStdout();
    EXPECT_TRUE(t.store->set_log_enabled(true));
    EXPECT_TRUE(::testing::internal::GetCapturedStdout().contains("\"key:0\""));
}

TEST(StoreTables, ADamagedLogRecordStaysDamagedUnlessRamHasIt) {
    TieredStore t;
    t.fill(2);
    t.merge();
    t.set("key:0", "DAMAGE-0");
    t.set("key:1", "DAMAGE-1");
    t.unload("key:0");
    for (const std::string& path : t.files(".seg")) {
        const std::string bytes = read_file(t.disk, path).value();
        for (const char* const value : {"DAMAGE-0", "DAMAGE-1"})
            if (const size_t at = bytes.find(value); at != std::string::npos) t.disk.flip_bit(path, at, 0);
    }
    t.merge();
    t.restart();
    EXPECT_EQ(t.get("key:0"), t.kDamaged);
    EXPECT_EQ(t.get("key:1"), "DAMAGE-1");
    t.erase("key:0");
    t.check(2);
}

TEST(StoreTables, AScanMissesNoKeyThatChangesTiers) {
    TieredStore t(2);
    t.fill(300);
    t.merge();
    Rng rng(5);
    std::multiset<std::string> scanned;
    int steps = 0;
    for (uint64_t cursor = t.scan(0, 0, scanned); cursor != 0; cursor = t.scan(0, cursor, scanned)) {
        for (int i = 0; i < 8; ++i) {
            const std::string name = t.name(static_cast<int>(rng.below(300)));
            rng.one_in(3) ? t.fetch(name) : t.set(name, "changed");
            if (rng.one_in(2)) t.unload(name);
        }
        if (++steps % 16 == 0) t.merge(rng.one_in(2));
    }
    EXPECT_GT(steps, 32);
    EXPECT_EQ(std::set(scanned.begin(), scanned.end()).size(), 300U);
}

TEST(StoreTables, AScanCanBeReadAheadWithoutTheLock) {
    TieredStore t(3);
    t.fill(600);
    t.merge();
    ASSERT_TRUE(t.store->scan_would_block(0, 0));
    std::multiset<std::string> scanned;
    uint64_t cursor = 0;
    do {
        if (t.store->scan_would_block(0, cursor)) t.store->read_ahead_of_scan(0, cursor);
        const uint64_t reads = t.disk.read_operations();
        cursor = t.scan(0, cursor, scanned);
        ASSERT_EQ(t.disk.read_operations(), reads);
    } while (cursor != 0);
    EXPECT_EQ(scanned.size(), 600U);
}

TEST(StoreTables, SlicesOutliveAMerge) {
    TieredStore t;
    t.fill(20);
    t.merge();
    t.erase("key:0");
    const TableSlice slice = t.store->table_slice(0, 0);
    t.erase("key:1");
    t.merge();
    std::vector<LogAddress> addresses;
    std::set<std::string> names;
    ASSERT_TRUE(slice.read(0, kSlots, [&](const RecordView& record, LogAddress address) {
        addresses.push_back(address);
        names.emplace(record.key);
    }));
    ASSERT_EQ(addresses.size(), 19U);
    EXPECT_FALSE(t.store->read(addresses.front()));
    EXPECT_EQ(names.size(), 19U);
    EXPECT_TRUE(names.contains("key:1"));
}

TEST(StoreTables, RandomEntriesComeFromBothTiersAndAreNeverDeleted) {
    TieredStore t(16);
    t.fill(200);
    t.merge();
    for (int i = 3; i < 200; ++i) t.erase(t.name(i));
    t.set("logged", "value");
    std::set<std::string> drawn;
    for (uint64_t random = 0; random < 200; ++random) {
        const Lookup found = t.store->random_entry(0, 0, random);
        drawn.insert(t.name_of(found.record, found.address));
    }
    EXPECT_EQ(drawn, (std::set<std::string>{"key:0", "key:1", "key:2", "logged"}));
}

TEST(StoreTables, AStartReadsNoBlockAndSettlesItsCountsLater) {
    TieredStore t;
    t.fill(100, "value", t.clock.now_ms + 1'000'000);
    t.merge();
    t.fill(30, "newer");
    t.erase("key:99");
    t.set("new", "key");
    t.store->log().flush();
    t.disk.crash();
    t.open();
    EXPECT_FALSE(t.store->has_exact_counts());
    EXPECT_FALSE(t.store->table_reader(0)->is_index_loaded());
    t.erase("key:0");
    t.erase("key:50");
    std::set<std::string> replaced;
    ASSERT_TRUE(t.store->settle_shard(0, [&](const RecordView& record) { replaced.emplace(record.key); }));
    EXPECT_EQ(replaced.size(), 31U);
    EXPECT_TRUE(t.store->has_exact_counts());
    t.check(100);
}

TEST(StoreTables, KeysInTablesExpireWithoutAReferenceInMemory) {
    TieredStore t(20);
    const uint64_t empty_bytes = t.store->used_bytes();
    const int64_t at_ms = t.clock.now_ms + 10'000;
    t.fill(600, "value", at_ms);
    t.merge();
    t.store->set_memory_policy(0, MaxmemoryPolicy::noeviction, 5, 10,
                               1);  // has all shards report their bytes
    EXPECT_EQ(t.store->used_bytes() - empty_bytes, t.store->table_stats().memory_bytes);
    t.fetch("key:0");
    t.set("key:1", "same time", at_ms);
    t.set("key:2", "later", at_ms + 60'000);
    t.set("key:3", "never");
    EXPECT_EQ(t.expire(9000), 0U);
    EXPECT_FALSE(t.store->cold_expiries_wait(t.clock.now_ms));
    EXPECT_TRUE(t.store->cold_expiries_wait(at_ms + 1000));
    EXPECT_EQ(t.expire(2000), 598U);
    t.check(600);
    t.merge();
    t.restart();
    EXPECT_EQ(t.expire(60'000), 1U);
    t.check(600);
}

TEST(StoreTables, WritersWaitForAnUnsettledStartOnlyWhenMemoryIsExhausted) {
    TieredStore t(48);
    t.fill(100);
    t.merge();
    t.fill(100, "newer");
    t.store->log().flush();
    t.disk.crash();
    t.open();
    ASSERT_TRUE(t.merge_step());
    EXPECT_FALSE(t.store->merges_lag());
    t.store->set_memory_policy(100, MaxmemoryPolicy::noeviction, 5, 10, 1);
    ASSERT_TRUE(t.merge_step());
    EXPECT_TRUE(t.store->merges_lag());
    t.settle();
    EXPECT_FALSE(t.store->merges_lag());
    t.check();
}

TEST(StoreTables, AStartGivesUpCountingInATableThatCannotBeRead) {
    TieredStore t;
    t.fill(10);
    t.merge();
    t.erase("key:1");
    t.store->log().flush();
    t.disk.crash();
    t.open();
    t.disk.fail_read_at(t.disk.read_operations() + 1, ErrorKind::io, true);
    for (int i = 0; i < 10; ++i) t.merge_step();
    EXPECT_TRUE(t.store->has_exact_counts());
    t.disk.clear_faults();
    EXPECT_EQ(t.get("key:1"), t.kAbsent);
    EXPECT_EQ(t.get("key:2"), "value2");
}

TEST(StoreTables, PagesInTablesAreFreedAlsoAfterARestart) {
    for (const bool restarts : {false, true}) {
        TieredStore t;
        for (PageNumber page = 0; page < 150; page += 2)
            t.set(std::string(PageName(9, page).bytes()), "page", kNoExpiry, pages_of(0));
        t.store->begin(t.batch, t.clock.now_ms);
        t.store->mark_unnamed_pages(t.batch, 0, 0, {9, 150});
        t.store->commit(t.batch);
        t.merge();
        EXPECT_EQ(t.store->table(pages_of(0), 0)->size(), 1U);  // the mark stays in the log
        t.clock.now_ms += 60'000;
        EXPECT_FALSE(t.merge_step());
        t.compact();
        restarts ? t.restart() : t.store->free_unnamed_pages(0, 0, {9, 150});
        ASSERT_TRUE(t.store->free_pages_step(t.clock.now_ms));
        t.merge();
        while (t.store->free_pages_step(t.clock.now_ms)) {
        }
        t.model.clear();
        t.check();
        t.compact();
        t.restart();
        t.check();
        EXPECT_FALSE(t.store->frees_pages());
    }
}

TEST(StoreTables, APageKeepsItsDeltasThroughAMerge) {
    const std::string page(PageName(9, 0).bytes());
    for (int steps = 0; steps < 8; ++steps) {
        TieredStore t;
        const auto edit = [&](char last) {
            t.set(page, std::string(300, 'p') + last, kNoExpiry, pages_of(0));
        };
        edit('a');
        if (steps % 2 == 0) edit('b');
        t.set("key", "cold");
        t.unload("key");
        t.begin_merge();
        for (int i = 0; i < steps; ++i) t.merge_step();
        edit('c');
        t.finish_merges();
        edit('d');
        t.store->checkpoint();
        t.merge();
        t.check();
        edit('e');
        edit('f');
        EXPECT_EQ(t.store->checkpoint_stats().dirty_pages, 1U);
        t.restart();
        t.check();
    }
}

TEST(StoreTables, EvictionUnloadsTableBackedRecords) {
    TieredStore t(32);
    t.fill(200, std::string(1000, 'v'));
    t.merge(false);
    const uint64_t limit = t.store->used_bytes() / 2;
    t.store->set_memory_policy(limit, MaxmemoryPolicy::noeviction, 5, 10, 1);
    for (int i = 0; i < 100 && t.store->used_bytes() > limit; ++i)
        ASSERT_TRUE(t.store->evict_step(t.batch, t.clock.now_ms, 100, {}));
    EXPECT_LE(t.store->used_bytes(), limit);
    t.check();
}

TEST(StoreTables, AVolatilePolicyFindsRecordsThatWereMergedBeforeItWasSet) {
    TieredStore t(16);
    t.fill(100, std::string(1000, 'v'), t.clock.now_ms + 60'000);
    t.merge(false);
    t.store->set_memory_policy(t.store->used_bytes() - 20'000, MaxmemoryPolicy::volatile_lru, 5, 10, 1);
    EXPECT_TRUE(t.store->evict_step(t.batch, t.clock.now_ms, 100, [&](DbId db, std::string_view key) {
        t.model.erase({db, std::string(key)});
    }));
    EXPECT_LT(t.model.size(), 90U);
    t.restart();
    t.check(100);
}

TEST(StoreTables, SwitchingTheLogOffAndOnKeepsTheTablesKeys) {
    TieredStore t(20);
    t.fill(100);
    t.fill(10, "other", kNoExpiry, 1);
    t.merge();
    t.set("key:1", "cold in the log");
    t.unload("key:1");
    t.begin_merge();
    ASSERT_TRUE(t.store->set_log_enabled(false));
    t.set("key:2", "while off");
    t.erase("key:3");
    t.fetch("key:4");
    t.flush_db(1);
    t.check(100);
    ASSERT_TRUE(t.store->set_log_enabled(true));
    EXPECT_LT(t.store->segments().live_bytes(), 500U);
    t.check(100);
    t.compact();
    t.restart();
    t.check(100);
}

TEST(StoreTables, OneHugeTableIsMergedInSteps) {
    TieredStore t;
    t.options.log.segment_bytes = 1 << 20;
    t.restart();
    t.fill(13'000);
    t.unload("key:0");
    t.begin_merge();
    int steps = 0;
    while (t.store->table_stats().keys == 0) {
        ASSERT_TRUE(t.merge_step());
        ++steps;
    }
    EXPECT_GT(steps, 8);
    ASSERT_TRUE(t.merge_step());
    ASSERT_GT(t.store->segments().live_bytes(), 0U);  // some of the merged entries are still to be dropped
    for (int i = 0; i < 200; ++i) i % 2 == 0 ? t.erase(t.name(i)) : t.unload(t.name(i));
    t.check(200);
    t.finish_merges();
    EXPECT_EQ(t.store->segments().live_bytes(), 0U);
}

TEST(StoreTables, LargeValuesAreReadAgainRatherThanHeld) {
    TieredStore t;
    t.fill(12, std::string(300'000, 'v'));
    t.merge();
    t.check();
}

TEST(StoreTables, AMergeChecksForSpaceFirstAndResumesWhenThereIsSome) {
    TieredStore t;
    Rng rng(1);
    for (int i = 0; i < 1000; ++i) t.set(t.name(i), std::to_string(rng.next()));
    t.merge();
    t.set("key:0", "newer");
    t.unload("key:0");
    t.disk.set_capacity(t.disk.used_bytes() + t.store->table_stats().file_bytes / 2);
    t.disk.clear_operation_log();
    t.clock.now_ms += 100;
    const auto merged = t.store->merge_step(false);
    ASSERT_FALSE(merged);
    EXPECT_EQ(merged.error().kind, ErrorKind::no_space);
    EXPECT_TRUE(t.disk.operation_log().empty());
    t.check();
    t.disk.set_capacity(UINT64_MAX);
    t.clock.now_ms += 20'000;
    t.finish_merges();
    EXPECT_EQ(t.store->table_stats().merges, 2U);
    EXPECT_EQ(t.files(".table").size(), 1U);
}

TEST(StoreTables, ManyTablesShareAFewOpenFiles) {
    TieredStore t(40 * kSlotsPerShard);
    t.cache.set_limit(3);
    t.restart();
    t.fill(300);
    t.merge();
    EXPECT_EQ(t.store->table_stats().tables, 40U);
    t.restart();
    for (const auto& [key, value] : t.model) ASSERT_EQ(t.get(key.second), value.bytes);
}

TEST(StoreTables, NoTableAppearsWhileAllDataFitInMemory) {
    TieredStore t;
    t.options.merging = Store::Options::Merging::automatic;
    t.fill(100);
    t.restart();  // all keys are cold now
    t.store->set_memory_policy(100 << 20, MaxmemoryPolicy::noeviction, 5, 10, 1);
    for (int i = 0; i < 3; ++i) {
        t.clock.now_ms += 60'000;
        EXPECT_FALSE(t.merge_step());
    }
    EXPECT_FALSE(t.store->has_tables());
}

}  // namespace
}  // namespace torc
