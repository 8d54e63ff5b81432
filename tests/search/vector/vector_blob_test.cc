#include "search/vector/vector_blob.h"

#include "base/bytes/coding.h"
#include "tests/search/vector/vector_model.h"

namespace torc {
namespace {
namespace vector_blob_test_cc {

double distance(VectorType type, VectorMetric metric, const std::vector<double>& a,
                const std::vector<double>& b) {
    const VectorSpec spec{.type = type, .metric = metric, .dimensions = static_cast<uint32_t>(a.size())};
    return ExactDistance(spec, blob_of_numbers(type, a)).to(blob_of_numbers(type, b));
}

TEST(VectorBlob, DistancesAreThoseOfRedis) {
    const std::vector<double> a{1, 2, 0, 0, 0, 0, 0, 0, 2}, b{0, 3, 0, 0, 0, 0, 0, 0, -4}, zero(9);
    for (const VectorType type :
         {VectorType::float32, VectorType::float64, VectorType::float16, VectorType::bfloat16}) {
        EXPECT_EQ(distance(type, VectorMetric::l2, a, b), 38);
        EXPECT_EQ(distance(type, VectorMetric::inner_product, a, b), 3);
        EXPECT_NEAR(distance(type, VectorMetric::cosine, a, b), 1 + 2.0 / 15, 1e-7);
        EXPECT_EQ(distance(type, VectorMetric::cosine, {0.1, 0.7, 0.3}, {0.1, 0.7, 0.3}), 0);
        EXPECT_EQ(distance(type, VectorMetric::cosine, a, zero), 1);
    }
}

TEST(VectorBlob, WhatIsNoNumberIsInfinitelyFar) {
    for (const VectorMetric metric : {VectorMetric::l2, VectorMetric::inner_product, VectorMetric::cosine}) {
        for (const double odd : {NAN, INFINITY, -INFINITY}) {
            EXPECT_EQ(distance(VectorType::float16, metric, {odd, 1}, {1, 1}), INFINITY);
            EXPECT_EQ(distance(VectorType::bfloat16, metric, {0, 0}, {odd, 1}), INFINITY);
        }
        EXPECT_EQ(distance(VectorType::float64, metric, {1e200, 0}, {-1e200, 0}), INFINITY);
    }
}

TEST(VectorBlob, EverySixteenBitNumberSurvivesDecoding) {
    for (const VectorType type : {VectorType::float16, VectorType::bfloat16}) {
        std::string blob, again;
        for (uint32_t bits = 0; bits <= UINT16_MAX; ++bits) append_le(blob, static_cast<uint16_t>(bits));
        std::vector<double> numbers(UINT16_MAX + 1);
        decode_blob(blob, type, numbers);
        size_t nans = 0;
        for (size_t i = 0; i < numbers.size(); ++i) {
            nans += std::isnan(numbers[i]) ? 1 : 0;
            if (std::isnan(numbers[i]))
                again.append(blob, 2 * i, 2);
            else
                append_element(again, type, numbers[i]);
        }
        EXPECT_TRUE(again == blob);
        EXPECT_EQ(nans, type == VectorType::float16 ? 2046U : 254U);
    }
}

TEST(VectorBlob, SixteenBitNumbersRoundToEven) {
    EXPECT_EQ(blob_of_numbers(VectorType::bfloat16, {257, 259, 1e39}),
              blob_of_numbers(VectorType::bfloat16, {256, 260, INFINITY}));
    EXPECT_EQ(blob_of_numbers(VectorType::float16, {2049, 2051, 1e5}),
              blob_of_numbers(VectorType::float16, {2048, 2052, INFINITY}));
}

}  // namespace vector_blob_test_cc
}  // namespace
}  // namespace torc
