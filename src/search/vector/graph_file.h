// A VectorGraph's links as bytes. They hold neither keys nor codes: after loading, a vector claims the node
// that has its hash. Numbers are little-endian.
//
//   piece    u32 size, that many bytes, u64 XXH3 of those, seeded with that of the piece before
//   first    u32 version, u32 type, u32 metric, u32 dimensions, u32 M, u32 number of nodes
//   others   whole nodes, by ascending number
//   node     u8 0 if it isn't in the graph; else u8 1, or 2 if it is doomed, u64 hash, u32 next in the ring,
//            and for each level that its hash gives it, from 0: u32 count, and a u32 for each link
//
// The graph changes between pieces, so a link may lead to a node that was left out. Loading drops such links.
//
// Thread rule: one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "search/vector/vector_graph.h"

namespace torc {

class GraphFileWriter {
  public:
    /// It leaves out the nodes with this VectorNode::saves_before, since the links to them may be missed.
    GraphFileWriter(const VectorSpec& spec, const VectorGraph& graph, uint16_t saves)
        : spec_(spec), graph_(graph), saves_(saves), limit_(graph.nodes().limit()) {}

    /// Returns nothing after the last piece. The graph must not change during the call.
    std::string next_piece();

  private:
    void append_node(uint32_t node, std::string& piece) const;

    const VectorSpec& spec_;
    const VectorGraph& graph_;
    uint16_t saves_;
    uint32_t limit_;
    uint32_t next_ = 0;
    bool has_begun_ = false;
    uint64_t checksum_ = 0;
};

/// Fills an empty graph with unclaimed and doomed nodes. Returns false, and leaves it empty, if the bytes are
/// damaged or of other settings, or if the nodes would take more than `max_bytes`.
bool read_graph_file(const VectorSpec& spec, const std::function<bool(std::span<char>)>& read,
                     uint64_t max_bytes, VectorNodes& nodes, VectorGraph& graph);

}  // namespace torc
