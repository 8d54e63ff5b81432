#include "types/hyperloglog.h"

#include <gtest/gtest.h>

#include "base/random/rng.h"

namespace torc::hll {
namespace {
namespace hyperloglog_test {

constexpr size_t kSparseMax = 3000;

void add(std::string& hll, std::string_view element, size_t sparse_max = kSparseMax) {
    const Mark mark = mark_of(element);
    if (*register_at(hll, mark.index) < mark.value) raise(hll, mark, sparse_max);
}

TEST(HyperLogLog, EstimatesWithinItsError) {
    std::string hll = empty();
    EXPECT_EQ(count(hll), 0u);
    int next = 0;
    for (const int size : {1, 10, 100, 1000, 10'000, 100'000}) {
        for (; next < size; ++next) add(hll, "element " + std::to_string(next));
        EXPECT_NEAR(static_cast<double>(*count(hll)), size, size * 0.03);
    }
    EXPECT_TRUE(is_dense(hll));
}

TEST(HyperLogLog, EstimatesAtMostTwoToThe63) {
    Registers registers{};
    for (const uint8_t value : {50, 51}) {
        registers.fill(value);
        EXPECT_EQ(count(registers), uint64_t{1} << 63);
    }
}

// Random changes, sparse and dense, beside an array.
TEST(HyperLogLog, AgreesWithAnArray) {
    for (const size_t sparse_max : {size_t{0}, size_t{40}, kSparseMax}) {
        Rng rng(sparse_max);
        std::string hll = empty();
        Registers model{};
        for (int step = 0; step < 6000; ++step) {
            const size_t index = rng.one_in(2) ? rng.below(64) : rng.below(kRegisters);
            const auto value = static_cast<uint8_t>(1 + rng.below(step < 5000 ? 4 : 51));
            ASSERT_EQ(register_at(hll, index), model[index]);
            if (model[index] >= value) continue;
            model[index] = value;
            raise(hll, {index, value}, sparse_max);
            ASSERT_TRUE(is_hyperloglog(hll));
            ASSERT_EQ(register_at(hll, index), value);
            ASSERT_TRUE(is_dense(hll) || hll.size() <= sparse_max);
        }
        Registers read{};
        ASSERT_TRUE(merge(read, hll));
        EXPECT_EQ(read, model);
        EXPECT_EQ(count(hll), count(model));
        Registers packed{};
        ASSERT_TRUE(merge(packed, pack(model, false, 100'000)));
        EXPECT_EQ(packed, model);
    }
}

TEST(HyperLogLog, RefusesBrokenRegisters) {
    const std::string whole = empty();
    EXPECT_FALSE(is_hyperloglog(whole.substr(0, 15)));
    EXPECT_FALSE(is_hyperloglog(std::string(100, 'x')));
    Registers registers{};
    for (const std::string& broken : {whole.substr(0, 17), whole.substr(0, 16), whole + '\x01'}) {
        EXPECT_EQ(count(broken), std::nullopt);
        EXPECT_FALSE(merge(registers, broken));
        EXPECT_EQ(register_at(broken.substr(0, 17), 5), std::nullopt);
    }
}

}  // namespace hyperloglog_test
}  // namespace
}  // namespace torc::hll
