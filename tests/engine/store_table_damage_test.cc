// Counts of keys, and deleted keys, after a block of a table is lost.
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

class LostBlock : public ::testing::Test {
  protected:
    static constexpr int kKeys = 200;
    static constexpr int64_t kFarMs = int64_t{1} << 50;

    void SetUp() override {
        t.fill(kKeys, std::string(40, 'v'), kFarMs);
        t.merge();
        // Walks begin with the first block, which has more keys than these.
        t.store->walk_slot(0, 0, [this](Record* record, LogAddress address) {
            if (in_block.size() < 5) in_block.push_back(t.name_of(record, address));
        });
        t.restart();
    }
    void damage() { t.disk.flip_bit(t.files(".table").front(), 100, 0); }

    void expect_counts_of_readable_keys() {
        t.settle();
        const uint64_t counted = t.store->db_size(0), counted_with_ttl = t.store->db_expires(0);
        uint64_t readable = 0, with_ttl = 0;
        for (const auto& [key, value] : t.model) {
            if (t.get(key.second) != value.bytes) continue;
            ++readable;
            with_ttl += value.expire_at_ms != kNoExpiry ? 1 : 0;
        }
        EXPECT_LT(readable, t.model.size());
        EXPECT_EQ(counted, readable);
        EXPECT_EQ(counted_with_ttl, with_ttl);
    }
    /// Replaces and deletes keys of the block before it is lost, and after.
    void change_keys_around_the_damage() {
        t.set(in_block[0], "before", kFarMs);
        t.unload(in_block[0]);
        t.erase(in_block[1]);
        t.fetch(in_block[2]);
        damage();
        t.set(in_block[3], "after");
        t.erase(in_block[4]);
    }

    TieredStore t;
    std::vector<std::string> in_block;
};

TEST_F(LostBlock, ItsKeysStopCountingOnceItIsFound) {
    damage();
    ASSERT_EQ(t.get(in_block[0]), t.kDamaged);
    EXPECT_FALSE(t.store->has_exact_counts());
    EXPECT_TRUE(t.store->settle_shard(0));
    EXPECT_TRUE(t.store->has_exact_counts());
    const uint64_t counted = t.store->db_size(0);
    t.restart();
    EXPECT_EQ(t.store->db_size(0), counted);
    expect_counts_of_readable_keys();
}

TEST_F(LostBlock, ChangedKeysCountOnceAndACopyInRamIsSaved) {
    change_keys_around_the_damage();
    expect_counts_of_readable_keys();
    t.restart();
    EXPECT_NE(t.get(in_block[2]), t.kDamaged);
    expect_counts_of_readable_keys();
}

TEST_F(LostBlock, AStartFindsItThroughALoggedKey) {
    change_keys_around_the_damage();
    t.restart();
    expect_counts_of_readable_keys();
}

TEST_F(LostBlock, CountsAreRightWhenTheTableCannotBeRewritten) {
    ASSERT_TRUE(t.store->set_log_enabled(false));
    change_keys_around_the_damage();
    expect_counts_of_readable_keys();
    EXPECT_EQ(t.store->table_stats().merges, 0U);
}

TEST_F(LostBlock, DeletedKeysStayAbsentThroughLaterMerges) {
    std::vector<std::string> absent{in_block[1], in_block[4]};
    change_keys_around_the_damage();
    for (int i = kKeys; i < kKeys + 50; ++i)
        if (t.get(t.name(i)) == t.kAbsent) absent.push_back(t.name(i));
    for (const std::string& name : {in_block[3], in_block[0]}) {
        t.merge();
        t.erase(absent.emplace_back(name));
    }
    t.merge();
    t.compact();
    t.restart();
    for (const std::string& name : absent) EXPECT_EQ(t.get(name), t.kAbsent) << name;
    expect_counts_of_readable_keys();
}

/// The file of a table is deleted while the store runs and has it closed.
class DeletedTable : public ::testing::Test {
  protected:
    void SetUp() override {
        t.fill(10);
        t.merge();
        t.fetch("key:0");
        t.cache.set_limit(0);
        path = t.files(".table").front();
        ASSERT_TRUE(t.disk.rename(path, "data/elsewhere"));
    }

    TieredStore t;
    std::string path;
};

TEST_F(DeletedTable, ItsKeysAreLostUntilAStartFindsItAgain) {
    const auto read = t.store->table_slice(0, 0).read(0, 1, [](const RecordView&, LogAddress) {});
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().kind, ErrorKind::corrupt);
    EXPECT_EQ(t.get("key:1"), t.kDamaged);
    t.set("key:2", "new");
    t.erase("key:3");
    t.settle();
    t.finish_merges();
    EXPECT_EQ(t.store->db_size(0), 2U);
    t.unload("key:0");
    EXPECT_NE(t.get("key:0"), t.kDamaged);
    t.compact();
    ASSERT_TRUE(t.disk.rename("data/elsewhere", path));
    t.restart();
    t.check(10);
}

TEST_F(DeletedTable, IsReplacedOnceItsKeysAreGivenUp) {
    EXPECT_EQ(t.get("key:1"), t.kDamaged);
    EXPECT_TRUE(t.store->is_table_damaged(0));
    t.store->forget_table_damage(0);
    t.settle();
    t.merge();
    std::erase_if(t.model, [](const auto& entry) { return entry.first.second != "key:0"; });
    t.check(10);
    t.restart();
    t.check(10);
}

TEST_F(DeletedTable, KeepsTheLogOffUntilItIsBack) {
    ASSERT_TRUE(t.store->set_log_enabled(false));
    t.set("key:0", "unlogged");
    EXPECT_FALSE(t.store->set_log_enabled(true));
    EXPECT_EQ(t.get("key:1"), t.kDamaged);
    t.settle();
    EXPECT_FALSE(t.store->set_log_enabled(true));
    ASSERT_TRUE(t.disk.rename("data/elsewhere", path));
    ASSERT_TRUE(t.store->set_log_enabled(true));
    t.settle();
    t.check(10);
    t.restart();
    t.check(10);
}

TEST_F(DeletedTable, IsReplacedAfterAFlush) {
    EXPECT_EQ(t.get("key:1"), t.kDamaged);
    t.flush_db(0);
    t.settle();
    t.merge();
    EXPECT_FALSE(t.store->is_table_damaged(0));
    t.check(10);
}

}  // namespace
}  // namespace torc
