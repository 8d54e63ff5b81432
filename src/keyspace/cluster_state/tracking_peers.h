// CLIENT TRACKING on a cluster. Each node that changes its copy of a key, by a write or a merge, notifies the
// nodes with caching clients. So a client is also notified when the last stale copy changes.
//
//   node with such clients --tracking, every second--> all others   "tell me"
//   the others             --telling, a number-->      that node    "told everything since then"
//                          --changed, keys-->
//
// Messages can be lost with a link: then the number changes, and that node's clients forget everything.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/wire/node_id.h"

namespace torc {

/// The keys that writes and merges have changed on this node. They are collected only while some client of
/// the cluster uses client-side caching. Thread-safe.
class ChangedKeys {
  public:
    void want(bool wanted) { wanted_.store(wanted, std::memory_order_relaxed); }
    bool wanted() const { return wanted_.load(std::memory_order_relaxed); }

    void note(std::string_view key) {
        if (__builtin_expect(!wanted(), 1)) return;
        const std::lock_guard guard(mutex_);
        keys_.emplace_back(key);
    }
    std::vector<std::string> take() {
        const std::lock_guard guard(mutex_);
        return std::exchange(keys_, {});
    }

  private:
    std::atomic<bool> wanted_{false};
    std::mutex mutex_;
    std::vector<std::string> keys_;
};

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
    /// Takes a peer's answer. Returns true if no notification was lost since its last one.
    bool goes_on(NodeId peer, uint64_t since);

  private:
    struct Asker {
        uint64_t since = 0;
        int64_t asked_ms = 0;
    };
    void update_wanted();  // mutex_ is held

    ChangedKeys& changed_;
    mutable std::mutex mutex_;
    std::map<NodeId, Asker> askers_;
    std::map<NodeId, uint64_t> told_since_;
    bool has_clients_ = false;
    uint64_t last_ = 0;
};

}  // namespace torc
