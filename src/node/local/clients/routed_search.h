// What the router has collected for a search command, over all its attempts (node/search).
//
// Thread rule: the connection's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace torc {

struct RoutedSearch {
    /// Of a query that other nodes have answered: their parts, which cover each shard once.
    std::vector<std::string> parts;
    uint64_t digest = 0;  // of the definition with which they were made
};

}  // namespace torc
