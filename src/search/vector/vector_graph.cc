#include "search/vector/vector_graph.h"

#include <utility>

#include "base/check.h"

namespace torc {

uint8_t VectorGraph::level_for(uint64_t hash) const {
    uint8_t level = 0;
    for (uint64_t bound = UINT64_MAX / links_; hash < bound && level < kMaxLevel; bound /= links_) ++level;
    return level;
}

void VectorGraph::set_neighbours(uint32_t node, unsigned level, std::span<const uint32_t> neighbours) {
    const auto all = slots(node, level);
    TORC_CHECK(neighbours.size() <= all.size());
    auto* const first = const_cast<uint32_t*>(all.data());
    std::fill(std::ranges::copy(neighbours, first).out, first + all.size(), kNoVectorNode);
}

void VectorGraph::close_ring_behind(uint32_t node) {
    uint32_t& next = lowest_[node];
    while (nodes_[next].state == VectorNodeState::doomed) next = lowest_[next];
}

void VectorGraph::add(uint32_t node) {
    reserve(node);
    std::fill_n(lowest_.row(node), lowest_.width(), kNoVectorNode);
    lowest_[node] = node;
    VectorNode& added = nodes_[node];
    added.has_links = true;
    added.level = level_for(added.hash);
    added.upper_links = kNoVectorNode;
    for (unsigned level = added.level; level > 0; --level) {
        const uint32_t row = unused_upper_ != kNoVectorNode
                                 ? std::exchange(unused_upper_, upper_[unused_upper_])
                                 : upper_.push_back(kNoVectorNode);
        std::fill_n(upper_.row(row), upper_.width(), kNoVectorNode);
        upper_[row] = std::exchange(added.upper_links, row);
    }
}

void VectorGraph::remove(uint32_t node) {
    nodes_[node].has_links = false;
    uint32_t& rows = nodes_[node].upper_links;
    while (rows != kNoVectorNode) {
        const uint32_t row = std::exchange(rows, upper_[rows]);
        upper_[row] = std::exchange(unused_upper_, row);
    }
}

void VectorGraph::clear() {
    lowest_.clear();
    upper_.clear();
    entry_ = unused_upper_ = kNoVectorNode;
    for (uint32_t node = 0; node < nodes_.limit(); ++node) {
        nodes_[node].has_links = false;
        nodes_[node].upper_links = kNoVectorNode;
    }
}

void VectorGraph::measure(const CodeView& origin, std::span<NearNode> nodes) const {
    constexpr size_t kAhead = 2;
    for (const NearNode& near : nodes) nodes_.prefetch_start(near.node);
    for (size_t i = 0; i < std::min(kAhead, nodes.size()); ++i) nodes_.prefetch_code(nodes[i].node);
    for (size_t i = 0; i < nodes.size(); ++i) {
        if (i + kAhead < nodes.size()) nodes_.prefetch_code(nodes[i + kAhead].node);
        nodes[i].estimate = nodes_.coder().estimate(origin, nodes_.code(nodes[i].node));
    }
}

size_t VectorGraph::choose(std::span<const NearNode> candidates, size_t most,
                           std::vector<NearNode>& chosen) const {
    size_t distances = 0;
    for (const NearNode& candidate : candidates) {
        if (chosen.size() >= most) break;
        const CodeView code = nodes_.code(candidate.node);
        const auto covers = [&](const NearNode& other) {
            if (candidate < other) return false;
            ++distances;
            return nodes_.coder().estimate(code, nodes_.code(other.node)) < candidate.estimate;
        };
        if (std::ranges::none_of(chosen, covers)) chosen.push_back(candidate);
    }
    return distances;
}

void VectorGraph::connect(uint32_t from, unsigned level, uint32_t to) {
    const auto all = slots(from, level);
    const auto place =
        std::ranges::find_if(all, [to](uint32_t node) { return node == to || node == kNoVectorNode; });
    if (place != all.end()) {
        const_cast<uint32_t&>(*place) = to;
        return;
    }
    std::vector<NearNode> candidates{{.node = to}}, chosen;
    for (const uint32_t node : all)
        if (lasts(node)) candidates.push_back({.node = node});
    if (candidates.size() <= all.size()) {
        chosen = std::move(candidates);
    } else {
        measure(nodes_.code(from), candidates);
        std::sort(candidates.begin(), candidates.end());
        choose(candidates, all.size(), chosen);
    }
    std::vector<uint32_t> kept(chosen.size());
    std::ranges::transform(chosen, kept.begin(), &NearNode::node);
    set_neighbours(from, level, kept);
}

}  // namespace torc
