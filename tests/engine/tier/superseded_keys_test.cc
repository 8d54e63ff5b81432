#include "engine/tier/superseded_keys.h"

#include <gtest/gtest.h>

#include "base/random/rng.h"

namespace torc {
namespace {

TEST(SupersededKeys, TellsApartKeysWithEqualHashes) {
    SupersededKeys keys;
    keys.insert({1, 2, 3, 4});
    keys.insert({1, 2, 3, 4});
    EXPECT_EQ(keys.size(), 1U);
    EXPECT_TRUE(keys.contains({1, 2, 3, 4}));
    for (const KeyId& other :
         {KeyId(pages_of(1), 2, 3, 4), KeyId(1, 3, 3, 4), KeyId(1, 2, 3, 5), KeyId(0, 0, 0, 0)})
        EXPECT_FALSE(keys.contains(other));
    const KeyId listed = keys.list().at(0);
    EXPECT_EQ(listed.space(), 1);
    EXPECT_EQ(listed.slot_in(5), 5 * kSlotsPerShard + 2);
    EXPECT_EQ(listed.hash(), 3U);
}

TEST(SupersededKeys, GrowsWithinItsBoundPerKey) {
    SupersededKeys keys, copy;
    Rng rng(1), again(1);
    for (int i = 0; i < 5000; ++i) {
        keys.insert({0, 0, rng.next(), 0});
        ASSERT_LE(keys.bytes(), 23 * keys.size() + 40);
    }
    copy.insert_all(keys);
    for (int i = 0; i < 5000; ++i) ASSERT_TRUE(copy.contains({0, 0, again.next(), 0}));
    EXPECT_FALSE(copy.contains({0, 0, again.next(), 0}));
}

}  // namespace
}  // namespace torc
