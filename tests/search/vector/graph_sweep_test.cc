#include "search/vector/graph_sweep.h"

#include <optional>

#include "search/vector/graph_insertion.h"
#include "tests/search/vector/vector_model.h"

namespace torc {
namespace {
namespace graph_sweep_test_cc {

using enum VectorNodeState;

/// No link may dangle, and the ring must pass all lasting nodes.
void check_graph(const VectorGraph& graph, bool may_reach_doomed) {
    const VectorNodes& nodes = graph.nodes();
    const auto is_valid = [&](uint32_t node) {
        return graph.lasts(node) || (may_reach_doomed && nodes[node].state == doomed);
    };
    const uint32_t lasting = nodes.count(linked) + nodes.count(dead);
    ASSERT_EQ(graph.entry() == kNoVectorNode, lasting == 0);
    if (lasting == 0) return;
    ASSERT_TRUE(is_valid(graph.entry()));
    uint32_t start = graph.entry();
    while (!graph.lasts(start)) start = graph.next_in_ring(start);
    uint32_t passed = 0, node = start;
    do {
        ASSERT_TRUE(is_valid(node));
        passed += graph.lasts(node) ? 1 : 0;
        ASSERT_LE(passed, lasting);
        for (unsigned level = 0; level <= nodes[node].level; ++level)
            for (const uint32_t to : graph.neighbours(node, level))
                ASSERT_TRUE(to != node && is_valid(to) && nodes[to].level >= level);
        node = graph.next_in_ring(node);
    } while (node != start);
    ASSERT_EQ(passed, lasting);
}

TEST(GraphSweep, TheGraphStaysWholeHoweverStepsInterleave) {
    const VectorSpec spec{.has_graph = true, .dimensions = 2, .links = 2};
    VectorNodes nodes(spec);
    VectorGraph graph(nodes, spec.links);
    GraphSweep sweep(nodes, graph);
    GraphWalk walk(graph);
    Rng rng(1);
    std::vector<std::optional<std::pair<uint32_t, GraphInsertion>>> insertions(3);
    std::optional<GraphSweep::Step> step;
    size_t removed = 0, retried = 0;
    for (int round = 0; round < 6000 && !HasFatalFailure(); ++round) {
        auto& insertion = insertions[rng.below(insertions.size())];
        if (rng.one_in(2) && step) {
            removed += sweep.apply(*std::exchange(step, std::nullopt));
        } else if (rng.one_in(2) && !step) {
            step = sweep.plan(rng.below(200), walk);
        } else if (rng.one_in(30)) {
            const uint64_t odds = rng.one_in(10) ? 1 : 2 + rng.below(20);
            for (uint32_t node = 0; node < nodes.limit(); ++node)
                if (nodes[node].state == linked && rng.one_in(odds)) nodes.set_state(node, dead);
        } else if (insertion) {
            const bool is_linked = insertion->second.apply(graph);
            nodes.set_state(insertion->first, is_linked ? linked : waiting);
            retried += is_linked ? 0 : 1;
            insertion.reset();
        } else {
            if (nodes.count(waiting) == 0) {
                const std::string code = nodes.coder().encode(random_vector_blob(spec, rng));
                nodes.set_code(nodes.add(rng.next(), waiting), CodeView::of(code));
            }
            const uint32_t node = nodes.any(waiting);
            nodes.set_state(node, apart);  // so that no other insertion takes it
            insertion.emplace(node, GraphInsertion(graph, node, 4, walk));
        }
        check_graph(graph, sweep.is_relinking());
    }
    EXPECT_GT(removed, 500U);
    EXPECT_GT(retried, 0U);
}

}  // namespace graph_sweep_test_cc
}  // namespace
}  // namespace torc
