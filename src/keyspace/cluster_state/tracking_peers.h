// CLIENT TRACKING on a cluster. The node that runs a write notifies the nodes with caching clients. A replica
// notifies them again only if it may have served the old value meanwhile (changed_keys.h).
//
//   node with such clients --tracking, every second--> all others   "tell me"
//   the others             --telling, a number-->      that node    "told everything since then"
//                          --changed, keys-->
//
// Notifications may have been lost if the number changes, a link breaks or a peer falls silent. The clients
// of that node then flush their caches.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "cluster/wire/node_id.h"
#include "keyspace/cluster_state/changed_keys.h"

namespace torc {

/// Times are monotonic.
class TrackingPeers {
  public:
    explicit TrackingPeers(ChangedKeys& changed) : changed_(changed) {}

    /// Records whether the peer wants notifications. Returns the number of its unbroken series of them.
    uint64_t asked(NodeId peer, bool wants, int64_t now_ms);
    /// Records that a notification may not have reached the peer.
    void missed(NodeId peer);
    std::vector<NodeId> to_tell() const;

    /// Records whether this node has caching clients.
    void has_clients(bool any);
    /// Drops the peers that have stopped asking.
    void forget_silent(int64_t now_ms);
    /// Says how long the first caching client waits for the peers, during which it caches nothing. Only the
    /// first call since this node has had such clients counts.
    void expect_first_answers_by(int64_t deadline_ms);
    /// Takes a peer's answer. Returns true if the clients have missed no notification: it continues the
    /// peer's series, or is a first answer that `was_awaited` and is in time.
    bool goes_on(NodeId peer, uint64_t since, int64_t now_ms, bool was_awaited);
    /// Breaks the peer's series. Returns true if it had an unbroken one.
    bool lose(NodeId peer);
    /// Breaks the series of all peers that last answered before that time. Returns true if any was unbroken.
    bool lose_silent(int64_t before_ms);

  private:
    struct Asker {
        uint64_t since = 0;
        int64_t asked_ms = 0;
    };
    struct Series {
        uint64_t since = 0;  // 0: it is broken
        int64_t answered_ms = 0;
    };
    void update_wanted();  // mutex_ is held

    ChangedKeys& changed_;
    mutable std::mutex mutex_;
    std::map<NodeId, Asker> askers_;
    std::map<NodeId, Series> series_;
    std::optional<int64_t> first_answers_by_ms_;
    bool has_clients_ = false;
    uint64_t last_ = 0;
};

}  // namespace torc
