#include "search/vector/graph_sweep.h"

#include <algorithm>

namespace torc {

bool GraphSweep::is_due() const {
    const uint64_t dead = nodes_.count(VectorNodeState::dead);
    return dead > 0 && dead * kLinkedPerDead >= nodes_.count(VectorNodeState::linked);
}

uint64_t GraphSweep::backlog() const {
    return nodes_.count(VectorNodeState::doomed) + (is_due() ? nodes_.count(VectorNodeState::dead) : 0);
}

void GraphSweep::begin() {
    using enum VectorNodeState;
    for (const VectorNodeState state : {dead, unclaimed})
        while (nodes_.count(state) > 0) nodes_.set_state(nodes_.any(state), doomed);
    if (nodes_.count(doomed) == 0) return;
    if (nodes_.count(doomed) <= kMaxDeadPerLinked * nodes_.count(linked)) {
        next_ = 0;
        highest_ = kNoVectorNode;
        return;
    }
    graph_.clear();
    for (uint32_t node = 0; node < nodes_.limit(); ++node)
        if (nodes_[node].state == linked) nodes_.set_state(node, waiting);
}

/// It never measures a doomed node, because an unclaimed one has no code.
std::vector<uint32_t> GraphSweep::find_replacements(uint32_t node, unsigned level, GraphWalk& walk,
                                                    size_t& distances) const {
    std::vector<NearNode> chosen, candidates;
    std::vector<uint32_t> doomed;
    const auto sort_out = [&](uint32_t from, std::vector<NearNode>& lasting) {
        for (const uint32_t neighbour : graph_.neighbours(from, level)) {
            if (!walk.visit(neighbour)) continue;
            if (is_doomed(neighbour))
                doomed.push_back(neighbour);
            else
                lasting.push_back({.node = neighbour});
        }
    };
    walk.forget_visits();
    walk.visit(node);
    sort_out(node, chosen);
    // Where most nodes are doomed, it looks behind the doomed neighbours' doomed neighbours too.
    const size_t lost = doomed.size(), wanted = 2 * graph_.links(), most_passed = 8 * graph_.links();
    for (size_t at = 0; at < doomed.size(); ++at) {
        if (at >= lost && (at >= most_passed || chosen.size() + candidates.size() >= wanted)) break;
        sort_out(doomed[at], candidates);
    }

    const CodeView code = nodes_.code(node);
    graph_.measure(code, chosen);
    graph_.measure(code, candidates);
    std::sort(candidates.begin(), candidates.end());
    const size_t kept = chosen.size();
    distances += kept + candidates.size() + graph_.choose(candidates, kept + lost, chosen);
    std::vector<uint32_t> added;
    for (size_t at = kept; at < chosen.size(); ++at) added.push_back(chosen[at].node);
    return added;
}

GraphSweep::Step GraphSweep::plan(size_t distances, GraphWalk& walk) const {
    Step step{.repairs = {}, .end = next_, .highest = highest_};
    if (!is_relinking()) return step;
    for (size_t done = 0; done <= distances && step.end < nodes_.limit(); ++step.end, ++done) {
        const uint32_t node = step.end;
        if (!graph_.lasts(node)) continue;
        if (step.highest == kNoVectorNode || nodes_[node].level > nodes_[step.highest].level)
            step.highest = node;
        for (unsigned level = 0; level <= nodes_[node].level; ++level) {
            if (std::ranges::any_of(graph_.neighbours(node, level),
                                    [&](uint32_t to) { return is_doomed(to); }))
                step.repairs.push_back({node, level, find_replacements(node, level, walk, done)});
            else if (level == 0 && is_doomed(graph_.next_in_ring(node)))
                step.repairs.push_back({node, level, {}});
        }
    }
    return step;
}

void GraphSweep::relink(const Step& step) {
    std::vector<uint32_t> kept;
    for (const auto& [node, level, added] : step.repairs) {
        graph_.close_ring_behind(node);
        kept.clear();
        for (const uint32_t neighbour : graph_.neighbours(node, level))
            if (!is_doomed(neighbour)) kept.push_back(neighbour);
        graph_.set_neighbours(node, level, kept);
        for (const uint32_t neighbour : added) {
            graph_.connect(node, level, neighbour);
            graph_.connect(neighbour, level, node);
        }
    }
    highest_ = step.highest;
    next_ = step.end < nodes_.limit() ? step.end : kNoVectorNode;
    if (!is_relinking() && is_doomed(graph_.entry())) graph_.set_entry(highest_);
}

size_t GraphSweep::apply(const Step& step) {
    if (is_relinking()) {
        if (step.end != kNoVectorNode) relink(step);
        return 0;
    }
    size_t removed = 0;
    for (; removed < kRemovalsPerStep && nodes_.count(VectorNodeState::doomed) > 0; ++removed) {
        const uint32_t node = nodes_.any(VectorNodeState::doomed);
        graph_.remove(node);
        nodes_.remove(node);
    }
    if (removed == 0 && is_due()) begin();
    return removed;
}

}  // namespace torc
