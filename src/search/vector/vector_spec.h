// The settings of a VECTOR field.
#pragma once

#include <cstdint>

namespace torc {

enum class VectorType : uint8_t { float32, float64, float16, bfloat16 };
enum class VectorMetric : uint8_t { l2, inner_product, cosine };

struct VectorSpec {
    bool has_graph = false;  // HNSW; else FLAT
    VectorType type = VectorType::float32;
    VectorMetric metric = VectorMetric::l2;
    uint32_t dimensions = 0;
    uint32_t links = 16;  // M
    uint32_t ef_construction = 200;
    uint32_t ef_runtime = 10;
    double epsilon = 0.01;

    friend bool operator==(const VectorSpec&, const VectorSpec&) = default;
};

}  // namespace torc
