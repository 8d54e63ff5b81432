// A hierarchical navigable small world (Malkov and Yashunin 2018) over a field's nodes. A node has up to M
// links on each of its upper levels, and 2 M on level 0.
//
// Pruning can take away the last link to a node. So one link of level 0 is set aside for a ring through all
// nodes, which a new node joins behind its nearest neighbour. Thus every node can be reached from every
// other.
//
// Thread rule: as a standard container.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "search/vector/chunked_rows.h"
#include "search/vector/vector_nodes.h"

namespace torc {

struct NearNode {
    float estimate = 0;  // VectorCoder::estimate()
    uint32_t node = 0;

    friend bool operator<(const NearNode& a, const NearNode& b) { return a.estimate < b.estimate; }
};

class VectorGraph {
  public:
    VectorGraph(VectorNodes& nodes, uint32_t links)
        : nodes_(nodes), links_(std::max(links, 2U)), lowest_(2 * links_), upper_(1 + links_) {}

    const VectorNodes& nodes() const { return nodes_; }
    /// M.
    uint32_t links() const { return links_; }
    size_t bytes() const { return lowest_.bytes() + upper_.bytes(); }
    /// The highest level of the node with that hash. One in M reaches the next.
    uint8_t level_for(uint64_t hash) const;

    /// Where searches begin, or kNoVectorNode.
    uint32_t entry() const { return entry_; }
    void set_entry(uint32_t node) { entry_ = node; }
    /// Whether links to this node may be added.
    bool lasts(uint32_t node) const {
        return node < nodes_.limit() &&
               (nodes_[node].state == VectorNodeState::linked || nodes_[node].state == VectorNodeState::dead);
    }

    /// The node's links, without that of the ring. The first kNoVectorNode ends them.
    std::span<const uint32_t> slots(uint32_t node, unsigned level) const {
        if (level == 0) return {lowest_.row(node) + 1, lowest_.width() - 1};
        uint32_t row = nodes_[node].upper_links;
        while (--level > 0) row = upper_[row];
        return {upper_.row(row) + 1, links_};
    }
    std::span<const uint32_t> neighbours(uint32_t node, unsigned level) const {
        const auto all = slots(node, level);
        return {all.begin(), std::ranges::find(all, kNoVectorNode)};
    }
    void set_neighbours(uint32_t node, unsigned level, std::span<const uint32_t> neighbours);
    uint32_t next_in_ring(uint32_t node) const { return lowest_[node]; }
    void set_next_in_ring(uint32_t node, uint32_t next) { lowest_[node] = next; }
    /// Takes the doomed nodes behind `node` out of the ring.
    void close_ring_behind(uint32_t node);

    /// Allocates the links of level 0 for all nodes up to this one.
    void reserve(uint32_t node) {
        while (lowest_.size() <= node) lowest_.push_back(kNoVectorNode);
    }
    /// Gives the node its levels, without links.
    void add(uint32_t node);
    /// No lasting node may link to it.
    void remove(uint32_t node);
    /// Forgets all links.
    void clear();

    /// The paper's heuristic: adds those of the ascending `candidates` to `chosen` that are nearer to their
    /// origin than to any nearer chosen one, until it has `most`. Returns how many distances that took.
    size_t choose(std::span<const NearNode> candidates, size_t most, std::vector<NearNode>& chosen) const;
    /// Adds one link. If there is no room, the heuristic decides which links stay.
    void connect(uint32_t from, unsigned level, uint32_t to);
    /// Measures the nodes' distances from `origin`.
    void measure(const CodeView& origin, std::span<NearNode> nodes) const;

  private:
    static constexpr uint8_t kMaxLevel = 24;

    VectorNodes& nodes_;
    uint32_t links_;
    uint32_t entry_ = kNoVectorNode;
    ChunkedRows<uint32_t> lowest_;  // by node: the next in the ring, then the links
    ChunkedRows<uint32_t> upper_;   // the row of the next higher level, then the links
    uint32_t unused_upper_ = kNoVectorNode;
};

}  // namespace torc
