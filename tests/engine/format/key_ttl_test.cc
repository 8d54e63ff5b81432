#include "engine/index/record_ttl.h"

#include "engine/format/hint_file.h"
#include "engine/log/segment_set.h"
#include "tests/engine/store_fixture.h"

namespace torc {
namespace {

class KeyTtlTest : public StoreTest {
  protected:
    /// The head of a hash whose fields expire in 50 to 100 s. `ttl_ms` of the key; 0: none.
    void set_hash(const std::string& key, int64_t ttl_ms) {
        const int64_t last_field_ms = clock_.now_ms + 100'000;
        std::string bytes(100, '\0');
        bytes[0] = 4;
        store_le<int64_t>(bytes.data() + 5, last_field_ms - 50'000);
        store_le<int64_t>(bytes.data() + 13, last_field_ms);
        store_le<int64_t>(bytes.data() + 21, ttl_ms == 0 ? kNoExpiry : clock_.now_ms + ttl_ms);
        with(key, [&](const KeyRef& k, Record* old) {
            store_->put(batch_, 0, k, old, ValueType::hash, bytes, last_field_ms);
        });
    }
    void fill(int without_ttl, int with_ttl) {
        for (int i = 0; i < without_ttl; ++i) set_hash("stays" + std::to_string(i), 0);
        for (int i = 0; i < with_ttl; ++i) set_hash("goes" + std::to_string(i), 500'000);
    }
    /// Rewrites the hint files without the flags for hashes, as older versions wrote them.
    void strip_hint_flags() {
        auto& set = store_->segments();
        size_t stripped = 0;
        for (const SegmentInfo& segment : set.list()) {
            const std::string path = set.hint_path(segment.id);
            const auto file = HintFile::open(*disk_, path, segment.id, set.directory_id());
            if (!file) continue;
            std::vector<format::HintEntry> entries;
            HintReader reader(**file, format::kHintBlock);
            for (auto some = reader.next(); some && !some->empty(); some = reader.next())
                entries.insert(entries.end(), some->begin(), some->end());
            for (format::HintEntry& entry : entries) stripped += std::exchange(entry.flags, 0) != 0 ? 1 : 0;
            ASSERT_TRUE(write_hint_file(*disk_, path, (*file)->summary(), set.directory_id(), entries));
        }
        EXPECT_EQ(stripped, store_->db_size(0));
    }
};

TEST_F(KeyTtlTest, TheFewKeysWithATtlAreFoundAmongManyHashesWithout) {
    one_slot_ = true;
    open();
    fill(5000, 5);
    store_->set_memory_policy(1, MaxmemoryPolicy::volatile_lru, 5, 10, 1);
    const auto check = [](DbId, std::string_view key) { EXPECT_TRUE(key.starts_with("goes")) << key; };
    while (store_->evict_step(batch_, clock_.now_ms, 50, check)) {
    }
    EXPECT_EQ(store_->db_size(0), 5000u);
    EXPECT_EQ(store_->db_expires(0), 0u);
}

TEST_F(KeyTtlTest, TheAverageIsThatOfTheKeysOwnTtls) {
    open();
    fill(1000, 1000);
    EXPECT_EQ(store_->average_ttl_ms(0, clock_.now_ms), 500'000);
}

TEST_F(KeyTtlTest, TheAverageOfHugeTtlsDoesNotOverflow) {
    constexpr int64_t kCenturyMs = 100LL * 365 * 86'400'000;
    open();
    set_hash("far", int64_t{1} << 62);
    EXPECT_GT(store_->average_ttl_ms(0, clock_.now_ms), kCenturyMs);
}

TEST_F(KeyTtlTest, ColdHashesAreCountedAndExpire) {
    open(true);
    fill(30, 7);
    reopen();
    EXPECT_EQ(store_->db_expires(0), 7u);
    strip_hint_flags();
    reopen();
    EXPECT_EQ(store_->stats().resident_keys, 0u);
    EXPECT_EQ(store_->db_expires(0), 7u);
    clock_.now_ms += 200'000;
    EXPECT_EQ(expire_all(), 37u);
    fill(0, 37);
    for (int i = 0; i < 30; ++i) set_hash("stays" + std::to_string(i), 500'000);
    EXPECT_EQ(store_->db_expires(0), 67u);
}

TEST_F(KeyTtlTest, ExpiredFieldsAreReportedWhateverTheHintFilesSay) {
    open(true);
    fill(3, 0);
    reopen();
    clock_.now_ms += 60'000;
    for (const bool has_old_hints : {false, true}) {
        if (has_old_hints) {
            strip_hint_flags();
            reopen();
            store_->warm_step(100);
        }
        size_t reported = 0;
        const auto count = [&](DbId, const ExpiredKey& key) { reported += key.only_fields ? 1 : 0; };
        store_->expire_step(batch_, clock_.now_ms + 200, 0, 1, 1000, count);
        store_->expire_cold(clock_.now_ms, count);
        EXPECT_EQ(reported, 3u) << has_old_hints;
        EXPECT_EQ(store_->db_size(0), 3u);
    }
}

}  // namespace
}  // namespace torc
