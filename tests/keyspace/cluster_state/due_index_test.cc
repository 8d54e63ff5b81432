#include "keyspace/cluster_state/due_index.h"

#include <gmock/gmock.h>

#include <map>

#include "base/hashing/hash.h"
#include "base/random/rng.h"

namespace torc {
namespace {

constexpr ShardId kShard = 7;

KeyRef key_of(uint64_t n, unsigned slot = 3) {
    return {{},
            hash64({reinterpret_cast<const char*>(&n), sizeof n}, 1),
            static_cast<SlotId>(kShard * 16 + slot)};
}

std::vector<DueIndex::Ref> take(DueIndex& index, int64_t now_ms, size_t limit = 1000,
                                int64_t again_ms = 1 << 30) {
    std::vector<DueIndex::Ref> due;
    index.take(kShard, now_ms, limit, again_ms, due);
    return due;
}

TEST(DueIndex, TellsWhatIsDueAndNothingElse) {
    DueIndex index;
    EXPECT_EQ(index.next_ms(), INT64_MAX);
    for (uint64_t n = 0; n < 10; ++n)
        index.note(key_of(n, static_cast<unsigned>(n)), 1000 + 100 * static_cast<int64_t>(n));
    EXPECT_EQ(index.next_ms(), 1000);
    EXPECT_TRUE(take(index, 999).empty());
    const auto due = take(index, 1200);
    ASSERT_EQ(due.size(), 3u);
    for (uint64_t n = 0; n < 3; ++n)
        EXPECT_THAT(due, testing::Contains(DueIndex::ref_of(key_of(n, static_cast<unsigned>(n)))));
    EXPECT_EQ(index.next_ms(), 1300);
    EXPECT_TRUE(take(index, 1200).empty());
}

TEST(DueIndex, AKeyHasOneTime) {
    DueIndex index;
    index.note(key_of(1), 1000);
    index.note(key_of(1), 5000);
    EXPECT_EQ(index.size(), 1u);
    EXPECT_TRUE(take(index, 4999).empty());
    EXPECT_EQ(take(index, 5001).size(), 1u);
    index.drop(DueIndex::ref_of(key_of(1)));
    EXPECT_EQ(index.next_ms(), INT64_MAX);
    index.note(key_of(1), DueIndex::kLatestMs + 1);  // never
    EXPECT_EQ(index.size(), 0u);
}

TEST(DueIndex, WhatIsntDoneComesAgain) {
    DueIndex index;
    for (uint64_t n = 0; n < 100; ++n) index.note(key_of(n), 1000);
    size_t taken = 0;
    for (int round = 0; round < 10; ++round) taken += take(index, 2000, 10, 9000).size();
    EXPECT_EQ(taken, 100u);
    EXPECT_TRUE(take(index, 8999).empty());
    EXPECT_EQ(take(index, 9100).size(), 100u);
}

TEST(DueIndex, ASetThatGrowsFastIsLookedAtAllTheSame) {
    DueIndex index;
    for (uint64_t n = 0; n < 12'000; ++n) index.note(key_of(n), static_cast<int64_t>(n / 2));
    EXPECT_FALSE(take(index, 6000).empty());
}

TEST(DueIndex, AgreesWithAMapAndGivesItsMemoryBack) {
    const uint64_t seed = 5;
    SCOPED_TRACE(seed);
    Rng rng(seed);
    DueIndex index;
    std::map<uint64_t, int64_t> times;
    int64_t now_ms = 1'700'000'000'000;
    const auto ref = [](uint64_t n) { return DueIndex::ref_of(key_of(n, n % 16)); };
    for (int step = 0; step < 50'000; ++step) {
        const uint64_t n = rng.below(5000);
        if (rng.below(4) == 0) {
            index.drop(ref(n));
            times.erase(n);
        } else {
            times[n] = now_ms + static_cast<int64_t>(rng.below(100'000));
            index.note(key_of(n, n % 16), times[n]);
        }
        now_ms += 1;
        ASSERT_EQ(index.size(), times.size());
    }
    const size_t most = index.bytes();
    EXPECT_LT(most, 5000u * 32);
    now_ms += 1'000'000;
    for (const DueIndex::Ref& due : take(index, now_ms, 10'000, now_ms + 1)) {
        std::erase_if(times, [&](const auto& entry) { return ref(entry.first) == due; });
        index.drop(due);
    }
    EXPECT_TRUE(times.empty());
    EXPECT_EQ(index.size(), 0u);
    EXPECT_LT(index.bytes(), most / 8);
}

}  // namespace
}  // namespace torc
