#include "tools/restore/first_copies.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

constexpr int64_t kNowMs = 1'700'000'000'000;
constexpr Stamp kStamp = static_cast<Stamp>(kNowMs) << 16;
constexpr NodeId kLeader = 1, kFollower = 2, kOtherFollower = 3;

class Copies : public testing::Test {
  protected:
    bool counts_tombstone(int64_t delay_ms, std::string_view name, Stamp stamp) {
        copies_.begin_frame(kNowMs + delay_ms);
        return copies_.is_first(name, stamp);
    }
    bool counts_erasure(NodeId node, uint64_t number, std::string_view name, uint64_t epoch = 1) {
        const auto entries = copies_.reach(node, 7, {{epoch, 1, kLeader}, number});
        return entries && copies_.is_first(name, *entries);
    }

    FirstCopies copies_;
};

TEST_F(Copies, ATombstoneCountsOnceHoweverLateItsCopiesAre) {
    EXPECT_TRUE(counts_tombstone(-9000, "earlier", kStamp - (Stamp{9000} << 16)));
    EXPECT_TRUE(counts_tombstone(0, "a", kStamp));
    EXPECT_TRUE(counts_tombstone(0, "b", kStamp));
    for (const int64_t delay_ms : {0, 1, 2000, 10'000, 10'001, 25'000, 60'000})
        EXPECT_FALSE(counts_tombstone(delay_ms, "a", kStamp)) << delay_ms;
}

TEST_F(Copies, AKeyThatIsDeletedAgainCountsAgain) {
    EXPECT_TRUE(counts_tombstone(0, "a", kStamp));
    EXPECT_TRUE(counts_tombstone(1, "a", kStamp + 1));
    EXPECT_FALSE(counts_tombstone(2, "a", kStamp));
    EXPECT_TRUE(counts_erasure(kLeader, 1, "a"));
    EXPECT_TRUE(counts_erasure(kLeader, 3, "a"));
}

TEST_F(Copies, AFollowerThatCatchesUpAddsNothing) {
    copies_.begin_frame(kNowMs);
    EXPECT_TRUE(counts_erasure(kLeader, 1, "a"));
    EXPECT_TRUE(counts_erasure(kLeader, 2, "b"));
    copies_.begin_frame(kNowMs + 30'000);
    copies_.begin_frame(kNowMs + 60'000);
    EXPECT_FALSE(counts_erasure(kFollower, 1, "a"));
    EXPECT_FALSE(counts_erasure(kFollower, 2, "b"));
}

TEST_F(Copies, FollowersFramesMayOverlapWithoutTheLeadersLog) {
    EXPECT_TRUE(counts_erasure(kFollower, 5, "a"));
    const auto entries = copies_.reach(kOtherFollower, 7, {{1, 1, kLeader}, 7});
    ASSERT_TRUE(entries);
    EXPECT_FALSE(copies_.is_first("a", entries.value_or(FirstCopies::Entries{})));
    EXPECT_TRUE(copies_.is_first("b", entries.value_or(FirstCopies::Entries{})));
    EXPECT_TRUE(counts_erasure(kOtherFollower, 9, "a"));
}

TEST_F(Copies, ANewGroupBeginsWithLowNumbers) {
    EXPECT_TRUE(counts_erasure(kLeader, 100, "a"));
    EXPECT_TRUE(counts_erasure(kFollower, 1, "a", 2));
}

}  // namespace
}  // namespace torc
