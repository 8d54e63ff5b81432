// Cells that are logged as deltas. They share most of their code with pages.
#include <gtest/gtest.h>

#include "engine/check/directory_repair.h"
#include "engine/key_cursor.h"
#include "tests/engine/paged_store.h"

namespace torc {
namespace {

class KeysWithDeltas : public PagedStore {
  public:
    static constexpr PageNumber kKeys = 3;
    KeysWithDeltas() : PagedStore(kKeys, 400, kSegmentBytes, 0) {}

    /// Delta k belongs to key k % kKeys.
    void write_chains() {
        for (int round = 0; round < 3; ++round) {
            edit_all();
            seal();
        }
    }
    unsigned corrupt_keys() {
        unsigned count = 0;
        const std::lock_guard lock(store->shard_lock(shard_of(kSlot)));
        EXPECT_TRUE(KeyCursor(*store).walk_slot(
            kSlot, [&](const WalkedKey& key) { count += key.is_sound() ? 0 : 1; }));
        return count;
    }
};

TEST(StoreKeyDeltas, AStartRebuildsAndShowsTheLastValue) {
    KeysWithDeltas keys;
    keys.write_chains();
    keys.frame([&] {
        for (const PageNumber key : {0, 1, 0}) keys.edit(key);
    });
    EXPECT_EQ(keys.deltas().size(), 11U);
    EXPECT_EQ(keys.restart().keys, KeysWithDeltas::kKeys);
    PagedStore::Pages visited;
    keys.store->visit_stored([&](const RecordView& record, LogAddress) {
        EXPECT_EQ(record.type, ValueType::cell);
        visited[load_le<PageNumber>(record.key.data() + sizeof(uint64_t))] = record.value;
    });
    EXPECT_EQ(visited, keys.model);
    EXPECT_EQ(keys.contents(), keys.model);
}

TEST(StoreKeyDeltas, AgreeWithAModelThroughCompactionAndCrashes) {
    KeysWithDeltas keys;
    for (int step = 0; step < 3000; ++step) {
        keys.frame([&] {
            do {
                const auto key = static_cast<PageNumber>(keys.rng.below(6));
                if (!keys.model.contains(key) || keys.rng.one_in(20))
                    keys.put(key, keys.random_bytes(400));
                else
                    keys.rng.one_in(20) ? keys.erase(key) : keys.edit(key);
            } while (keys.rng.one_in(2));
        });
        if (keys.rng.one_in(3)) keys.maintain();
        if (!keys.rng.one_in(200)) continue;
        ASSERT_EQ(keys.restart().damaged_records, 0U);
        ASSERT_EQ(keys.contents(), keys.model) << "step " << step;
    }
    EXPECT_LT(keys.deltas().size(), 2000U) << "compaction has dropped most";
}

TEST(StoreKeyDeltas, AKeyWithABrokenChainIsCorruptUntilItIsReplaced) {
    for (const bool hits_header : {false, true}) {
        for (const size_t k : {1, 4, 7}) {
            SCOPED_TRACE(testing::Message() << "delta " << k << ", " << hits_header);
            KeysWithDeltas keys;
            keys.write_chains();
            const PagedStore::Found delta = keys.deltas().at(k);
            keys.disk.flip_bit(delta.path, hits_header ? delta.offset : delta.value_offset, 0);
            keys.model.erase(1);
            for (int starts = 0; starts < 2; ++starts) {
                keys.restart();
                EXPECT_EQ(keys.contents(), keys.model);
                EXPECT_EQ(keys.corrupt_keys(), 1U);
                keys.store->checkpoint();
                keys.seal();
                keys.compact();
            }
            keys.frame([&] { keys.put(1, keys.random_bytes(400)); });
            keys.restart();
            EXPECT_EQ(keys.contents(), keys.model);
            EXPECT_EQ(keys.corrupt_keys(), 0U);
        }
    }
}

TEST(StoreKeyDeltas, ARepairRemovesAKeyWithABrokenChain) {
    for (const bool hits_header : {false, true}) {
        KeysWithDeltas keys;
        keys.write_chains();
        const PagedStore::Found delta = keys.deltas().at(4);
        keys.close();
        keys.disk.flip_bit(delta.path, hits_header ? delta.offset : delta.value_offset, 0);
        const DirectoryFiles files = read_directory(keys.disk, PagedStore::kPath).value();
        const CheckReport report = check_directory(keys.disk, files, {}).value();
        ASSERT_TRUE(repair_directory(keys.disk, PagedStore::kPath, files, report, 1));
        keys.model.erase(1);
        for (int starts = 0; starts < 2; ++starts) {
            keys.restart();
            EXPECT_EQ(keys.contents(), keys.model);
            EXPECT_EQ(keys.corrupt_keys(), 0U);
            keys.store->checkpoint();
            keys.seal();
            keys.compact();
        }
    }
}

TEST(StoreKeyDeltas, NoneIsWrittenUntilTheManifestAdmitsThem) {
    KeysWithDeltas keys;
    keys.seal();
    keys.close();
    Manifest manifest = load_manifest(keys.disk, PagedStore::kPath).value();
    manifest.version = kManifestWithDeltas;
    ASSERT_TRUE(store_manifest(keys.disk, PagedStore::kPath, manifest));
    keys.disk.set_capacity(keys.disk.used_bytes());
    ASSERT_TRUE(keys.open());
    keys.disk.set_capacity(UINT64_MAX);
    keys.edit_all();
    EXPECT_TRUE(keys.deltas().empty());
    keys.restart();
    keys.edit_all();
    EXPECT_EQ(keys.deltas().size(), KeysWithDeltas::kKeys);
}

}  // namespace
}  // namespace torc
