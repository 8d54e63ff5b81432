// A best-first search through a VectorGraph, with the memory that it needs, which is worth keeping.
//
// Thread rule: one thread at a time. The graph must not change during a call.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "search/vector/vector_graph.h"

namespace torc {

/// About so many distances take a millisecond.
inline size_t distances_per_ms(const VectorCoder& coder) {
    return (size_t{8} << 20) / (coder.row_bytes() + 256);
}

class GraphWalk {
  public:
    class Guide {
      public:
        virtual ~Guide() = default;
        /// The search passes through other nodes, but doesn't return them.
        virtual bool wants(uint32_t node) = 0;
        /// Is told how many more distances were measured. If it returns false, the search gives up.
        virtual bool may_go_on(size_t distances) = 0;
    };

    explicit GraphWalk(const VectorGraph& graph) : graph_(graph) {}

    /// Goes greedily from the entry, which must exist, through the levels above `level`.
    NearNode descend(const CodeView& target, unsigned level);
    /// Returns the nearest `ef` wanted nodes that it finds, ascending, or none if it gave up. They are valid
    /// until the next call.
    std::span<const NearNode> search(const CodeView& target, NearNode start, unsigned level, size_t ef,
                                     Guide& guide);

    void forget_visits();
    /// Returns true for the first visit.
    bool visit(uint32_t node) {
        const bool is_first = visits_[node] != round_;
        visits_[node] = round_;
        return is_first;
    }

    size_t bytes() const {
        return visits_.capacity() +
               (open_.capacity() + found_.capacity() + fresh_.capacity()) * sizeof(NearNode);
    }

  private:
    /// Returns the node's neighbours that weren't visited, with their distances.
    std::span<const NearNode> expand(const CodeView& target, uint32_t node, unsigned level);

    const VectorGraph& graph_;
    std::vector<uint8_t> visits_;  // the round of each node's last visit, so that it is seldom cleared
    uint8_t round_ = 0;
    std::vector<NearNode> open_;   // a heap of the nodes to expand, with the nearest on top
    std::vector<NearNode> found_;  // a heap with the farthest on top
    std::vector<NearNode> fresh_;
};

}  // namespace torc
