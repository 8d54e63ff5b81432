// One query's work on a search thread: it waits for the index, and makes a part, a reply, or both.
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
        uint64_t max_bytes = UINT64_MAX;  // of the reply
    };

    QueryJob(const Node& node, Request request) : node_(node), request_(std::move(request)) {}

    void run(HeldShards held);
    void abandon() { is_abandoned_.store(true, std::memory_order_relaxed); }
    /// After run().
    void write_reply(ReplyWriter& out) const;

  private:
    Result<void> answer(HeldShards held);
    Result<std::string> make_part(const IndexQuery& query, HeldShards held) const;
    Result<void> catch_up(KeptIndex& kept, const ShardSet& shards, HeldShards held) const;
    QueryWatch watch_for(int64_t timeout_ms, std::string_view timeout_error) const;
    QueryWatch watch_of(const IndexQuery& query) const;

    const Node node_;
    const Request request_;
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
