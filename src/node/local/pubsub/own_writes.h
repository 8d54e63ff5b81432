// NOLOOP on a cluster: decides whether the client that wrote a key needs a replica's report of a merge
// (keyspace/cluster_state/changed_keys.h).
//
// A client with NOLOOP drops its cached value when it writes the key. Its later commands run on the write's
// node, or wait for the reply, which follows the write's report. So if another node last served the key
// before that report arrived here, the client holds nothing from that node, whichever write it has merged.
//
// Thread-safe. All times are from this node's monotonic clock.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cluster/wire/node_id.h"

namespace torc {

class OwnWrites {
  public:
    /// A merge may be reported before its write, and then waits this long for the write's report.
    static constexpr int64_t kMaxWaitNs = 100'000'000;

    struct Merge {
        std::string key;
        NodeId replica = 0;
        int64_t read_ns = 0;  // the replica hasn't served the old value after this time
        int64_t arrived_ns = 0;
        uint64_t exempt_client = 0;  // set by take_ready(); 0: all clients need the invalidation
    };

    /// A client with NOLOOP is about to send a command that may write the key.
    void expect(std::string_view key);
    /// Records the report of a write that ran on `node`, if it was expected.
    void confirm(std::string_view key, uint64_t client, NodeId node, int64_t now_ns);
    /// Ignores reports for a while, because a client's reads may have overtaken its write.
    void suspend(int64_t now_ns);
    /// Takes the total of the writes that got a reply without their coordinator, and suspends if it grew.
    void note_unanswered(uint64_t total, int64_t now_ns);

    void add(Merge merge);
    /// Returns the merges that needn't wait any longer.
    std::vector<Merge> take_ready(int64_t now_ns);
    void forget_old(int64_t now_ns);

  private:
    struct Write {
        bool is_awaited = false;
        uint64_t client = 0;  // 0: no write has been reported
        NodeId node = 0;
        int64_t reported_ns = 0;
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    using Writes = std::unordered_map<std::string, Write, Hash, std::equal_to<>>;

    // mutex_ is held for these.
    Write* find(std::string_view key);
    void start_generation();
    /// Sets the exempt client. Returns false if an awaited report could still exempt one.
    bool decide(Merge& merge);

    std::mutex mutex_;
    Writes recent_, older_;
    size_t recent_bytes_ = 0, waiting_bytes_ = 0;
    int64_t recent_since_ns_ = 0, suspended_until_ns_ = 0;
    uint64_t unanswered_ = 0;
    std::deque<Merge> waiting_;
    std::vector<Merge> ready_;
};

}  // namespace torc
