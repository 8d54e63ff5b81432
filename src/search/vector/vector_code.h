// What the index keeps of a vector: one byte for each dimension and a scale, or floats if it has few
// dimensions. A code also knows how far it lies from its vector, so the triangle inequality bounds the exact
// distance. For COSINE the vector is normalized first, which makes that distance half of L2.
//
// Thread rule: any thread.
#pragma once

#include <cmath>
#include <cstddef>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "search/vector/dot_loops.h"
#include "search/vector/vector_spec.h"

namespace torc {

/// With fewer dimensions, bytes would save little and blur much.
inline constexpr uint32_t kMinByteCodeDimensions = 64;

struct CodeHead {
    double square = 0;  // of the code's length; infinite if the vector holds a NaN or an infinity
    float scale = 0;    // of the elements
    float error = 0;    // the distance from the vector; infinite if its numbers are out of a float's range

    /// Only such codes have a place in a graph.
    bool is_measurable() const { return std::isfinite(error); }
    friend bool operator==(const CodeHead&, const CodeHead&) = default;
};

struct CodeView {
    CodeHead head;
    const char* elements = nullptr;

    /// `code` is a result of VectorCoder::encode().
    static CodeView of(std::string_view code) {
        CodeView view{.head = {}, .elements = code.data() + sizeof(CodeHead)};
        std::memcpy(&view.head, code.data(), sizeof(CodeHead));
        return view;
    }
};

struct DistanceBounds {
    double lower = 0, upper = 0;
};

/// A query's vector. A second code holds what the first one rounded off, which halves the width of bounds.
struct QueryCode {
    std::string code;
    std::string remainder;  // its square and error are those of both codes' sum; empty for floats
};

class VectorCoder {
  public:
    explicit VectorCoder(const VectorSpec& spec);

    /// Of a code's elements, with padding.
    size_t row_bytes() const { return row_bytes_; }

    /// Returns the head, followed by the elements.
    std::string encode(std::string_view blob) const;
    QueryCode encode_query(std::string_view blob) const;

    /// Grows with the distance between two measurable codes. It is never NaN.
    float estimate(const CodeView& a, const CodeView& b) const {
        const double product = dot(a, b);
        return static_cast<float>(spec_.metric == VectorMetric::inner_product
                                      ? -product
                                      : a.head.square + b.head.square - 2 * product);
    }

    /// Bounds what ExactDistance returns. It takes less care if the lower bound exceeds `limit` anyway.
    DistanceBounds bounds(const QueryCode& query, const CodeView& to, double limit) const;

  private:
    double dot(const CodeView& a, const CodeView& b) const {
        return double{a.head.scale} * b.head.scale * dot_loop_(a.elements, b.elements, row_bytes_);
    }
    bool has_bytes() const { return spec_.dimensions >= kMinByteCodeDimensions; }
    size_t padded_dimensions() const { return has_bytes() ? row_bytes_ : row_bytes_ / sizeof(float); }
    /// Leaves what was rounded off in `values`.
    std::string encode(std::string_view blob, std::span<double> values) const;
    DistanceBounds bounds(const CodeHead& a, const CodeHead& b, double product) const;

    VectorSpec spec_;
    size_t row_bytes_;
    DotLoop dot_loop_;
};

}  // namespace torc
