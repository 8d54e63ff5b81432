// The node's search indexes, as commands see them.
//
// Thread rule: run_query() and drop_for_flush() on the thread of the running command, all others on any
// thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/search/index_definitions.h"
#include "search/replies/index_query.h"

namespace torc {

struct Call;

inline constexpr std::string_view kQueryAcrossShards =
    "ERR On a sharded ring a search can't run in a script, or in a transaction with other commands";

struct QueryKind {
    ParseIndexQuery* parse = nullptr;
    bool reports_progress = false;  // it answers for an index that is still being built
};

/// This node's share. On a cluster that includes the copies that it keeps for other nodes.
struct SearchFacts {
    struct Index {
        std::string name;
        uint64_t documents = 0;
        uint64_t bytes = 0;
        uint64_t unlinked_vectors = 0;  // that queries scan, because they aren't in the graph yet
        double indexed_share = 1;       // below 1 while the index is being built
        bool is_stopped = false;        // for lack of memory, so that its queries fail
    };
    std::vector<Index> indexes;
    uint64_t backlog_keys = 0;     // that have changed, and wait to be indexed
    uint64_t unreadable_keys = 0;  // that make queries fail
    uint64_t cursors = 0, cursor_bytes = 0;
    uint64_t stopped_indexes = 0;
    uint64_t query_bytes = 0;  // of the queries that are running
    bool is_full = false;      // writes that add to covered keys are refused
};

class SearchAccess {
  public:
    virtual ~SearchAccess() = default;

    virtual std::shared_ptr<const IndexDefinitions> definitions() const = 0;
    /// Applies `edit` to a copy, which replaces the definitions unless it fails. It waits for the disk.
    using Edit = std::function<Result<void>(IndexDefinitions&)>;
    virtual Result<void> change(const Edit& edit) = 0;
    /// The client's command has flushed database 0.
    virtual void drop_for_flush(const ClientState& client) = 0;
    /// Merges and stores another node's definitions. Returns the answer (node/local/core/replicated_map.h).
    virtual Result<std::string> merge_definitions(std::string_view updates) = 0;

    /// Replies to a query of the index in args[1], or has the command run again once a search thread is done.
    virtual void run_query(Call& call, QueryKind kind) = 0;
    /// The same for FT.CURSOR READ, whose index is in args[2].
    virtual void read_cursor(Call& call, uint64_t id, std::optional<uint64_t> count) = 0;
    virtual CursorTable& cursors() = 0;

    virtual SearchFacts facts() const = 0;
};

}  // namespace torc
