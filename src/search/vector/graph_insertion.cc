#include "search/vector/graph_insertion.h"

#include <algorithm>

namespace torc {
namespace {
namespace graph_insertion_cc {

class LastingNodes final : public GraphWalk::Guide {
  public:
    LastingNodes(const VectorGraph& graph, size_t& distances) : graph_(graph), distances_(distances) {}

    bool wants(uint32_t node) override { return graph_.lasts(node); }
    bool may_go_on(size_t distances) override {
        distances_ += distances;
        return true;
    }

  private:
    const VectorGraph& graph_;
    size_t& distances_;
};

}  // namespace graph_insertion_cc
}  // namespace

GraphInsertion::GraphInsertion(const VectorGraph& graph, uint32_t node, uint32_t ef, GraphWalk& walk)
    : node_(node), neighbours_(1) {
    if (graph.entry() == kNoVectorNode) return;
    const VectorNodes& nodes = graph.nodes();
    const CodeView code = nodes.code(node);
    const unsigned top = std::min<unsigned>(graph.level_for(nodes[node].hash), nodes[graph.entry()].level);
    neighbours_.resize(top + 1);
    graph_insertion_cc::LastingNodes guide(graph, distances_);
    NearNode start = walk.descend(code, top);
    for (unsigned level = top + 1; level-- > 0;) {
        const auto found = walk.search(code, start, level, std::max(ef, graph.links()), guide);
        if (!found.empty()) start = found.front();
        std::vector<NearNode> chosen;
        distances_ += graph.choose(found, graph.links(), chosen);
        for (const NearNode& near : chosen) neighbours_[level].push_back(near.node);
    }
}

bool GraphInsertion::apply(VectorGraph& graph) {
    const VectorNodes& nodes = graph.nodes();
    // A neighbour's number may even belong to another node by now.
    for (size_t level = 0; level < neighbours_.size(); ++level)
        std::erase_if(neighbours_[level],
                      [&](uint32_t node) { return !graph.lasts(node) || nodes[node].level < level; });
    if (neighbours_[0].empty() && graph.entry() != kNoVectorNode) return false;

    graph.add(node_);
    for (unsigned level = 0; level < neighbours_.size(); ++level) {
        graph.set_neighbours(node_, level, neighbours_[level]);
        for (const uint32_t neighbour : neighbours_[level]) graph.connect(neighbour, level, node_);
    }
    if (!neighbours_[0].empty()) {
        const uint32_t nearest = neighbours_[0].front();
        graph.close_ring_behind(nearest);
        graph.set_next_in_ring(node_, graph.next_in_ring(nearest));
        graph.set_next_in_ring(nearest, node_);
    }
    if (graph.entry() == kNoVectorNode || nodes[node_].level > nodes[graph.entry()].level)
        graph.set_entry(node_);
    return true;
}

}  // namespace torc
