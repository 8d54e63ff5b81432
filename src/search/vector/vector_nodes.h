// The distinct codes of a field, by number and by hash. Equal vectors share one node, so they can't crowd a
// graph, and a vector that returns soon finds its old place.
//
// Thread rule: as a standard container.
#pragma once

#include <array>
#include <cstdint>

#include "search/vector/chunked_rows.h"
#include "search/vector/vector_code.h"

namespace torc {

inline constexpr uint32_t kNoVectorNode = UINT32_MAX;

enum class VectorNodeState : uint8_t {
    unused,
    apart,      // is in a field with a graph, but isn't measurable
    waiting,    // for a place in the graph
    dead,       // is in the graph, and has no document
    doomed,     // was dead or unclaimed, and is being swept out of the graph; it gets no new links
    unclaimed,  // came from a file, and has no code yet
    // No list is kept of these two.
    linked,
    flat,  // is in a field without a graph
};

struct VectorNode {
    CodeHead head;
    uint64_t hash = 0;
    uint32_t next_in_bucket = kNoVectorNode;
    uint32_t place_in_list = 0;
    VectorNodeState state = VectorNodeState::flat;
    // These belong to the graph.
    bool has_links : 1 = false;
    uint8_t level : 7 = 0;
    uint16_t saves_before = 0;  // how many saves had begun when it was linked
    uint32_t upper_links = kNoVectorNode;
};

class VectorNodes {
  public:
    explicit VectorNodes(const VectorSpec& spec) : coder_(spec), elements_(coder_.row_bytes()) {}

    const VectorCoder& coder() const { return coder_; }
    /// All numbers are below this.
    uint32_t limit() const { return nodes_.size(); }
    uint32_t count(VectorNodeState state) const { return counts_[static_cast<size_t>(state)]; }
    /// The nodes in that state, in no order.
    const ChunkedRows<uint32_t>& list(VectorNodeState state) const {
        return lists_[static_cast<size_t>(state)];
    }
    /// One of them, or kNoVectorNode.
    uint32_t any(VectorNodeState state) const {
        return count(state) == 0 ? kNoVectorNode : list(state)[count(state) - 1];
    }
    size_t bytes() const;

    VectorNode& operator[](uint32_t node) { return nodes_[node]; }
    const VectorNode& operator[](uint32_t node) const { return nodes_[node]; }
    CodeView code(uint32_t node) const { return {nodes_[node].head, elements_.row(node)}; }

    /// Fetches enough of a node for the processor to look up its pages.
    [[gnu::always_inline]] void prefetch_start(uint32_t node) const {
        __builtin_prefetch(&nodes_[node]);
        __builtin_prefetch(elements_.row(node));
    }
    [[gnu::always_inline]] void prefetch_code(uint32_t node) const {
        const char* const elements = elements_.row(node);
        const size_t bytes = std::min(elements_.width(), kMaxPrefetchBytes);
        for (size_t at = 64; at < bytes; at += 64) __builtin_prefetch(elements + at);
    }

    /// Returns the node with that code, or an unclaimed one with that hash, or kNoVectorNode.
    uint32_t find(uint64_t hash, const CodeView& code) const;
    /// Returns the new node, which has no code yet. Without unused nodes, its number is limit().
    uint32_t add(uint64_t hash, VectorNodeState state);
    void set_code(uint32_t node, const CodeView& code);
    /// Not to `unused`.
    void set_state(uint32_t node, VectorNodeState state);
    /// The memory is kept for new nodes, until the last one is removed.
    void remove(uint32_t node);
    void clear();

  private:
    /// The processor's own prefetcher takes over in longer codes.
    static constexpr size_t kMaxPrefetchBytes = 1536;
    static constexpr size_t kLists = static_cast<size_t>(VectorNodeState::linked);

    uint32_t bucket_of(uint64_t hash) const;
    void add_to_bucket(uint32_t node);
    void add_bucket();
    void enter(uint32_t node, VectorNodeState state);

    VectorCoder coder_;
    ChunkedRows<VectorNode> nodes_;
    ChunkedRows<char> elements_;
    ChunkedRows<uint32_t> buckets_;  // one for each node, by linear hashing (Litwin 1980)
    ChunkedRows<uint32_t> lists_[kLists];
    std::array<uint32_t, kLists + 2> counts_ = {};
};

}  // namespace torc
