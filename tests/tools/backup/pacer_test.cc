#include "tools/backup/pacer.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(Pacer, ReachesItsRateWithTheSmallestPiecesThatTheRoundTripAllows) {
    constexpr uint64_t kRate = 50 << 20;
    for (const auto& [round_trip_ns, most_bytes] :
         {std::pair(100'000, 64U << 10), std::pair(10'000'000, 576U << 10)}) {
        Pacer pacer(kRate, 0);
        uint64_t sum = 0;
        for (int64_t now_ns = 0; now_ns < 1'000'000'000;) {
            const uint64_t bytes = pacer.piece_bytes(now_ns);
            ASSERT_LE(bytes, most_bytes);
            sum += bytes;
            now_ns += round_trip_ns;
            now_ns = std::max(now_ns, pacer.spend(bytes, now_ns));
        }
        EXPECT_NEAR(static_cast<double>(sum) / kRate, 1, 0.02);
    }
}

TEST(Pacer, SavesUpForOneLargePieceAtMost) {
    constexpr int64_t kLaterNs = 60'000'000'000;
    Pacer pacer(1 << 20, 0);
    pacer.spend(0, kLaterNs);
    EXPECT_EQ(pacer.piece_bytes(kLaterNs), Pacer::kMaxPieceBytes);
    EXPECT_EQ(pacer.spend(Pacer::kMaxPieceBytes, kLaterNs), kLaterNs);
    EXPECT_EQ(pacer.piece_bytes(kLaterNs), Pacer::kMinPieceBytes);
}

}  // namespace
}  // namespace torc
