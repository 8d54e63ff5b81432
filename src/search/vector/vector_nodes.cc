#include "search/vector/vector_nodes.h"

#include <bit>
#include <cstring>
#include <utility>

namespace torc {

size_t VectorNodes::bytes() const {
    size_t sum = nodes_.bytes() + elements_.bytes() + buckets_.bytes();
    for (const auto& list : lists_) sum += list.bytes();
    return sum;
}

uint32_t VectorNodes::bucket_of(uint64_t hash) const {
    const uint32_t half = std::bit_floor(buckets_.size());
    const auto bucket = static_cast<uint32_t>(hash) & (2 * half - 1);
    return bucket < buckets_.size() ? bucket : bucket - half;
}

void VectorNodes::add_to_bucket(uint32_t node) {
    nodes_[node].next_in_bucket = std::exchange(buckets_[bucket_of(nodes_[node].hash)], node);
}

void VectorNodes::add_bucket() {
    const uint32_t added = buckets_.push_back(kNoVectorNode);
    uint32_t node = std::exchange(buckets_[added - std::bit_floor(added)], kNoVectorNode);
    while (node != kNoVectorNode) add_to_bucket(std::exchange(node, nodes_[node].next_in_bucket));
}

uint32_t VectorNodes::find(uint64_t hash, const CodeView& code) const {
    if (limit() == 0) return kNoVectorNode;
    for (uint32_t at = buckets_[bucket_of(hash)]; at != kNoVectorNode; at = nodes_[at].next_in_bucket) {
        const VectorNode& node = nodes_[at];
        if (node.hash != hash || node.state == VectorNodeState::doomed) continue;
        if (node.state == VectorNodeState::unclaimed) {
            if (code.head.is_measurable()) return at;
        } else if (node.head == code.head &&
                   std::memcmp(elements_.row(at), code.elements, elements_.width()) == 0) {
            return at;
        }
    }
    return kNoVectorNode;
}

uint32_t VectorNodes::add(uint64_t hash, VectorNodeState state) {
    uint32_t node = any(VectorNodeState::unused);
    if (node != kNoVectorNode) {
        set_state(node, state);
    } else {
        node = nodes_.push_back({});
        elements_.push_back(0);
        add_bucket();
        enter(node, state);
    }
    nodes_[node].hash = hash;
    add_to_bucket(node);
    return node;
}

void VectorNodes::set_code(uint32_t node, const CodeView& code) {
    nodes_[node].head = code.head;
    std::memcpy(elements_.row(node), code.elements, elements_.width());
}

void VectorNodes::enter(uint32_t node, VectorNodeState state) {
    const auto index = static_cast<size_t>(state);
    nodes_[node].state = state;
    ++counts_[index];
    if (index < kLists) nodes_[node].place_in_list = lists_[index].push_back(node);
}

void VectorNodes::set_state(uint32_t node, VectorNodeState state) {
    const auto old = static_cast<size_t>(nodes_[node].state);
    --counts_[old];
    if (old < kLists) {
        const uint32_t last = lists_[old][counts_[old]], place = nodes_[node].place_in_list;
        lists_[old][place] = last;
        nodes_[last].place_in_list = place;
        lists_[old].pop_back();
    }
    enter(node, state);
}

void VectorNodes::remove(uint32_t node) {
    uint32_t* link = &buckets_[bucket_of(nodes_[node].hash)];
    while (*link != node) link = &nodes_[*link].next_in_bucket;
    *link = nodes_[node].next_in_bucket;
    set_state(node, VectorNodeState::unused);
    if (count(VectorNodeState::unused) == limit()) clear();
}

void VectorNodes::clear() {
    nodes_.clear();
    elements_.clear();
    buckets_.clear();
    for (auto& list : lists_) list.clear();
    counts_ = {};
}

}  // namespace torc
