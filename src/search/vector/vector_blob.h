// Vectors as clients send them: little-endian numbers of the field's type, one for each dimension.
//
// Thread rule: any thread.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/vector/vector_spec.h"

namespace torc {

constexpr size_t element_bytes(VectorType type) {
    return type == VectorType::float64 ? 8 : type == VectorType::float32 ? 4 : 2;
}

constexpr size_t blob_bytes(const VectorSpec& spec) {
    return element_bytes(spec.type) * spec.dimensions;
}

/// Appends the nearest number of that type, which is an infinity if `value` is too large.
void append_element(std::string& blob, VectorType type, double value);

/// `blob` must hold as many elements as `into`.
void decode_blob(std::string_view blob, VectorType type, std::span<double> into);

/// Measures from one vector to others, as Redis reports it: L2 is squared, IP is 1 - dot, and COSINE is
/// 1 - cos. A zero vector has the cosine 0 with every other. All blobs must have blob_bytes(spec).
class ExactDistance {
  public:
    ExactDistance(const VectorSpec& spec, std::string_view from);

    /// Never NaN. It is +infinity if either vector holds a NaN or an infinity, or if a sum overflows. Unless
    /// the type is FLOAT64, it is rounded to a float.
    double to(std::string_view blob) const;

  private:
    VectorSpec spec_;
    std::vector<double> from_;
    double square_sum_ = 0;
};

}  // namespace torc
