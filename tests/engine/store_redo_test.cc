// Rebuilding pages from deltas that are damaged, missing or can't be read.
#include <gtest/gtest.h>

#include "engine/check/directory_repair.h"
#include "tests/engine/paged_store.h"

namespace torc {
namespace {

constexpr PageNumber kRedoPages = 3;
constexpr size_t kRedoRounds = 3;

/// Delta k belongs to page k % kRedoPages. `seals`: each round of deltas lies in a sealed segment of its own.
void write_delta_chains(PagedStore& paged, bool seals) {
    for (size_t round = 0; round < kRedoRounds; ++round) {
        if (seals) paged.seal();
        paged.edit_all();
    }
    if (seals) paged.seal();
}

TEST(StoreRedo, AfterADamagedOrMissingDeltaItsPageIsDamaged) {
    for (const bool seals : {false, true}) {
        for (const bool hits_header : {false, true}) {
            for (size_t k = 0; k < kRedoPages * kRedoRounds; ++k) {
                // Nothing tells of a page's last record if its header is gone and no hint file lists it.
                if (!seals && hits_header && k >= kRedoPages * (kRedoRounds - 1)) continue;
                SCOPED_TRACE(testing::Message() << "delta " << k << ", " << seals << hits_header);
                PagedStore paged(kRedoPages);
                write_delta_chains(paged, seals);
                const PagedStore::Found delta = paged.deltas().at(k);
                paged.disk.flip_bit(delta.path, hits_header ? delta.offset : delta.value_offset + 6, 0);
                EXPECT_NE(paged.restart().damaged_records, 0U);
                paged.model.erase(static_cast<PageNumber>(k % kRedoPages));
                EXPECT_EQ(paged.contents(), paged.model);

                // Compaction must not uncover the page's image.
                paged.store->checkpoint();
                paged.seal();
                paged.compact();
                paged.restart();
                EXPECT_EQ(paged.contents(), paged.model);
            }
        }
    }
}

TEST(StoreRedo, DeltasAreNotAppliedToAnOlderImage) {
    PagedStore paged(1);
    const uint64_t second_image = paged.store->log().appended_bytes();
    paged.frame([&] { paged.put(0, paged.random_bytes(400)); });
    paged.edit_all();
    paged.disk.flip_bit(paged.deltas().front().path, second_image, 0);
    paged.restart();
    EXPECT_TRUE(paged.contents().empty());
}

TEST(StoreRedo, PagesAreWholeAgainWhenAMissingSegmentIsBack) {
    for (size_t round = 0; round < kRedoRounds; ++round) {
        PagedStore paged(kRedoPages);
        write_delta_chains(paged, true);
        const std::string path = paged.deltas().at(round * kRedoPages).path;
        ASSERT_TRUE(paged.disk.rename(path, "data/aside"));
        EXPECT_EQ(paged.restart().damaged_records, kRedoPages);
        EXPECT_TRUE(paged.contents().empty());
        paged.store->checkpoint();
        paged.compact();
        ASSERT_TRUE(paged.disk.rename("data/aside", path));
        paged.restart();
        EXPECT_EQ(paged.contents(), paged.model);
    }
}

TEST(StoreRedo, ALostPageGoesWithItsCollection) {
    PagedStore paged(kRedoPages);
    write_delta_chains(paged, true);
    const PagedStore::Found delta = paged.deltas().front();
    paged.disk.flip_bit(delta.path, delta.value_offset, 0);
    EXPECT_EQ(paged.restart().damaged_records, 1U);
    paged.store->free_unnamed_pages(0, PagedStore::kSlot, {PagedStore::kCollection, kRedoPages});
    while (paged.store->free_pages_step(paged.clock.now_ms)) {
    }
    paged.seal();
    EXPECT_EQ(paged.restart().damaged_records, 0U);
    paged.compact();
    EXPECT_TRUE(paged.deltas().empty());
}

TEST(StoreRedo, AFailedReadLosesNoPage) {
    PagedStore paged(kRedoPages);
    write_delta_chains(paged, true);
    paged.edit_all();
    uint64_t reads = paged.disk.read_operations();
    paged.restart();
    reads = paged.disk.read_operations() - reads;
    for (uint64_t n = 1; n <= reads; ++n) {
        paged.disk.crash();
        paged.disk.fail_read_at(paged.disk.read_operations() + n, ErrorKind::io, false);
        const bool has_opened = paged.open().has_value();
        paged.disk.clear_faults();
        if (!has_opened) paged.restart();
        ASSERT_EQ(paged.contents(), paged.model) << "read " << n;
    }
}

TEST(StoreRedo, ARepairLeavesEveryPageWholeOrGone) {
    for (const bool seals : {false, true}) {
        for (const bool hits_header : {false, true}) {
            for (const size_t k : {1, 4, 7}) {
                if (!seals && hits_header && k == 7) continue;  // as above
                SCOPED_TRACE(testing::Message() << "delta " << k << ", " << seals << hits_header);
                PagedStore paged(kRedoPages);
                write_delta_chains(paged, seals);
                const PagedStore::Found delta = paged.deltas().at(k);
                paged.close();
                const auto check = [&] {
                    return check_directory(paged.disk, read_directory(paged.disk, PagedStore::kPath).value(),
                                           {})
                        .value();
                };
                EXPECT_TRUE(check().clean());
                paged.disk.flip_bit(delta.path, hits_header ? delta.offset : delta.value_offset, 0);
                const CheckReport report = check();
                EXPECT_EQ(report.damaged_segments.size(), 1U);
                EXPECT_TRUE(report.damaged_hints.empty());
                const DirectoryFiles files = read_directory(paged.disk, PagedStore::kPath).value();
                ASSERT_TRUE(repair_directory(paged.disk, PagedStore::kPath, files, report, 1));
                EXPECT_TRUE(check().clean());
                paged.restart();
                paged.model.erase(1);
                EXPECT_EQ(paged.contents(), paged.model);
            }
        }
    }
}

TEST(StoreRedo, DeltasOutliveALostManifest) {
    PagedStore paged(kRedoPages);
    write_delta_chains(paged, true);
    paged.close();
    ASSERT_TRUE(paged.disk.remove("data/MANIFEST"));
    const DirectoryFiles files = read_directory(paged.disk, PagedStore::kPath).value();
    ASSERT_TRUE(repair_directory(paged.disk, PagedStore::kPath, files,
                                 check_directory(paged.disk, files, {}).value(), 1));
    paged.restart();
    EXPECT_EQ(paged.contents(), paged.model);
}

TEST(StoreRedo, ATornFrameLeavesTheDeltasBeforeIt) {
    for (uint64_t missing = 16; missing <= 400; missing += 48) {
        PagedStore paged(2);
        paged.edit_all();
        const PagedStore::Pages before = paged.model;
        paged.frame([&] {
            paged.edit(0);
            paged.splice(1, 0, 300, "an image, which follows the delta in the frame");
            paged.splice(1, 0, 0, std::string(150, 'x'));
        });
        const PagedStore::Found delta = paged.deltas().back();
        const auto file = paged.disk.open(delta.path, true).value();
        ASSERT_TRUE(file->truncate(file->size().value() - missing));
        EXPECT_EQ(paged.restart().damaged_records, 0U);
        EXPECT_EQ(paged.contents(), before);
    }
}

}  // namespace
}  // namespace torc
