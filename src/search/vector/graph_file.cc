#include "search/vector/graph_file.h"

#include <vector>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {
namespace graph_file_cc {

constexpr uint32_t kVersion = 1;
constexpr size_t kPieceBytes = 128 << 10;  // a piece ends with the node that crosses this
constexpr size_t kMaxPieceBytes = 4 << 20;
enum Kind : uint8_t { kAbsent = 0, kPresent = 1, kDoomed = 2 };

std::string settings_of(const VectorSpec& spec) {
    std::string bytes;
    for (const uint32_t number : {kVersion, static_cast<uint32_t>(spec.type),
                                  static_cast<uint32_t>(spec.metric), spec.dimensions, spec.links})
        append_le(bytes, number);
    return bytes;
}

class Loader {
  public:
    Loader(const std::function<bool(std::span<char>)>& read, VectorNodes& nodes, VectorGraph& graph)
        : read_(read), nodes_(nodes), graph_(graph) {}

    bool load(const VectorSpec& spec, uint64_t max_bytes) {
        const std::string settings = settings_of(spec);
        if (!read_piece() || piece_.size() != settings.size() + 4 || !piece_.starts_with(settings))
            return false;
        const auto limit = load_le<uint32_t>(&piece_[settings.size()]);
        const uint64_t node_bytes =
            sizeof(VectorNode) + nodes_.coder().row_bytes() + 2 * sizeof(uint32_t) * (graph_.links() + 1);
        if (limit * node_bytes > max_bytes) return false;
        while (nodes_.limit() < limit) {
            if (!read_piece() || piece_.empty()) return false;
            for (ByteReader reader(piece_); !reader.at_end();)
                if (nodes_.limit() == limit || !read_node(reader)) return false;
        }
        for (const uint32_t node : absent_) nodes_.remove(node);
        drop_bad_links();
        mend_ring();
        return true;
    }

  private:
    bool read_piece() {
        char size[4], checksum[8];
        if (!read_(size) || load_le<uint32_t>(size) > kMaxPieceBytes) return false;
        piece_.resize(load_le<uint32_t>(size));
        if (!read_(piece_) || !read_(checksum)) return false;
        checksum_ = hash64(piece_, checksum_);
        return checksum_ == load_le<uint64_t>(checksum);
    }

    bool read_node(ByteReader& reader) {
        const auto kind = reader.fixed<uint8_t>();
        if (kind == kAbsent) {
            // It holds its number until all are read. As a hash, that number spreads such nodes evenly.
            absent_.push_back(nodes_.add(nodes_.limit(), VectorNodeState::flat));
            return true;
        }
        if (kind > kDoomed) return false;
        const uint32_t node = nodes_.add(
            reader.fixed<uint64_t>(), kind == kDoomed ? VectorNodeState::doomed : VectorNodeState::unclaimed);
        graph_.add(node);
        graph_.set_next_in_ring(node, reader.fixed<uint32_t>());
        for (unsigned level = 0; level <= nodes_[node].level; ++level) {
            const auto count = reader.fixed<uint32_t>();
            if (count > graph_.slots(node, level).size()) return false;
            links_.resize(count);
            for (uint32_t& link : links_) link = reader.fixed<uint32_t>();
            graph_.set_neighbours(node, level, links_);
        }
        return reader.ok();
    }

    bool is_present(uint32_t node) const {
        return node < nodes_.limit() && nodes_[node].state != VectorNodeState::unused;
    }

    void drop_bad_links() {
        for (uint32_t node = 0; node < nodes_.limit(); ++node) {
            if (!is_present(node)) continue;
            for (unsigned level = 0; level <= nodes_[node].level; ++level) {
                links_.clear();
                for (const uint32_t to : graph_.neighbours(node, level)) {
                    if (to != node && is_present(to) && nodes_[to].level >= level) links_.push_back(to);
                }
                graph_.set_neighbours(node, level, links_);
            }
            if (graph_.entry() == kNoVectorNode || nodes_[node].level > nodes_[graph_.entry()].level)
                graph_.set_entry(node);
        }
    }

    /// Joins whatever stretches of the ring the file has.
    void mend_ring() {
        std::vector<bool> is_joined(nodes_.limit());
        uint32_t first = kNoVectorNode, last = kNoVectorNode;
        for (uint32_t start = 0; start < nodes_.limit(); ++start) {
            for (uint32_t node = start; is_present(node) && !is_joined[node];
                 node = graph_.next_in_ring(node)) {
                is_joined[node] = true;
                if (first == kNoVectorNode)
                    first = node;
                else
                    graph_.set_next_in_ring(last, node);
                last = node;
            }
        }
        if (first != kNoVectorNode) graph_.set_next_in_ring(last, first);
    }

    const std::function<bool(std::span<char>)>& read_;
    VectorNodes& nodes_;
    VectorGraph& graph_;
    std::string piece_;
    uint64_t checksum_ = 0;
    std::vector<uint32_t> absent_, links_;
};

}  // namespace graph_file_cc
}  // namespace

void GraphFileWriter::append_node(uint32_t node, std::string& piece) const {
    using namespace graph_file_cc;
    const VectorNodes& nodes = graph_.nodes();
    Kind kind = kAbsent;
    if (node < nodes.limit() && nodes[node].has_links && nodes[node].saves_before != saves_)
        kind = nodes[node].state == VectorNodeState::doomed ? kDoomed : kPresent;
    append_le<uint8_t>(piece, kind);
    if (kind == kAbsent) return;
    append_le(piece, nodes[node].hash);
    append_le(piece, graph_.next_in_ring(node));
    for (unsigned level = 0; level <= nodes[node].level; ++level) {
        const auto links = graph_.neighbours(node, level);
        append_le(piece, static_cast<uint32_t>(links.size()));
        piece.append(reinterpret_cast<const char*>(links.data()), links.size_bytes());
    }
}

std::string GraphFileWriter::next_piece() {
    if (has_begun_ && next_ == limit_) return {};
    std::string piece(sizeof(uint32_t), '\0');
    if (has_begun_) {
        while (next_ < limit_ && piece.size() < graph_file_cc::kPieceBytes) append_node(next_++, piece);
    } else {
        piece += graph_file_cc::settings_of(spec_);
        append_le(piece, limit_);
        has_begun_ = true;
    }
    const auto body = std::string_view(piece).substr(sizeof(uint32_t));
    store_le(piece.data(), static_cast<uint32_t>(body.size()));
    checksum_ = hash64(body, checksum_);
    append_le(piece, checksum_);
    return piece;
}

bool read_graph_file(const VectorSpec& spec, const std::function<bool(std::span<char>)>& read,
                     uint64_t max_bytes, VectorNodes& nodes, VectorGraph& graph) {
    if (graph_file_cc::Loader(read, nodes, graph).load(spec, max_bytes)) return true;
    nodes.clear();
    graph.clear();
    return false;
}

}  // namespace torc
