// One query's work on a search thread: it waits for the index, and makes a part, a reply, or both. The
// reply of a cursor takes several rounds of that. If other nodes make the parts, each round has its own job.
//
// A node that was asked for some shards replies with a bulk string: the definition's digest (8 bytes, 0 if it
// has no such index), and then the part.
//
// Thread rule: run() on one thread that may block, and abandon() on any. An error's message is a whole error
// reply.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "cluster/wire/shard_set.h"
#include "commands/search/search_access.h"
#include "keyspace/indexing/indexer.h"
#include "node/local/search/query_memory.h"
#include "search/replies/cursor_page.h"

namespace torc {

class QueryJob {
  public:
    /// For the index to be built or to catch up, and without TIMEOUT for the query itself.
    static constexpr int64_t kDefaultTimeoutMs = 10'000;
    static constexpr int64_t kMaxTimeoutMs = 60'000;
    /// FT.INFO shows the progress of an index that isn't built by then.
    static constexpr int64_t kProgressAfterMs = 3000;

    /// The references must outlive the job.
    struct Node {
        Store& store;
        Indexer& indexer;
        CursorTable& cursors;
        const QueryMemory& memory;
        const Clock& clock;
        const std::atomic<bool>& has_stopped;  // no reply can be sent any more
    };
    struct Request {
        QueryKind kind;
        IndexDefinitions::Definition definition;
        std::vector<std::string> words;        // behind the index's name
        std::optional<ShardSet> part_of = {};  // set if another node wants a part
        std::vector<std::string> parts = {};   // not empty if other nodes have made them all
        int protocol = 2;
        uint64_t max_bytes = UINT64_MAX;       // of the reply
        int64_t max_bytes_of_all = INT64_MAX;  // of the memory of all running queries
        /// Cursors may keep only keys, because all nodes understand their rounds.
        bool may_take_rounds = true;
        bool asks_for_parts = false;                 // instead of making the part itself
        std::shared_ptr<CursorPage> page = nullptr;  // if it has begun; it replaces `words`
    };

    QueryJob(const Node& node, Request request)
        : node_(node), request_(std::move(request)), memory_(node.memory) {}

    void run(HeldShards held);
    void abandon() { is_abandoned_.store(true, std::memory_order_relaxed); }
    // ---- after run()
    /// Not empty if it has no reply yet, and needs the parts of FT.AGGREGATE with these words.
    const std::vector<std::string>& wanted_round() const { return wanted_round_; }
    const std::shared_ptr<CursorPage>& page() const { return request_.page; }
    void write_reply(ReplyWriter& out) const;

  private:
    Result<void> answer(HeldShards held);
    Result<bool> run_round(const std::vector<std::string>& round, HeldShards held);
    Result<bool> merge(const IndexQuery& query, const std::vector<std::string>& parts);
    Result<std::string> make_part(const IndexQuery& query, HeldShards held);
    Result<void> catch_up(KeptIndex& kept, const ShardSet& shards, HeldShards held) const;
    QueryWatch watch_for(int64_t timeout_ms, std::string_view timeout_error) const;
    QueryWatch watch_of(const IndexQuery& query);

    const Node node_;
    Request request_;
    QueryMemory::Share memory_;
    int64_t foreign_bytes_ = 0;  // the part of thread_net_bytes() that isn't this job's
    std::vector<std::string> wanted_round_;
    std::atomic<bool> is_abandoned_{false};
    Buffer reply_;
    std::optional<Error> error_;
};

/// Stands for a job in its connection, and abandons it when the connection closes.
struct SearchRun {
    explicit SearchRun(std::shared_ptr<QueryJob> started) : job(std::move(started)) {}
    ~SearchRun() { job->abandon(); }
    SearchRun(const SearchRun&) = delete;
    SearchRun& operator=(const SearchRun&) = delete;

    const std::shared_ptr<QueryJob> job;
};

inline constexpr std::string_view kIndexHasChanged =
    "TRYAGAIN the index was changed or dropped during the query";

}  // namespace torc
