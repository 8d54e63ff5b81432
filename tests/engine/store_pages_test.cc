// Pages of large values: no keys, yet as durable as any, and gone when their key is.
#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "engine/check/directory_check.h"
#include "engine/format/manifest.h"
#include "engine/format/pages.h"
#include "engine/maintenance/compaction.h"
#include "engine/store.h"
#include "engine/store_live_index.h"
#include "sim/sim_disk.h"
#include "tests/engine/store_fixture.h"

namespace torc {
namespace {

constexpr PageNumber kPages = 150;  // more than are freed in one go

class StorePages : public StoreTest {
  protected:
    static std::string record_of(uint64_t collection, PageNumber bound) {
        std::string record(1, '\1');
        append_le(record, collection);
        append_le(record, bound);
        return record + "count and the like";
    }

    /// A list under this key with some pages.
    void put_large(std::string_view key, uint64_t collection, int64_t expire_at_ms = kNoExpiry, DbId db = 0) {
        with(
            key,
            [&](const KeyRef& at, Record* old) {
                store_->put(batch_, db, at, old, ValueType::list, record_of(collection, kPages),
                            expire_at_ms);
                for (PageNumber page = 0; page < kPages; ++page) {
                    const PageName name(collection, page);
                    store_->put(batch_, pages_of(db), name.ref(at.slot, store_->hash_seed()), nullptr,
                                kPageType, "page " + std::to_string(page), kNoExpiry);
                }
            },
            db);
        store_->log().flush();
    }
    uint64_t found_ = 0;

    uint64_t pages(DbId db = 0) const { return store_->db_size(pages_of(db)); }
    void free_all() {
        while (store_->free_pages_step(clock_.now_ms)) {
        }
        store_->log().flush();
    }
};

TEST_F(StorePages, AreNoKeys) {
    open(true);
    set("small", "value");
    put_large("large", 7);
    for (int round = 0; round < 2; ++round) {
        EXPECT_EQ(store_->db_size(0), 2U);
        EXPECT_EQ(store_->stats().keys, 2U);
        EXPECT_EQ(scan(), (std::set<std::string>{"small", "large"}));
        EXPECT_EQ(pages(), kPages);
        EXPECT_FALSE(store_->frees_pages());
        reopen();
    }
}

TEST_F(StorePages, GoWhenTheirKeyGoes) {
    const std::map<std::string, std::function<void()>> ways = {
        {"deleted", [&] { del("large"); }},
        {"replaced", [&] { set("large", "by a string"); }},
        {"replaced by pages of its own", [&] { put_large("large", 9); }},
        {"expired",
         [&] {
             clock_.now_ms += 1'000'000;
             expire_all();
         }},
    };
    for (const auto& [name, remove] : ways) {
        // In RAM, on disk only, and with a crash before anything was freed.
        for (const bool cold : {false, true}) {
            for (const bool crash : {false, true}) {
                SCOPED_TRACE(name + (cold ? ", cold" : "") + (crash ? ", after a crash" : ""));
                open(true);
                put_large("other", 8);
                put_large("large", 7, clock_.now_ms + 500'000);
                if (cold) reopen();
                remove();
                const uint64_t kept = kPages * (name == "replaced by pages of its own" ? 2 : 1);
                EXPECT_EQ(pages(), kept + kPages + 1);  // the record that condemns them
                if (crash) {
                    store_->log().flush();
                    store_.reset();
                    open(true);
                }
                free_all();
                EXPECT_EQ(pages(), kept);
                reopen();
                EXPECT_EQ(pages(), kept);
                EXPECT_FALSE(store_->frees_pages());
                store_.reset();
                std::filesystem::remove_all(directory_);
            }
        }
    }
}

TEST_F(StorePages, GoWhicheverReadFails) {
    for (uint64_t n = 1, reads = 1; n <= reads; ++n) {
        SimDisk disk(n);
        disk_ = &disk;
        open(true);
        put_large("large", 7);
        del("large");
        reopen();
        const uint64_t before = disk.read_operations();
        disk.fail_read_at(before + n, ErrorKind::io, false);
        free_all();
        EXPECT_FALSE(store_->frees_pages());
        clock_.now_ms += 10'000;
        free_all();
        EXPECT_EQ(pages(), 0U) << n;
        reads = std::min<uint64_t>(disk.read_operations() - before, kPages + 2);
        store_.reset();
    }
}

TEST_F(StorePages, GoThoughCompactionHasMovedWhatCondemnsThem) {
    open(true);
    put_large("large", 7);
    del("large");
    for (int i = 0; i < 300; ++i) {
        set("garbage", std::string(10'000, static_cast<char>(i)));
        store_->log().flush();
    }
    reopen();
    StoreLiveIndex index(*store_);
    Compaction compaction(store_->segments(), store_->log(), index, clock_);
    for (bool idle = false; !idle;) {
        const auto step = compaction.step({.segment_bytes = 1 << 20, .slack_segments = 0});
        ASSERT_TRUE(step) << step.error().message;
        idle = step->idle;
    }
    ASSERT_GT(compaction.stats().bytes_copied, 0U);
    free_all();
    EXPECT_EQ(pages(), 0U);
}

TEST_F(StorePages, WithoutAKeyAreCounted) {
    open(true);
    put_large("large", 7);
    put_large("gone", 8);
    put_large("replaced", 9);
    set("replaced", "by a string");
    del("gone");
    const auto orphans = [&] {
        ASSERT_TRUE(store_->log().close());
        store_.reset();
        const auto files = read_directory(posix_disk(), directory_);
        ASSERT_TRUE(files) << files.error().message;
        const auto report = check_directory(posix_disk(), *files, {});
        ASSERT_TRUE(report) << report.error().message;
        found_ = report->orphaned_pages;
        open(true);
    };
    orphans();
    EXPECT_EQ(found_, 0U);
    with("large", [&](const KeyRef& at, Record* record) {
        store_->erase(batch_, 0, at, record, Store::Removal::moved);  // to nowhere
    });
    orphans();
    EXPECT_EQ(found_, kPages);
}

TEST_F(StorePages, StayWhenAnotherKeyTakesThem) {
    one_slot_ = true;
    open(true);
    put_large("large", 7);
    with("new name", [&](const KeyRef& to, Record*) {
        store_->put(batch_, 0, to, nullptr, ValueType::list, record_of(7, kPages), kNoExpiry);
        const KeyRef from = ref("large");
        store_->erase(batch_, 0, from, store_->lookup(0, from).record, Store::Removal::moved);
    });
    free_all();
    EXPECT_EQ(pages(), kPages);
}

TEST_F(StorePages, GoWithTheirDatabase) {
    open(true);
    put_large("large", 7);
    put_large("elsewhere", 8, kNoExpiry, 3);
    del("large");
    with_all_locked([&] { store_->flush_db(batch_, 0, true); });
    free_all();
    for (int round = 0; round < 2; ++round) {
        EXPECT_EQ(pages(), 0U);
        EXPECT_EQ(pages(3), kPages);
        reopen();
    }
}

TEST_F(StorePages, MoveToTheLogWhenMemoryIsShortAndAreNeverEvicted) {
    open(true);
    put_large("large", 7);
    const auto step = [&](MaxmemoryPolicy policy) {
        store_->set_memory_policy(1, policy, 5, 10, 1);
        for (int i = 0; i < 300; ++i)
            store_->evict_step(batch_, clock_.now_ms, 100, [](DbId, std::string_view) {});
    };
    step(MaxmemoryPolicy::noeviction);
    EXPECT_EQ(pages(), kPages);
    EXPECT_GE(store_->stats().unloaded_keys, kPages);
    set("victim", "v");
    store_->log().flush();
    step(MaxmemoryPolicy::allkeys_random);
    EXPECT_EQ(store_->db_size(0), 1U);  // what isn't in RAM can't be evicted
    EXPECT_EQ(pages(), kPages);
}

TEST_F(StorePages, ThatNobodyUsesLeaveMemoryBeforeKeysInUse) {
    open(true);
    store_->set_memory_policy(1, MaxmemoryPolicy::noeviction, 5, 10, 1);
    put_large("large", 7);
    clock_.now_ms += 60'000;
    for (int i = 0; i < 5000; ++i) set(std::to_string(i), "v");
    store_->log().flush();
    store_->evict_step(batch_, clock_.now_ms, 100, [](DbId, std::string_view) {});
    EXPECT_EQ(store_->stats().unloaded_keys, 100U);
    EXPECT_GT(store_->stats().resident_keys, 4950U);
}

TEST_F(StorePages, ThatSamplesMissAreNoReasonToRefuseWrites) {
    one_slot_ = true;
    open(true);
    const auto step = [&](uint64_t bound) {
        store_->set_memory_policy(bound, MaxmemoryPolicy::noeviction, 5, 10, 1);
        return store_->evict_step(batch_, clock_.now_ms, 1000, [](DbId, std::string_view) {});
    };
    for (uint64_t i = 1; i <= 200; ++i) put_large(std::to_string(i), i);
    while (store_->stats().record_bytes != 0) {
        (void)step(1);
        ASSERT_TRUE(store_->stats().record_bytes == 0 || step(store_->used_bytes() - 1));
    }
    EXPECT_FALSE(step(store_->used_bytes() - 1)) << "the index alone is too much";
}

/// The maintenance thread never runs here, as if it were busy.
class PagedCache : public StorePages {
  protected:
    static constexpr uint64_t kValues = 40;

    void fill(bool log_enabled, MaxmemoryPolicy policy) {
        open(log_enabled);
        store_->set_memory_policy(0, policy, 5, 10, 1);
        for (uint64_t i = 1; i <= kValues; ++i) add(i);
        limit_ = store_->used_bytes();
        store_->set_memory_policy(limit_, policy, 5, 10, 1);
    }
    void add(uint64_t number) {
        const std::string key = std::to_string(number);
        put_large(key, number, clock_.now_ms + 1'000'000'000);
        with(key, [&](const KeyRef& at, Record*) {
            for (PageNumber page = 0; page < kPages; ++page) {
                const PageName name(number, page);
                const KeyRef place = name.ref(at.slot, store_->hash_seed());
                store_->put(batch_, pages_of(0), place, store_->lookup(pages_of(0), place).record, kPageType,
                            std::string(1000, 'v'), kNoExpiry);
            }
        });
        store_->log().flush();
    }
    bool evict() {
        return store_->evict_step(batch_, clock_.now_ms, 1000, [](DbId, std::string_view) {});
    }
    void start_over() {
        store_.reset();
        std::filesystem::remove_all(directory_);
    }

    uint64_t limit_ = 0;
};

TEST_F(PagedCache, KeepsItsLimitUnderEveryPolicyAndEvictsNoMoreThanThat) {
    using enum MaxmemoryPolicy;
    for (const bool log_enabled : {false, true}) {
        for (const auto policy : {allkeys_lru, allkeys_lfu, allkeys_lrm, allkeys_random, volatile_lru,
                                  volatile_lfu, volatile_lrm, volatile_random, volatile_ttl}) {
            SCOPED_TRACE(static_cast<int>(policy));
            fill(log_enabled, policy);
            for (uint64_t i = 1; i <= 10; ++i) {
                add(kValues + i);
                ASSERT_TRUE(evict());
                ASSERT_LE(store_->used_bytes(), limit_);
                ASSERT_GE(store_->db_size(0), kValues - 1);
            }
            free_all();
            EXPECT_EQ(pages(), store_->db_size(0) * kPages);
            start_over();
        }
    }
}

TEST_F(PagedCache, KeepsTheKeysInUseThoughEachHasAShardOfItsOwn) {
    fill(false, MaxmemoryPolicy::allkeys_lru);
    for (uint64_t i = 1; i <= 200; ++i) {
        clock_.now_ms += 1000;
        for (uint64_t hot = 1; hot <= kValues / 4; ++hot) {
            ASSERT_TRUE(with(std::to_string(hot), [&](const KeyRef&, Record* record) {
                if (record != nullptr) store_->touch(record, clock_.now_ms);
                return record != nullptr;
            })) << i;
        }
        clock_.now_ms += 1000;
        add(kValues + i);
        ASSERT_TRUE(evict());
    }
}

TEST_F(PagedCache, FreesDeletedValuesBeforeItEvictsOrRefuses) {
    for (const auto policy : {MaxmemoryPolicy::allkeys_lru, MaxmemoryPolicy::noeviction}) {
        fill(false, policy);
        del("1");
        del("2");
        add(kValues + 1);
        EXPECT_TRUE(evict());
        EXPECT_LE(store_->used_bytes(), limit_);
        EXPECT_EQ(store_->stats().evicted_keys, 0U);
        start_over();
    }
}

TEST_F(PagedCache, WaitsForADeletedValueWhoseShardIsBusyButNotForMore) {
    fill(false, MaxmemoryPolicy::allkeys_random);
    del("1");
    del("2");
    add(kValues + 1);
    const auto evict_while_busy = [&] {
        const std::scoped_lock busy(store_->shard_lock(ref("1").shard()),
                                    store_->shard_lock(ref("2").shard()));
        return evict();
    };
    EXPECT_TRUE(evict_while_busy());
    EXPECT_EQ(store_->stats().evicted_keys, 0U);
    for (uint64_t i = 2; i <= 5; ++i) add(kValues + i);
    EXPECT_TRUE(evict_while_busy());
    EXPECT_GE(store_->stats().evicted_keys, 2U);
}

TEST_F(PagedCache, LeavesPagesOnDiskToTheMaintenanceThreadAlsoAcrossARestart) {
    fill(true, MaxmemoryPolicy::allkeys_lru);
    with("1", [&](const KeyRef& at, Record*) {
        const PageName name(1, 70);
        Record* const page = store_->lookup(pages_of(0), name.ref(at.slot, store_->hash_seed())).record;
        EXPECT_TRUE(store_->unload(pages_of(0), at.slot, page));
    });
    del("1");
    add(kValues + 1);
    add(kValues + 2);
    EXPECT_TRUE(evict());
    EXPECT_LE(store_->used_bytes(), limit_);
    EXPECT_EQ(store_->stats().cold_reads, 0U);
    reopen();
    free_all();
    EXPECT_EQ(pages(), store_->db_size(0) * kPages);
}

TEST_F(PagedCache, UnloadsPagesWhoseKeysAreOnlyOnDisk) {
    fill(true, MaxmemoryPolicy::allkeys_lru);
    for (uint64_t i = 1; i <= kValues; ++i)
        with(std::to_string(i),
             [&](const KeyRef& at, Record* key) { EXPECT_TRUE(store_->unload(0, at.slot, key)); });
    store_->set_memory_policy(limit_ - 200'000, MaxmemoryPolicy::allkeys_lru, 5, 10, 1);
    EXPECT_TRUE(evict());
    EXPECT_LE(store_->used_bytes(), limit_ - 200'000);
    EXPECT_EQ(pages(), kValues * kPages);
}

TEST_F(StorePages, AreMarkedInTheManifestBeforeTheyCome) {
    const auto version = [&] { return load_manifest(posix_disk(), directory_)->version; };
    Store::Options options;
    options.directory = directory_;
    options.all_types = false;
    for (const uint32_t expected : {1U, kNewestManifest, kNewestManifest}) {
        auto store = Store::open(posix_disk(), clock_, options);
        ASSERT_TRUE(store && (*store)->load());
        EXPECT_EQ(version(), expected);
        options.all_types = expected == 1;  // once marked it stays so
    }
}

}  // namespace
}  // namespace torc
