// Takes dead nodes out of a VectorGraph, as in FreshDiskANN (Singh and others 2021). No node knows which
// others link to it, which saves memory. So dead nodes stay, and searches pass through them, until there are
// enough to pay for a pass over all links. That pass replaces each link to them by links to their neighbours.
//
// Thread rule: the const methods only read the graph. One thread at a time takes the steps.
#pragma once

#include <cstdint>
#include <vector>

#include "search/vector/graph_walk.h"

namespace torc {

class GraphSweep {
  public:
    /// A sweep is due when one node is dead for so many linked ones.
    static constexpr uint64_t kLinkedPerDead = 32;
    /// With more dead nodes for each linked one, building the graph anew is cheaper and better.
    static constexpr uint64_t kMaxDeadPerLinked = 4;

    GraphSweep(VectorNodes& nodes, VectorGraph& graph) : nodes_(nodes), graph_(graph) {}

    /// How many nodes the running sweep and a due one have to remove.
    uint64_t backlog() const;
    /// Whether links may still lead to doomed nodes.
    bool is_relinking() const { return next_ != kNoVectorNode; }
    /// Dooms the dead and the unclaimed nodes. No sweep may be relinking.
    void begin();

    struct Step {
        struct Repair {
            uint32_t node = 0;
            unsigned level = 0;
            std::vector<uint32_t> added;
        };
        std::vector<Repair> repairs;
        uint32_t end = 0;  // of the nodes that were examined
        uint32_t highest = kNoVectorNode;
    };
    /// Does the reading part of a step, within about so many distances.
    Step plan(size_t distances, GraphWalk& walk) const;
    /// Nodes may have been inserted since plan(). Returns how many it has removed.
    size_t apply(const Step& step);

  private:
    static constexpr size_t kRemovalsPerStep = 2048;

    bool is_due() const;
    bool is_doomed(uint32_t node) const { return nodes_[node].state == VectorNodeState::doomed; }
    std::vector<uint32_t> find_replacements(uint32_t node, unsigned level, GraphWalk& walk,
                                            size_t& distances) const;
    void relink(const Step& step);

    VectorNodes& nodes_;
    VectorGraph& graph_;
    uint32_t next_ = kNoVectorNode;     // to examine
    uint32_t highest_ = kNoVectorNode;  // of the examined nodes; it succeeds a doomed entry
};

}  // namespace torc
