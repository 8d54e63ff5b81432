#include "search/vector/vector_code.h"

#include "tests/search/vector/vector_model.h"

namespace torc {
namespace {
namespace vector_code_test_cc {

std::vector<std::string> odd_blobs(const VectorSpec& spec) {
    Rng rng(spec.dimensions);
    std::vector<std::string> blobs;
    for (const double size : {0.0, 1e-300, 1e-160, 1e-100, 1e-43, 1e-37, 1e-20, 1e-6, 1.0, 1.0, 1.0, 6e4,
                              1e19, 1e37, 3e38, 1e100, 1e153, 1e308})
        blobs.push_back(random_vector_blob(spec, rng, size));
    for (const double first : {double{NAN}, double{INFINITY}, 1e4, 1000.0, 1000.001, -1000.0}) {
        std::vector<double> numbers(spec.dimensions, 1000);
        numbers[0] = first;
        blobs.push_back(blob_of_numbers(spec.type, numbers));
    }
    return blobs;
}

void check_bounds(const VectorSpec& spec) {
    const VectorCoder coder(spec);
    const std::vector<std::string> blobs = odd_blobs(spec);
    std::vector<std::string> codes;
    codes.reserve(blobs.size());
    for (const std::string& blob : blobs) codes.push_back(coder.encode(blob));
    for (size_t from = 0; from < blobs.size(); ++from) {
        const QueryCode query = coder.encode_query(blobs[from]);
        const ExactDistance exact(spec, blobs[from]);
        for (size_t to = 0; to < blobs.size(); ++to) {
            const CodeView a = CodeView::of(codes[from]), b = CodeView::of(codes[to]);
            const double distance = exact.to(blobs[to]);
            for (const double limit : {-INFINITY, INFINITY}) {
                const auto [lower, upper] = coder.bounds(query, b, limit);
                ASSERT_TRUE(lower <= distance && distance <= upper)
                    << from << " to " << to << ": " << lower << ", " << distance << ", " << upper;
            }
            ASSERT_FALSE(a.head.is_measurable() && b.head.is_measurable() &&
                         std::isnan(coder.estimate(a, b)));
        }
    }
}

TEST(VectorCode, BoundsHoldForAllSizesOfNumbers) {
    for (const VectorType type :
         {VectorType::float32, VectorType::float64, VectorType::float16, VectorType::bfloat16}) {
        for (const VectorMetric metric :
             {VectorMetric::l2, VectorMetric::inner_product, VectorMetric::cosine}) {
            for (const uint32_t dimensions : {1, 3, 63, 64, 101}) {
                SCOPED_TRACE(testing::Message() << static_cast<int>(type) << ' ' << static_cast<int>(metric)
                                                << ' ' << dimensions);
                check_bounds({.type = type, .metric = metric, .dimensions = dimensions});
            }
        }
    }
}

TEST(VectorCode, BoundsAreNarrow) {
    for (const auto& [dimensions, width] : {std::pair{63U, 1e-6}, std::pair{768U, 0.013}}) {
        const VectorSpec spec{.metric = VectorMetric::cosine, .dimensions = dimensions};
        const VectorCoder coder(spec);
        Rng rng(1);
        const std::string code = coder.encode(random_vector_blob(spec, rng));
        const auto bounds =
            coder.bounds(coder.encode_query(random_vector_blob(spec, rng)), CodeView::of(code), INFINITY);
        EXPECT_LT(bounds.upper - bounds.lower, width);
    }
}

}  // namespace vector_code_test_cc
}  // namespace
}  // namespace torc
