// Gives a node its place in a VectorGraph, in two steps. The first does most of the work and only reads. The
// graph may change before the second.
//
// Thread rule: one thread.
#pragma once

#include <cstdint>
#include <vector>

#include "search/vector/graph_walk.h"

namespace torc {

class GraphInsertion {
  public:
    /// Finds the neighbours.
    GraphInsertion(const VectorGraph& graph, uint32_t node, uint32_t ef, GraphWalk& walk);

    size_t distances() const { return distances_; }
    /// Writes the links. Returns false, and changes nothing, if all neighbours have left since.
    bool apply(VectorGraph& graph);

  private:
    uint32_t node_;
    std::vector<std::vector<uint32_t>> neighbours_;  // by level, nearest first
    size_t distances_ = 0;
};

}  // namespace torc
