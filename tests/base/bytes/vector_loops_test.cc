#include "base/bytes/vector_loops.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random/rng.h"

namespace torc {
namespace {

/// Each form that this processor can run is compared with a loop over single bits.
class VectorLoops : public ::testing::TestWithParam<Instructions> {
  protected:
    std::string random_bytes(size_t size) {
        std::string bytes(size, '\0');
        for (char& byte : bytes) byte = static_cast<char>(rng_.next());
        return bytes;
    }
    static bool bit_of(std::string_view bytes, size_t bit) { return (bytes[bit / 8] >> (bit % 8) & 1) != 0; }

    Rng rng_{7};
};

TEST_P(VectorLoops, CountsTheBitsOfEveryLength) {
    const std::string bytes = random_bytes(1100);
    uint64_t expected = 0;
    for (size_t size = 0; size < bytes.size(); ++size) {
        ASSERT_EQ(count_set_bits(std::string_view(bytes).substr(0, size), GetParam()), expected) << size;
        for (size_t bit = 0; bit < 8; ++bit) expected += bit_of(bytes, size * 8 + bit) ? 1 : 0;
    }
    EXPECT_EQ(count_set_bits(std::string(100'001, '\xff'), GetParam()), 800'008U);
}

TEST_P(VectorLoops, CombinesOnlyAsManyBytesAsTheSecondHas) {
    // A rule's result for each pair of bits, at the index 2 * first + second.
    const std::pair<BitRule, unsigned> rules[] = {{BitRule::both, 0b1000},
                                                  {BitRule::either, 0b1110},
                                                  {BitRule::exactly_one, 0b0110},
                                                  {BitRule::first_only, 0b0100}};
    for (const auto& [rule, table] : rules) {
        for (size_t size = 0; size < 110; ++size) {
            const std::string first = random_bytes(size + 3), second = random_bytes(size);
            std::string result = first;
            combine_bits(result, second, rule, GetParam());
            for (size_t bit = 0; bit < size * 8; ++bit)
                ASSERT_EQ(bit_of(result, bit),
                          (table >> (2 * bit_of(first, bit) + bit_of(second, bit)) & 1) != 0);
            ASSERT_EQ(result.substr(size), first.substr(size));
        }
    }
}

TEST_P(VectorLoops, RaisesBytesToPackedNumbers) {
    for (size_t size = 0; size < 200; size += 4) {
        const std::string packed = random_bytes(size / 4 * 3);
        std::vector<uint8_t> result(size), expected(size);
        for (size_t i = 0; i < size; ++i) {
            unsigned number = 0;
            for (unsigned bit = 0; bit < 6; ++bit) number |= (bit_of(packed, i * 6 + bit) ? 1U : 0U) << bit;
            result[i] = static_cast<uint8_t>(rng_.below(64));
            expected[i] = std::max(result[i], static_cast<uint8_t>(number));
        }
        raise_to_six_bit_numbers(result, packed, GetParam());
        ASSERT_EQ(result, expected) << size;
    }
}

INSTANTIATE_TEST_SUITE_P(Forms, VectorLoops, ::testing::Values(Instructions::portable, best_instructions()));

}  // namespace
}  // namespace torc
