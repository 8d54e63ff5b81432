// The memory limit: moving records, shrinking the index, and evicting keys that are only on disk.
#include <malloc.h>

#include <cstring>
#include <string>

#include "engine/index/expiry_wheel.h"
#include "tests/engine/store_fixture.h"

namespace torc {
namespace {

class StoreMemory : public StoreTest {
  protected:
    static std::string name(int number) { return "key:" + std::to_string(number); }
    void limit(uint64_t bytes, MaxmemoryPolicy policy) { store_->set_memory_policy(bytes, policy, 5, 10, 1); }
    bool evict() {
        store_->log().flush();
        return store_->evict_step(batch_, clock_.now_ms, 1000, [](DbId, std::string_view) {});
    }
    /// Adds keys as a server does, which evicts beforehand and recalls in the background.
    void add_to_cache(int first, int count, int64_t expire_at_ms = kNoExpiry) {
        for (int i = first; i < first + count; ++i) {
            if (i % 16 == 0) store_->recall_for_eviction(clock_.now_ms);
            ASSERT_TRUE(evict());
            set(name(i), std::string(1000, 'v'), expire_at_ms);
        }
    }
    void unload(std::string_view key) {
        store_->log().flush();
        with(key, [&](const KeyRef& at, Record* record) { ASSERT_TRUE(store_->unload(0, at.slot, record)); });
    }

    static inline size_t copies = 0;
    static void* copy_always(const void* allocation) {
        ++copies;
        const size_t bytes = ::malloc_usable_size(const_cast<void*>(allocation));
        return std::memcpy(std::malloc(bytes), allocation, bytes);
    }
};

TEST_F(StoreMemory, DefragmentingMovesEveryRecordAndChangesNothing) {
    one_slot_ = true;
    open(true);
    for (int i = 0; i < 2000; ++i) set(name(i), std::string(i % 300, 'v'), clock_.now_ms + 1000 + i);
    unload(name(0));
    const uint64_t used = store_->used_bytes();
    copies = 0;
    while (store_->defragment_step(copy_always)) {
    }
    EXPECT_GT(copies, 2000U);  // overflow arrays too
    EXPECT_EQ(store_->used_bytes(), used);
    for (int i = 0; i < 2000; ++i) {
        ASSERT_EQ(get(name(i)), std::string(i % 300, 'v'));
        ASSERT_EQ(expiry(name(i)), clock_.now_ms + 1000 + i);
    }
}

TEST_F(StoreMemory, AMovedDirtyPageStillReachesTheLog) {
    open(true);
    const PageName page(1, 0);
    const auto page_key = [&] { return page.ref(7, store_->hash_seed()); };
    std::string bytes(2000, 'a');
    for (const char first : {'a', 'b'}) {
        bytes[0] = first;
        store_->begin(batch_, clock_.now_ms);
        store_->put_page(batch_, pages_of(0), page_key(), store_->lookup(pages_of(0), page_key()).record,
                         bytes);
        store_->commit(batch_);
    }
    ASSERT_EQ(store_->checkpoint_stats().dirty_pages, 1U);
    while (store_->defragment_step(copy_always)) {
    }
    store_->checkpoint();
    store_->log().flush();
    const Record* const moved = store_->lookup(pages_of(0), page_key()).record;
    ASSERT_FALSE(moved->dirty());
    EXPECT_EQ(store_->segments().read(moved->address(), 0)->value, bytes);
}

TEST_F(StoreMemory, AFullIndexGivesBackTheRoomOfDeletedKeys) {
    one_slot_ = true;
    open(true);
    const int64_t due_ms = clock_.now_ms + 60'000;
    for (int i = 0; i < 3000; ++i) set(name(i), "v", due_ms);
    for (int i = 0; i < 3000; ++i) {
        if (i % 3 == 0)
            del(name(i));
        else
            unload(name(i));
    }
    const uint64_t index_bytes = store_->stats().index_bytes;
    limit(1000, MaxmemoryPolicy::noeviction);
    const uint64_t used = store_->used_bytes();
    store_->shrink_index();
    EXPECT_LT(store_->stats().index_bytes, index_bytes - 4000);
    EXPECT_LT(store_->used_bytes(), used - 4000 - 1000 * sizeof(ExpiryWheel::Ref));
    EXPECT_EQ(scan().size(), 2000U);
    clock_.now_ms = due_ms;
    EXPECT_EQ(expire_all(), 2000U);
}

TEST_F(StoreMemory, EachEvictionShowsInTheMemoryInUse) {
    open(true);
    set("large", std::string(4 << 20, 'v'));
    with("large", [](const KeyRef&, Record* record) { record->set_pinned(true); });
    for (int i = 0; i < 200; ++i) set(name(i), "v");
    limit(4 << 20, MaxmemoryPolicy::noeviction);  // each shard may keep 256 bytes unreported
    store_->log().flush();
    const uint64_t used = store_->used_bytes();
    ASSERT_TRUE(store_->evict_step(batch_, clock_.now_ms, 1, [](DbId, std::string_view) {}));
    EXPECT_LT(store_->used_bytes(), used);
}

TEST_F(StoreMemory, ACacheDoesNotGrowWithRestarts) {
    constexpr int kFitting = 300;
    one_slot_ = true;
    open(true);
    for (int run = 0; run < 6; ++run) {
        limit(kFitting * 1024, MaxmemoryPolicy::allkeys_lru);
        while (store_->warm_step(100)) {
        }
        add_to_cache(run * kFitting, kFitting);
        EXPECT_LE(store_->db_size(0), kFitting + 10) << run;
        reopen();
    }
}

TEST_F(StoreMemory, KeysAddedWhileACacheWarmsPushOlderOnesOut) {
    one_slot_ = true;
    open(true);
    for (int i = 0; i < 200; ++i) set(name(i), std::string(1000, 'v'));
    reopen();
    limit(210 * 1024, MaxmemoryPolicy::allkeys_lru);
    ASSERT_TRUE(store_->warm_step(1));
    add_to_cache(200, 150);
    while (store_->warm_step(100)) {
    }
    for (int i = 0; i < 50; ++i) {
        store_->recall_for_eviction(clock_.now_ms);
        ASSERT_TRUE(evict());
    }
    EXPECT_LT(store_->db_size(0), 230U);
}

TEST_F(StoreMemory, EvictionReachesKeysOnDiskButOnlyThoseThatThePolicyAllows) {
    one_slot_ = true;
    open(true);
    const int64_t due_ms = clock_.now_ms + 60'000;
    for (int i = 0; i < 200; ++i) {
        set(name(i), "cold", i % 2 == 0 ? due_ms : kNoExpiry);
        unload(name(i));
    }
    limit(100 * 1024, MaxmemoryPolicy::volatile_lru);
    add_to_cache(1000, 600, due_ms);
    int left = 0;
    for (int i = 0; i < 200; i += 2) {
        left += get(name(i)) == "cold" ? 1 : 0;
        EXPECT_EQ(get(name(i + 1)), "cold");
    }
    EXPECT_LT(left, 10);
}

TEST_F(StoreMemory, AKeyThatIsUsedAfterItsRecallIsNotEvictedFirst) {
    one_slot_ = true;
    open(true);
    set("wanted", "v");
    unload("wanted");
    set(name(0), std::string(10'000, 'v'));
    set(name(1), std::string(10'000, 'v'));
    limit(15'000, MaxmemoryPolicy::allkeys_lru);
    for (int i = 2; store_->lookup(0, ref("wanted")).record == nullptr; ++i) {
        ASSERT_LT(i, 100);
        ASSERT_TRUE(evict());
        store_->recall_for_eviction(clock_.now_ms);
        set(name(i), std::string(10'000, 'v'));
    }
    clock_.now_ms += 5000;
    store_->touch(store_->lookup(0, ref("wanted")).record, clock_.now_ms);
    ASSERT_TRUE(evict());
    EXPECT_EQ(get("wanted"), "v");
}

TEST_F(StoreMemory, UnderLrmOnlyAWriteEndsAKeysIdleTime) {
    one_slot_ = true;
    open(true);
    limit(25'000, MaxmemoryPolicy::allkeys_lrm);
    set("written", std::string(10'000, 'v'));
    clock_.now_ms += 5000;
    set("read", std::string(10'000, 'v'));
    clock_.now_ms += 5000;
    set("written", std::string(10'000, 'w'));
    clock_.now_ms += 5000;
    Record* const read = store_->lookup(0, ref("read")).record;
    store_->touch(read, clock_.now_ms);
    EXPECT_EQ(store_->idle_seconds(read, clock_.now_ms), 10U);
    EXPECT_EQ(store_->idle_seconds(store_->lookup(0, ref("written")).record, clock_.now_ms), 5U);
    EXPECT_FALSE(is_volatile(MaxmemoryPolicy::allkeys_lrm));
    EXPECT_TRUE(is_volatile(MaxmemoryPolicy::volatile_lrm));
}

/// A full cache of unused keys that all lie in one slot, as a hash tag makes them.
class StoreWithHashTag : public StoreMemory, public ::testing::WithParamInterface<MaxmemoryPolicy> {
  protected:
    static constexpr int kOld = 2000, kNew = 400;

    void SetUp() override {
        StoreMemory::SetUp();
        open(true);
        limit(0, GetParam());
        one_slot_ = true;
        add_to_cache(0, kOld, clock_.now_ms + 1'000'000);
        clock_.now_ms += 600'000;
    }
    void add_spread_keys(int count) {
        one_slot_ = false;
        add_to_cache(kOld, count, clock_.now_ms + 1'000'000);
    }
};

TEST_P(StoreWithHashTag, UnusedKeysMakeRoomForNewOnes) {
    limit(store_->used_bytes(), GetParam());
    add_spread_keys(kNew);
    int resident = 0;
    for (int i = kOld; i < kOld + kNew; ++i)
        resident += store_->lookup(0, ref(name(i))).record != nullptr ? 1 : 0;
    const bool is_random =
        GetParam() == MaxmemoryPolicy::allkeys_random || GetParam() == MaxmemoryPolicy::volatile_random;
    EXPECT_GE(resident, kNew * (is_random ? 80 : 98) / 100);
    EXPECT_LT(store_->average_ttl_ms(0, clock_.now_ms), 750'000);
}

TEST_P(StoreWithHashTag, KeysOnDiskAreEvictedToo) {
    reopen();
    limit(store_->used_bytes() + (1 << 20), GetParam());
    add_spread_keys(4 * kNew);
    EXPECT_EQ(store_->shard_size(0, 0) < uint64_t{kOld - kNew}, GetParam() != MaxmemoryPolicy::noeviction);
}

INSTANTIATE_TEST_SUITE_P(Policies, StoreWithHashTag,
                         ::testing::Values(MaxmemoryPolicy::noeviction, MaxmemoryPolicy::allkeys_lru,
                                           MaxmemoryPolicy::allkeys_lfu, MaxmemoryPolicy::allkeys_lrm,
                                           MaxmemoryPolicy::allkeys_random, MaxmemoryPolicy::volatile_lru,
                                           MaxmemoryPolicy::volatile_lfu, MaxmemoryPolicy::volatile_lrm,
                                           MaxmemoryPolicy::volatile_random, MaxmemoryPolicy::volatile_ttl));

TEST_F(StoreMemory, OnePassExpiresManyKeysOfOneTable) {
    one_slot_ = true;
    open(true);
    for (int i = 0; i < 1000; ++i) set(name(i), "v", clock_.now_ms + 1000);
    ASSERT_TRUE(store_->merge_all(true));
    clock_.now_ms += 5000;
    EXPECT_EQ(store_->expire_cold(clock_.now_ms, [](DbId, const ExpiredKey&) {}), 1000U);
}

TEST_F(StoreMemory, ALimitClosesSegmentsByTheirNumberOfRecords) {
    Store::Options options;  // segments of the default size
    options.directory = directory_;
    store_ = Store::open(*disk_, clock_, options).value();
    ASSERT_TRUE(store_->load());
    const auto append_frame = [&] {
        LogBatch frame;
        for (int i = 0; i < 1 << 14; ++i) frame.add_tombstone(0, {"", 0, 0});
        store_->log().append(frame, clock_.now_ms);
        store_->log().flush();
    };
    store_->log().limit_memory(1 << 20);
    append_frame();
    append_frame();
    const size_t before = store_->segments().list().size();
    set("next", "v");
    store_->log().flush();
    EXPECT_EQ(store_->segments().list().size(), before + 1);
}

}  // namespace
}  // namespace torc
