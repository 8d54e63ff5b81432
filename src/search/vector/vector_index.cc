#include "search/vector/vector_index.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <shared_mutex>
#include <vector>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "search/vector/candidate_search.h"
#include "search/vector/graph_file.h"
#include "search/vector/graph_insertion.h"
#include "search/vector/graph_sweep.h"

namespace torc {

struct VectorIndex::State {
    using enum VectorNodeState;

    explicit State(const VectorSpec& settings)
        : spec(settings), nodes(spec), graph(nodes, spec.links), sweep(nodes, graph) {}

    std::shared_lock<std::shared_mutex> read() {
        const std::lock_guard turn(turnstile);
        return std::shared_lock(mutex);
    }

    /// Holds the exclusive lock, and publishes the figures at its end.
    class Writing {
      public:
        explicit Writing(State& state) : state_(state) {
            const std::lock_guard turn(state.turnstile);
            state.mutex.lock();
        }
        Writing(const Writing&) = delete;
        ~Writing() {
            state_.settle();
            state_.mutex.unlock();
        }

      private:
        State& state_;
    };

    /// Borrows a GraphWalk from the idle ones.
    class Walking {
      public:
        explicit Walking(State& state) : state_(state) {
            const std::lock_guard lock(state.walks_mutex);
            if (state.idle_walks.empty()) {
                walk_ = std::make_unique<GraphWalk>(state.graph);
            } else {
                walk_ = std::move(state.idle_walks.back());
                state.idle_walks.pop_back();
            }
            bytes_before_ = walk_->bytes();
        }
        Walking(const Walking&) = delete;
        ~Walking() {
            state_.walk_bytes += walk_->bytes() - bytes_before_;
            const std::lock_guard lock(state_.walks_mutex);
            state_.idle_walks.push_back(std::move(walk_));
        }
        GraphWalk& operator*() const { return *walk_; }

      private:
        State& state_;
        std::unique_ptr<GraphWalk> walk_;
        size_t bytes_before_ = 0;
    };

    void settle();
    uint32_t node_for(const PreparedVector& vector);
    void release(uint32_t node);
    bool sweep_step(size_t distances);
    uint32_t take_waiting();
    size_t link_one();

    enum class Phase : uint8_t {
        ready,
        loading,
        mending,  // links still lead to nodes that were never claimed, and so have no code
    };

    const VectorSpec spec;

    // glibc's shared lock prefers readers. A writer that waits in the turnstile keeps new ones out.
    std::mutex turnstile;
    std::shared_mutex mutex;
    VectorNodes nodes;
    NumberMultimap nodes_of_document, documents_of_node;
    VectorGraph graph;
    GraphSweep sweep;
    Phase phase = Phase::ready;
    uint16_t saves = 0;

    std::mutex sweeper;             // is taken before `mutex`
    std::mutex linking_mutex;       // is needed only under the shared lock
    std::vector<uint32_t> linking;  // the waiting nodes whose neighbours some thread is finding
    std::mutex walks_mutex;
    std::vector<std::unique_ptr<GraphWalk>> idle_walks;

    std::atomic<uint64_t> vectors = 0, bytes = sizeof(State), walk_bytes = 0, spare_bytes = 0, to_link = 0,
                          to_sweep = 0, graph_changes = 0;
};

void VectorIndex::State::settle() {
    if (nodes.limit() == 0) graph.clear();
    if (phase == Phase::mending && !sweep.is_relinking()) phase = Phase::ready;
    const uint64_t of_nodes = nodes.bytes() + graph.bytes() + documents_of_node.bytes();
    const uint64_t spare = nodes.count(unused) + nodes.count(dead) + nodes.count(doomed);
    constexpr auto kRelaxed = std::memory_order_relaxed;
    vectors.store(nodes_of_document.pairs(), kRelaxed);
    bytes.store(sizeof(State) + of_nodes + nodes_of_document.bytes(), kRelaxed);
    spare_bytes.store(spare == 0 ? 0 : of_nodes / nodes.limit() * spare, kRelaxed);
    to_link.store(phase == Phase::loading ? 0 : nodes.count(waiting), kRelaxed);
    to_sweep.store(phase == Phase::loading ? 0 : sweep.backlog(), kRelaxed);
}

uint32_t VectorIndex::State::node_for(const PreparedVector& vector) {
    TORC_CHECK(vector.code.size() == sizeof(CodeHead) + nodes.coder().row_bytes());
    const CodeView code = CodeView::of(vector.code);
    uint32_t node = nodes.find(vector.hash, code);
    if (node == kNoVectorNode) {
        node = nodes.add(vector.hash, !spec.has_graph ? flat : code.head.is_measurable() ? waiting : apart);
        nodes.set_code(node, code);
        // The links count from now on. They are made much later, and beginning with the highest number.
        if (spec.has_graph) graph.reserve(node);
    } else if (nodes[node].state == unclaimed || nodes[node].state == dead) {
        nodes.set_code(node, code);
        nodes.set_state(node, linked);
    }
    return node;
}

/// The node has lost its last document. If a thread is linking it, that thread removes it.
void VectorIndex::State::release(uint32_t node) {
    if (nodes[node].state == linked)
        nodes.set_state(node, dead);
    else if (!std::ranges::contains(linking, node))
        nodes.remove(node);
}

bool VectorIndex::State::sweep_step(size_t distances) {
    if (to_sweep == 0) return false;
    const std::unique_lock only_sweeper(sweeper, std::try_to_lock);
    if (!only_sweeper) return false;
    const GraphSweep::Step step = [&] {
        const auto reading = read();
        return sweep.plan(distances, *Walking(*this));
    }();
    const Writing writing(*this);
    graph_changes += sweep.apply(step);
    return true;
}

uint32_t VectorIndex::State::take_waiting() {
    const std::lock_guard lock(linking_mutex);
    for (uint32_t at = nodes.count(waiting); at-- > 0;) {
        const uint32_t node = nodes.list(waiting)[at];
        if (!std::ranges::contains(linking, node)) return linking.emplace_back(node);
    }
    return kNoVectorNode;
}

/// Returns how many distances it took, or 0 if no node can be linked now.
size_t VectorIndex::State::link_one() {
    if (to_link == 0) return 0;
    auto reading = read();
    const uint32_t node = phase == Phase::ready ? take_waiting() : kNoVectorNode;
    if (node == kNoVectorNode) return 0;
    GraphInsertion insertion(graph, node, spec.ef_construction, *Walking(*this));
    reading.unlock();

    const Writing writing(*this);
    std::erase(linking, node);
    if (!documents_of_node.has(node)) {
        nodes.remove(node);
    } else if (insertion.apply(graph)) {
        nodes.set_state(node, linked);
        nodes[node].saves_before = saves;
        ++graph_changes;
    }
    return insertion.distances() + 1;
}

VectorIndex::VectorIndex(const VectorSpec& spec) : state_(std::make_unique<State>(spec)) {}

VectorIndex::~VectorIndex() = default;

PreparedVector VectorIndex::prepare(std::string_view blob) const {
    std::string code = state_->nodes.coder().encode(blob);
    const uint64_t hash = hash64(code, 0);
    return {hash, std::move(code)};
}

void VectorIndex::set(uint32_t document, std::span<const PreparedVector> vectors) {
    State& state = *state_;
    const State::Writing writing(state);
    std::vector<uint32_t> before, after;
    state.nodes_of_document.for_each(document, [&](uint32_t node) { before.push_back(node); });
    after.reserve(vectors.size());
    for (const PreparedVector& vector : vectors) {
        after.push_back(state.node_for(vector));
        state.nodes_of_document.insert(document, after.back());
        state.documents_of_node.insert(after.back(), document);
    }
    std::ranges::sort(after);
    for (const uint32_t node : before) {
        if (std::ranges::binary_search(after, node)) continue;
        state.nodes_of_document.erase(document, node);
        state.documents_of_node.erase(node, document);
        if (!state.documents_of_node.has(node)) state.release(node);
    }
}

Result<VectorCandidates> VectorIndex::search(const VectorQuery& query) const {
    State& state = *state_;
    const QueryCode code = state.nodes.coder().encode_query(query.blob);
    const State::Walking walking(state);
    const auto reading = state.read();
    GraphWalk* const walk = state.phase == State::Phase::ready ? &*walking : nullptr;
    return find_candidates({state.spec, state.nodes, state.nodes_of_document, state.documents_of_node, walk},
                           query, code);
}

bool VectorIndex::link_step() {
    State& state = *state_;
    const size_t budget = distances_per_ms(state.nodes.coder());
    // Sweeping and linking share the step, so that neither starves the other.
    const bool has_swept = state.sweep_step(budget / 2);
    for (size_t spent = has_swept ? budget / 2 : 0; spent < budget;) {
        const size_t distances = state.link_one();
        if (distances == 0) return has_swept;
        spent += distances;
    }
    return true;
}

Result<void> VectorIndex::save(const std::function<Result<void>(std::string_view)>& write) const {
    State& state = *state_;
    if (!state.spec.has_graph) return {};
    GraphFileWriter writer = [&] {
        const State::Writing writing(state);
        return GraphFileWriter(state.spec, state.graph, ++state.saves);
    }();
    for (;;) {
        const std::string piece = [&] {
            const auto reading = state.read();
            return writer.next_piece();
        }();
        if (piece.empty()) return {};
        if (auto written = write(piece); !written) return written;
    }
}

bool VectorIndex::load(const std::function<bool(std::span<char>)>& read, uint64_t max_bytes) {
    State& state = *state_;
    if (!state.spec.has_graph) return true;
    const State::Writing writing(state);
    TORC_CHECK(state.nodes.limit() == 0);
    if (!read_graph_file(state.spec, read, max_bytes, state.nodes, state.graph)) return false;
    state.phase = State::Phase::loading;
    return true;
}

void VectorIndex::end_loading() {
    State& state = *state_;
    const State::Writing writing(state);
    if (state.phase != State::Phase::loading) return;
    state.sweep.begin();
    state.phase = State::Phase::mending;
}

VectorIndex::Figures VectorIndex::figures() const {
    const State& state = *state_;
    return {.vectors = state.vectors,
            .bytes = state.bytes + state.walk_bytes,
            .spare_bytes = state.spare_bytes,
            .unlinked = state.to_link + state.to_sweep,
            .graph_changes = state.graph_changes};
}

}  // namespace torc
