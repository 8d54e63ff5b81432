// What a query asks of a vector field, and what it gets. The index has only rounded vectors, so it returns
// bounds. The caller reads the candidates' documents in order, measures them with ExactDistance, and stops at
// the first one whose lower bound exceeds the `count`th best distance so far.
//
// Thread rule: values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/vector/vector_spec.h"

namespace torc {

/// The documents that a query may return. It is called under the vector index's lock.
class VectorFilter {
  public:
    virtual ~VectorFilter() = default;

    virtual bool contains(uint32_t document) const = 0;
    /// About how many it contains. This only chooses between a scan and the graph.
    virtual uint64_t size() const = 0;
    /// Fills `into` with its smallest documents that are at least `first`, ascending, and returns how many.
    /// Returns 0 only if there is none.
    virtual size_t list_from(uint32_t first, std::span<uint32_t> into) const = 0;
};

/// For a query without an ef of its own. Libraries write Redis' default of 10 into their schemas, which finds
/// only nine of the nearest ten.
inline uint32_t default_ef(const VectorSpec& spec) {
    constexpr uint32_t kLeast = 40;
    return std::max(spec.ef_runtime, kLeast);
}

struct VectorQuery {
    std::string_view blob;  // of blob_bytes(spec)
    /// Asks for the nearest `count` documents, or, with a radius, for all at that distance or less.
    uint64_t count = 0;
    std::optional<double> radius = {};
    /// Without these, the field's settings hold.
    std::optional<uint32_t> ef = {};
    std::optional<double> epsilon = {};
    const VectorFilter* filter = nullptr;
    /// Is asked about every millisecond, under the vector index's lock. The search returns its error.
    std::function<Result<void>()> watch = {};
};

/// lower <= the exact distance of the document's nearest vector <= upper. Neither is NaN.
struct VectorCandidate {
    uint32_t document = 0;
    double lower = 0, upper = 0;
};

struct VectorCandidates {
    /// By ascending lower bound, with each document once.
    std::vector<VectorCandidate> list;
    /// Documents that were left out are farther than this; a graph promises that only for those that it met.
    /// It is absent if none was left out, and for a radius. If some candidates have changed or vanished, so
    /// that fewer than the wanted number lie within it, ask again with twice the count.
    std::optional<double> horizon = {};
};

}  // namespace torc
