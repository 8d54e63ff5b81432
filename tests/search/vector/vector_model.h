// Drives a VectorIndex as its callers do, and knows the right answers by a plain scan.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "search/vector/vector_blob.h"
#include "search/vector/vector_index.h"

namespace torc {

inline std::string blob_of_numbers(VectorType type, const std::vector<double>& numbers) {
    std::string blob;
    for (const double number : numbers) append_element(blob, type, number);
    return blob;
}

/// Its numbers lie between -size and size.
inline std::string random_vector_blob(const VectorSpec& spec, Rng& rng, double size = 1) {
    std::string blob;
    for (uint32_t i = 0; i < spec.dimensions; ++i)
        append_element(blob, spec.type, size * (static_cast<double>(rng.below(2'000'001)) / 1e6 - 1));
    return blob;
}

/// Contains every `step`th document from `first` up to `end`.
class SteppedVectorFilter final : public VectorFilter {
  public:
    SteppedVectorFilter(uint32_t first, uint32_t end, uint32_t step)
        : first_(first), end_(end), step_(step) {}

    bool contains(uint32_t document) const override {
        return document >= first_ && document < end_ && (document - first_) % step_ == 0;
    }
    uint64_t size() const override { return (end_ - first_) / step_; }
    size_t list_from(uint32_t first, std::span<uint32_t> into) const override {
        was_listed = true;
        size_t count = 0;
        for (; first < end_ && count < into.size(); ++first)
            if (contains(first)) into[count++] = first;
        return count;
    }

    mutable bool was_listed = false;

  private:
    uint32_t first_, end_, step_;
};

struct VectorModel {
    explicit VectorModel(const VectorSpec& settings) : spec(settings), index(settings) {}

    void set(uint32_t document, const std::vector<std::string>& blobs) {
        std::vector<PreparedVector> prepared;
        prepared.reserve(blobs.size());
        for (const std::string& blob : blobs) prepared.push_back(index.prepare(blob));
        index.set(document, prepared);
        if (blobs.empty())
            documents.erase(document);
        else
            documents[document] = blobs;
    }
    std::string random_blob() { return random_vector_blob(spec, rng); }
    void fill(uint32_t first, uint32_t end) {
        for (uint32_t document = first; document < end; ++document) set(document, {random_blob()});
    }
    void link() {
        while (index.link_step()) continue;
    }

    double distance(const ExactDistance& from, uint32_t document) const {
        double best = INFINITY;
        for (const std::string& blob : documents.at(document)) best = std::min(best, from.to(blob));
        return best;
    }

    static std::vector<double> best_of(std::vector<double> distances, const VectorQuery& query) {
        if (query.radius) std::erase_if(distances, [&](double distance) { return distance > *query.radius; });
        std::sort(distances.begin(), distances.end());
        if (!query.radius && distances.size() > query.count) distances.resize(query.count);
        return distances;
    }

    /// The hits' distances, ascending.
    std::vector<double> scanned(const VectorQuery& query) const {
        const ExactDistance from(spec, query.blob);
        std::vector<double> distances;
        for (const auto& entry : documents)
            if (query.filter == nullptr || query.filter->contains(entry.first))
                distances.push_back(distance(from, entry.first));
        return best_of(std::move(distances), query);
    }

    /// The same through the index. It checks what is promised of each candidate.
    std::vector<double> searched(const VectorQuery& query) const {
        const ExactDistance from(spec, query.blob);
        const VectorCandidates found = index.search(query).value();
        EXPECT_TRUE(std::ranges::is_sorted(found.list, {}, &VectorCandidate::lower));
        std::map<uint32_t, int> times;
        std::vector<double> distances;
        for (const VectorCandidate& candidate : found.list) {
            distances.push_back(distance(from, candidate.document));
            EXPECT_LE(candidate.lower, distances.back());
            EXPECT_GE(candidate.upper, distances.back());
            EXPECT_EQ(++times[candidate.document], 1);
            EXPECT_TRUE(query.filter == nullptr || query.filter->contains(candidate.document));
        }
        return best_of(std::move(distances), query);
    }

    /// Over some random queries.
    double recall(VectorQuery query = {.blob = {}, .count = 10}) {
        double wanted = 0, found = 0;
        for (int i = 0; i < 20; ++i) {
            const std::string blob = random_blob();
            query.blob = blob;
            const std::vector<double> best = scanned(query);
            wanted += static_cast<double>(best.size());
            for (const double distance : searched(query)) found += distance <= best.back() ? 1 : 0;
        }
        return found / wanted;
    }

    /// Whether a query goes through the graph.
    bool walks() {
        const SteppedVectorFilter all(0, 1 << 20, 1);
        const std::string blob = random_blob();
        searched({.blob = blob, .count = 1, .filter = &all});
        return !all.was_listed;
    }

    VectorSpec spec;
    VectorIndex index;
    Rng rng{1};
    std::map<uint32_t, std::vector<std::string>> documents;
};

inline constexpr VectorSpec kSmallGraphSpec{
    .has_graph = true, .dimensions = 4, .links = 6, .ef_construction = 24};

}  // namespace torc
