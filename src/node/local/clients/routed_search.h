// Keeps the answers that the router collects for a search command over all its attempts (node/search).
//
// Thread rule: the connection's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace torc {

class CursorPage;

struct RoutedSearch {
    /// The parts with which the nodes have answered a query. They cover each shard once.
    std::vector<std::string> parts;
    uint64_t digest = 0;  // of the definition with which they were made

    // ---- The reply of a cursor takes rounds, and only its job knows their words.
    bool gathers_rounds = false;       // a job without parts must ask for them
    std::shared_ptr<CursorPage> page;  // as the last job has left it
};

}  // namespace torc
