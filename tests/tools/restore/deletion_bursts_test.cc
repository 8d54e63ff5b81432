#include "tools/restore/deletion_bursts.h"

#include <gtest/gtest.h>

#include "tools/restore/moment.h"

namespace torc {
namespace {

class Bursts : public testing::Test {
  protected:
    static constexpr int64_t kBeginMs = 1'700'000'000'000, kSpanMs = 120'000;

    static Lsn at(int64_t ms) { return lsn_at_end_of(kBeginMs + ms - 1) + 1; }
    void erase(int64_t ms, unsigned keys) {
        for (unsigned i = 0; i < keys; ++i) bursts_.add(at(ms) + i, 3, "key");
    }
    std::vector<DeletionBurst> found() const { return bursts_.find(100, kBeginMs, kBeginMs + kSpanMs); }

    DeletionBursts bursts_;
};

TEST_F(Bursts, BeginWithTheirFirstDeletion) {
    erase(5099, 1);
    erase(5100, 300);
    erase(5900, 300);
    erase(9000, 99);
    erase(20'000, 100);
    const auto bursts = found();
    ASSERT_EQ(bursts.size(), 2U);
    EXPECT_EQ(bursts[0].first, at(5099));
    EXPECT_EQ(bursts[0].keys, 601U);
    EXPECT_EQ(bursts[0].last_ms, kBeginMs + 5900);
    EXPECT_EQ(bursts[1].first, at(20'000));
}

TEST_F(Bursts, CountTheirSlowStretchesAndTheirEnd) {
    erase(5000, 100);
    erase(5300, 2);
    erase(5600, 100);
    erase(6500, 4);
    erase(7000, 1);  // more than a second after the last high count
    erase(20'000, 100);
    erase(21'000, 3);
    erase(21'100, 100);
    const auto bursts = found();
    ASSERT_EQ(bursts.size(), 3U);
    EXPECT_EQ(bursts[0].keys, 206U);
    EXPECT_EQ(bursts[0].last_ms, kBeginMs + 6500);
    EXPECT_EQ(bursts[1].keys, 103U);
    EXPECT_EQ(bursts[2].keys, 100U);
}

TEST_F(Bursts, HaveALeadInOfFiveSecondsAtMost) {
    for (const int64_t ms : {4000, 6000, 8000}) erase(ms, 1);
    erase(10'000, 100);
    const DeletionBurst burst = found().at(0);
    EXPECT_EQ(bursts_.lead_in(burst, 0).first, at(6000));
    EXPECT_EQ(bursts_.lead_in(burst, 0).keys, 2U);
    EXPECT_EQ(bursts_.lead_in(burst, kBeginMs + 6000).first, at(8000));
    EXPECT_EQ(bursts_.lead_in(burst, kBeginMs + 8000).keys, 0U);
}

TEST_F(Bursts, StandOutFromSteadyDeletions) {
    for (int64_t ms = 0; ms < kSpanMs; ms += 50) erase(ms, 10);
    EXPECT_TRUE(found().empty());
    erase(90'010, 1000);
    const auto bursts = found();
    ASSERT_EQ(bursts.size(), 1U);
    EXPECT_LE(bursts[0].first, at(90'010));
    EXPECT_GE(bursts[0].first, at(89'810));
}

}  // namespace
}  // namespace torc
