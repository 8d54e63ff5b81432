// How far the routing of a search command has come. It lasts over the command's attempts.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/linearizable/groups/group_views.h"
#include "node/local/clients/routed_search.h"
#include "node/local/search/query_memory.h"
#include "node/routing/route_input.h"

namespace torc {

struct SearchProgress : RoutedSearch {
    // ---- the definitions
    enum class Exchange : uint8_t { none, running, reached_majority, failed };
    Exchange exchange = Exchange::none;
    bool needs_exchange = false;       // another node has another definition of the index
    bool has_dropped_indexes = false;  // of a flush

    // ---- on the client's node
    struct Asked {
        NodeId node = 0;
        ShardSet shards;
        std::optional<std::string> reply = {};
    };
    std::vector<std::shared_ptr<Asked>> asked;
    std::vector<std::string> round;  // the words that a job has asked for; empty: those of the command
    std::optional<QueryMemory::Share> memory;  // of the replies
    bool has_new_reply = false;
    uint64_t move_generation = 0;  // Colocation::generation when the first part was asked for
    int64_t first_failure_ms = 0, retry_at_ms = 0;

    // ---- on a node that makes a part
    std::vector<Awaited> groups;  // that it leads, if the index covers linearizable keys
    int64_t confirm_by_ms = 0;    // 0: it hasn't asked them yet
};

inline std::shared_ptr<SearchProgress> search_progress_of(ClientCore& client) {
    std::shared_ptr<RoutedSearch>& routed = client.cluster.command.search;
    if (routed == nullptr) routed = std::make_shared<SearchProgress>();
    return std::static_pointer_cast<SearchProgress>(routed);
}

}  // namespace torc
