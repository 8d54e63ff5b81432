// Decides which of this node's caching clients need a replica's report of a merge
// (keyspace/cluster_state/changed_keys.h). Both rules hold whichever write the replica has merged.
//
// 1. A client doesn't need it if this node has invalidated the key after the replica last served it. A former
//    coordinator sends such reports, so invalidations are recorded for a while after the topology changes.
// 2. A client with NOLOOP drops its cached value when it writes the key, so it doesn't need the report if it
//    can't have read the old value after its write. is_exempt() has the cases.
//
// Thread-safe. Times are from this node's monotonic clock, unless a comment names another.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cluster/wire/node_id.h"
#include "node/local/pubsub/peer_clock.h"

namespace torc {

class MergeFilter {
  public:
    /// A merge may be reported before its write, and then waits this long for the write's report.
    static constexpr int64_t kMaxWaitNs = 100'000'000;

    struct Merge {
        std::string key;
        NodeId replica = 0;
        bool is_local = false;
        int64_t read_ns = 0;    // on the replica's clock: it hasn't served the old value after this time
        int64_t merged_ns = 0;  // on the replica's clock
        int64_t arrived_ns = 0;
        uint64_t exempt_client = 0;  // set by decide(); 0: all clients need the invalidation
    };
    struct Write {
        NodeId reporter = 0;          // 0: no write has been reported
        uint64_t no_loop_client = 0;  // the writer, if it is a client of this node and gets no invalidation
        bool is_relayed = false;      // the reporter has let another node run it
        int64_t reported_ns = 0;      // on the reporter's clock; needed only with a `no_loop_client`
        int64_t arrived_ns = 0;
    };

    /// Returns true if the topology has changed so recently that former coordinators may report merges.
    bool note_topology(uint64_t version, int64_t now_ns);
    void note_peer_time(NodeId peer, int64_t sent_ns, int64_t now_ns);
    /// The peer may come back with another clock.
    void forget_peer_time(NodeId peer);

    /// A client with NOLOOP is about to send a command that may write the key.
    void expect(std::string_view key);
    /// Records the report of a write. The caller then invalidates the key.
    void note_write(std::string_view key, const Write& write);
    /// For a reader that is registered after its read, and may thus have missed the latest invalidation.
    void note_late_reader(std::string_view key);
    /// Exempts no writer for a while, because a client's reads may have overtaken its write.
    void suspend(int64_t now_ns);
    /// Takes the total of the writes that got a reply without their coordinator, and suspends if it grew.
    void note_unanswered(uint64_t total, int64_t now_ns);

    void add(Merge merge);
    /// Returns the merges that some client may need, and that needn't wait any longer.
    std::vector<Merge> take_ready(int64_t now_ns);
    void forget_old(int64_t now_ns);

  private:
    struct History {
        bool was_expected = false, is_awaited = false, has_late_reader = false;
        Write last;  // for rule 1
        Write own;   // for rule 2
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    using Histories = std::unordered_map<std::string, History, Hash, std::equal_to<>>;
    enum class Verdict : uint8_t { drop, wait, send };

    // mutex_ is held for these.
    History* find(std::string_view key);
    History& find_or_add(std::string_view key);
    void start_generation();
    bool follows_topology_change(int64_t time_ns) const;
    bool was_read_before(const Merge& merge, const Write& write);
    bool is_exempt(const Merge& merge, const Write& own);
    /// Also sets the exempt client.
    Verdict decide(Merge& merge);

    std::mutex mutex_;
    Histories recent_, older_;
    size_t recent_bytes_ = 0, waiting_bytes_ = 0;
    int64_t recent_since_ns_ = 0, suspended_until_ns_ = 0, topology_since_ns_ = 0;
    uint64_t unanswered_ = 0, topology_version_ = 0;
    std::map<NodeId, PeerClock> peer_clocks_;
    std::deque<Merge> waiting_;
    std::vector<Merge> ready_;
};

}  // namespace torc
