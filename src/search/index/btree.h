// Abseil's B-tree, and an estimate of its memory.
#pragma once

#include <cstdint>

// Debian's Abseil includes <ciso646>, about which libstdc++ warns.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include <absl/container/btree_set.h>
#pragma GCC diagnostic pop

namespace torc {

/// It takes the nodes to be about two thirds full.
template <class Key, class Order>
uint64_t bytes_of_tree(const absl::btree_set<Key, Order>& tree) {
    return tree.size() * sizeof(Key) * 3 / 2;
}

}  // namespace torc
