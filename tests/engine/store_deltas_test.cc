// Changes of pages as deltas: what is logged, and what unloading, backups and the format's version make of
// it.
#include <gtest/gtest.h>

#include <string>

#include "engine/all_shards_locked.h"
#include "engine/format/manifest.h"
#include "engine/maintenance/backup.h"
#include "tests/engine/make_backup.h"
#include "tests/engine/paged_store.h"

namespace torc {
namespace {

template <class Body>
uint64_t bytes_logged_by(PagedStore& paged, Body&& body) {
    const uint64_t before = paged.store->log().appended_bytes();
    paged.frame(body);
    return paged.store->log().appended_bytes() - before;
}

TEST(StoreDeltas, ASmallChangeToAVeryLargePageLogsASmallDelta) {
    PagedStore paged(1, 200'000, 1 << 20);
    EXPECT_LE(bytes_logged_by(paged, [&] { paged.splice(0, 150'000, 1, "10"); }), 64U);
    std::string copy = paged.model[0];
    copy[2] ^= 1;
    copy.insert(100'000, "inserted");
    EXPECT_LE(bytes_logged_by(paged, [&] { paged.put(0, copy); }), 96U);
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreDeltas, ALargeChangeLogsTheWholePage) {
    PagedStore paged(1);
    paged.edit_all();
    EXPECT_EQ(paged.dirty_pages(), 1U);
    paged.frame([&] { paged.splice(0, 0, 300, paged.random_bytes(300)); });
    EXPECT_EQ(paged.dirty_pages(), 0U);
    EXPECT_EQ(paged.deltas().size(), 1U);
}

TEST(StoreDeltas, EditsThatCancelOutLogNothing) {
    PagedStore paged(1);
    const auto push_and_pop = [&] {
        paged.splice(0, 400, 0, "pushed");
        paged.splice(0, 400, 6, "");
    };
    EXPECT_EQ(bytes_logged_by(paged, push_and_pop), 0U);
    paged.edit_all();
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreDeltas, PagesBeyondTheLimitAreLoggedWhole) {
    PagedStore paged(10);
    paged.store->limit_dirty_bytes(1000);
    paged.edit_all();
    EXPECT_EQ(paged.dirty_pages(), 2U);
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreDeltas, AnyMixOfChangesSurvivesRestarts) {
    PagedStore paged(12);
    for (int round = 0; round < 2400; ++round) {
        paged.frame([&] {
            for (uint64_t changes = 1 + paged.rng.below(6); changes != 0; --changes) {
                const auto page = static_cast<PageNumber>(paged.rng.below(12));
                if (!paged.model.contains(page) || paged.rng.one_in(30))
                    paged.put(page, paged.random_bytes(300 + paged.rng.below(300)));
                else if (paged.rng.one_in(30))
                    paged.erase(page);
                else if (paged.rng.one_in(5))
                    paged.put(page, std::string(paged.model[page]).insert(100, "a copy"));
                else
                    paged.edit(page);
            }
        });
        paged.maintain();
        if (round % 400 != 399) continue;
        const uint64_t live_bytes = paged.store->segments().live_bytes();
        EXPECT_NE(paged.store->checkpoint_stats().checkpoints, 0U);
        EXPECT_EQ(paged.restart().damaged_records, 0U);
        ASSERT_EQ(paged.contents(), paged.model);
        EXPECT_EQ(paged.store->segments().live_bytes(), live_bytes);
    }
}

TEST(StoreDeltas, DeltasOfFreedReusedOrFlushedPagesAreSkipped) {
    for (const bool flush : {false, true}) {
        for (const bool seal : {false, true}) {
            PagedStore paged(3);
            paged.edit_all();
            if (seal) paged.seal();
            if (flush) {
                const AllShardsLocked locked(*paged.store);
                paged.store->begin(paged.batch, paged.clock.now_ms);
                paged.edit(0);
                paged.store->flush_db(paged.batch, 0, seal);
                paged.store->commit(paged.batch);
                paged.model.clear();
            } else {
                paged.frame([&] {
                    paged.edit(0);
                    paged.erase(0);
                    paged.erase(1);
                });
            }
            paged.frame([&] { paged.put(1, paged.random_bytes(350)); });
            paged.frame([&] { paged.edit(1); });
            while (paged.store->free_pages_step(paged.clock.now_ms)) {
            }
            EXPECT_EQ(paged.dirty_pages(), paged.model.size());
            const uint64_t live_bytes = paged.store->segments().live_bytes();
            EXPECT_EQ(paged.restart().damaged_records, 0U);
            EXPECT_EQ(paged.contents(), paged.model);
            EXPECT_EQ(paged.dirty_pages(), paged.model.size());
            EXPECT_EQ(paged.store->segments().live_bytes(), live_bytes);
        }
    }
}

TEST(StoreDeltas, ADirtyPageIsLoggedWholeBeforeItIsUnloaded) {
    PagedStore paged(20);
    paged.edit_all();
    paged.store->set_memory_policy(1, MaxmemoryPolicy::noeviction, 5, 10, 1);
    const auto resident = [&] { return paged.store->stats().record_bytes; };
    for (int round = 0; round < 1000 && resident() != 0; ++round) {
        paged.store->evict_step(paged.batch, paged.clock.now_ms, 4, {});
        paged.store->log().flush();
    }
    EXPECT_EQ(resident(), 0U);
    EXPECT_EQ(paged.dirty_pages(), 0U);
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreDeltas, WarmingLeavesRebuiltPagesAlone) {
    PagedStore paged(4);
    paged.frame([&] { paged.edit(2); });
    paged.restart();
    while (paged.store->warm_step(100)) {
    }
    EXPECT_EQ(paged.store->db_size(PagedStore::kSpace), 4U);
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreDeltas, ABackupHoldsTheDeltas) {
    PagedStore paged(4);
    paged.edit_all();
    const PagedStore::Pages saved = paged.model;
    ASSERT_TRUE(make_backup(paged.store->segments(), paged.store->log(), "data/backups/one"));
    paged.edit_all();
    paged.store->checkpoint();
    paged.seal();
    paged.compact();
    ASSERT_TRUE(paged.open("data/backups/one"));
    EXPECT_EQ(paged.contents(), saved);
}

TEST(StoreDeltas, NoDeltaIsWrittenUntilTheManifestAdmitsThem) {
    PagedStore paged(2);
    paged.seal();
    paged.close();
    Manifest manifest = load_manifest(paged.disk, PagedStore::kPath).value();
    manifest.version = kManifestWithPages;
    ASSERT_TRUE(store_manifest(paged.disk, PagedStore::kPath, manifest));

    paged.disk.set_capacity(paged.disk.used_bytes());
    ASSERT_TRUE(paged.open());
    paged.disk.set_capacity(UINT64_MAX);
    paged.edit_all();
    EXPECT_TRUE(paged.deltas().empty());
    EXPECT_EQ(load_manifest(paged.disk, PagedStore::kPath)->version, kManifestWithPages);
    paged.seal();
    EXPECT_EQ(load_manifest(paged.disk, PagedStore::kPath)->version, kNewestManifest);

    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
    paged.edit_all();
    EXPECT_EQ(paged.deltas().size(), 2U);
}

}  // namespace
}  // namespace torc
