#include "search/vector/dot_loops.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/random/rng.h"

namespace torc {
namespace {

TEST(DotLoops, SumsOfBytesAreExactAtAnyAlignment) {
    Rng rng(1);
    for (size_t bytes = 0; bytes <= 8 * kDotStepBytes; bytes += kDotStepBytes) {
        std::string a(bytes + 1, '\0'), b = a;
        int sum = 0;
        for (size_t i = 1; i <= bytes; ++i) {
            a[i] = static_cast<char>(static_cast<int>(rng.below(255)) - 127);
            b[i] = static_cast<char>(static_cast<int>(rng.below(255)) - 127);
            sum += a[i] * b[i];
        }
        for (const Instructions instructions : {Instructions::portable, best_instructions()})
            EXPECT_EQ(byte_dot_loop(instructions)(a.data() + 1, b.data() + 1, bytes), sum);
    }
}

TEST(DotLoops, TheLargestSumsDontOverflow) {
    const std::string high(kMaxDotBytes, 127), low(kMaxDotBytes, -127);
    for (const Instructions instructions : {Instructions::portable, best_instructions()}) {
        EXPECT_EQ(byte_dot_loop(instructions)(low.data(), low.data(), kMaxDotBytes),
                  127.0 * 127 * kMaxDotBytes);
        EXPECT_EQ(byte_dot_loop(instructions)(low.data(), high.data(), kMaxDotBytes),
                  -127.0 * 127 * kMaxDotBytes);
    }
}

TEST(DotLoops, SumsOfFloatsAgreeAndDontOverflow) {
    Rng rng(2);
    std::vector<float> a(64), b(64);
    double sum = 0;
    for (size_t i = 0; i < a.size(); ++i) {
        a[i] = static_cast<float>(rng.below(1000)) * 1e33F;
        b[i] = static_cast<float>(rng.below(1000)) * -1e33F;
        sum += double{a[i]} * b[i];
    }
    const auto dot = [&](Instructions instructions) {
        return float_dot_loop(instructions)(reinterpret_cast<const char*>(a.data()),
                                            reinterpret_cast<const char*>(b.data()),
                                            a.size() * sizeof(float));
    };
    EXPECT_NEAR(dot(Instructions::portable) / sum, 1, 1e-14);
    EXPECT_EQ(dot(best_instructions()), dot(Instructions::portable));
}

}  // namespace
}  // namespace torc
