// Keeps the answers that the router collects for a search command over all its attempts (node/search).
//
// Thread rule: the connection's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace torc {

struct RoutedSearch {
    /// The parts with which the nodes have answered a query. They cover each shard once.
    std::vector<std::string> parts;
    uint64_t digest = 0;  // of the definition with which they were made
};

}  // namespace torc
