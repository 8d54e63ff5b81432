// The node's search: it holds the definitions and cursors, starts queries, and keeps search threads at the
// indexes' backlog (docs/internals/search.md).
//
// Thread rule: as SearchAccess, unless a method says otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "bus/worker_host.h"
#include "cluster/wire/node_id.h"
#include "commands/search/search_access.h"
#include "keyspace/indexing/indexer.h"
#include "node/local/search/graph_files.h"
#include "node/local/search/index_catalog.h"
#include "node/local/search/query_job.h"
#include "search/aggregate/cursor_table.h"

namespace torc {

struct ClientCore;
struct NodeCore;
struct WorkerCore;

/// The part of a cursor's id that names its node.
inline uint32_t cursor_tag_of(NodeId node) {
    return static_cast<uint32_t>(node % (1U << 20));
}

class SearchService final : public SearchAccess {
  public:
    /// The node has its store, and its identity if it belongs to a cluster.
    explicit SearchService(NodeCore& node);

    /// Reads the definitions.
    Result<void> open();
    /// Builds the indexes once the data is loaded. It blocks.
    void load();
    /// Ends the work of search threads soon.
    void stop() { has_stopped_.store(true); }
    /// Saves the graphs, once no other thread uses the indexes.
    void shut_down();

    // ---- on a worker's thread
    void on_timer(WorkerCore& worker);
    void end_turn(WorkerCore& worker) {
        constexpr uint64_t kMinKeys = 256;  // fewer wait for the next tick or query
        if (__builtin_expect(indexer_.backlog_keys() >= kMinKeys, 0)) start_indexing(worker);
        if (__builtin_expect(wants_room_.load(std::memory_order_relaxed), 0)) make_room(worker);
    }

    IndexCatalog& catalog() { return catalog_; }
    Indexer& indexer() { return indexer_; }
    const QueryMemory& query_memory() const { return query_memory_; }
    /// The memory of running queries and of cursors, which doesn't count toward maxmemory.
    uint64_t query_bytes() const { return query_memory_.bytes() + cursors_.bytes(); }

    std::shared_ptr<const IndexDefinitions> definitions() const override { return catalog_.definitions(); }
    Result<void> change(const Edit& edit) override;
    void drop_for_flush(const ClientState& client) override;
    void drop_all();
    Result<std::string> merge_definitions(std::string_view updates) override {
        return catalog_.merge_and_store(updates);
    }
    void run_query(Call& call, QueryKind kind) override;
    void read_cursor(Call& call, uint64_t id, std::optional<uint64_t> count) override;
    CursorTable& cursors() override { return cursors_; }
    SearchFacts facts() const override;

  private:
    void adopt(const IndexDefinitions& definitions);
    Result<QueryJob::Request> request_of(const Call& call, ClientCore& client, QueryKind kind,
                                         size_t index_at) const;
    void start_job(Call& call, WorkerCore& worker, QueryJob::Request request);
    Indexer::Node node_of_indexer();
    void ask_for_room();
    void make_room(WorkerCore& worker);
    void start_indexing(WorkerCore& worker);
    void index_for_a_while(WorkerHost& host);

    NodeCore& node_;
    Indexer indexer_;
    CursorTable cursors_;
    QueryMemory query_memory_;
    IndexCatalog catalog_;
    GraphFiles graphs_;
    std::atomic<unsigned> indexing_threads_{0};
    std::atomic<bool> has_stopped_{false};
    std::atomic<bool> wants_room_{false};     // for an index that is being built
    std::atomic<int64_t> rests_until_ns_{0};  // after an error
    std::mutex trouble_mutex_;
    RepeatedWarning trouble_;
};

}  // namespace torc
