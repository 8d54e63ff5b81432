// A script may touch keys that it doesn't declare, so no quorum can be asked for them beforehand. A node that
// may not trust its own copy (invariant 2) therefore compares the whole shard with the other owners before
// it runs one; all shards, where one node coordinates all keys. That holds until the topology changes.
//
// After half the request timeout a script runs anyway, since most use only their declared keys. If it reaches
// for another key before a majority was compared, it is taken back (script_retry.h) and waits on.
//
// KEYS, SCAN, DBSIZE, RANDOMKEY and the flushes name no keys either. After a failover or a handover they wait
// until the node has compared its shards with a majority. Later commands reuse that comparison. If it is
// slow, the node counts as busy, so that the senders of forwarded commands wait too.
//
// All this is for rings without backing, and for level `one`. With backing, a coordinator waits until it is
// current instead (node/routing/backing_waits.h), and only other nodes need holds_until_compared().
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"

namespace torc {

struct PeerLayer;
struct ClientCore;

class CatchUp {
  public:
    /// Begins an anti-entropy session. `done` may be called at once, but then only with false.
    using Compare = std::function<void(ShardId shard, NodeId owner, std::function<void(bool good)> done)>;

    CatchUp(PeerLayer& peers, Compare compare);

    /// True when the client's script for this shard has to wait. The client is paused then, and woken later.
    /// Otherwise Attempt::is_behind tells whether this node may still lack acknowledged writes.
    bool holds(ClientCore& client, ShardId shard);
    /// Pauses a command such as KEYS, and returns true, while this node may lack another coordinator's
    /// writes. The check covers the shards that this node has taken over, and those that the command's sender
    /// has `assigned` to it. If the wait has timed out, the result is false and Attempt::is_behind is set.
    bool holds_walk(ClientCore& client, const ShardSet& assigned);
    /// Pauses the command, and returns true, until these shards have been compared with a majority since its
    /// arrival. If that has failed, the result is false and Attempt::is_behind is set.
    bool holds_until_compared(ClientCore& client, const ShardSet& shards);
    void on_timer();

  private:
    /// When any of this changes, another node may have coordinated.
    struct View {
        uint64_t topology = 0, unsettles = 0;
        ShardSet taken;
        bool operator==(const View&) const = default;
    };
    struct Comparison {
        ShardId shard = 0;
        NodeId owner = 0;
    };
    struct Pass {
        std::map<NodeId, std::vector<ShardId>> left;
        std::vector<Comparison> failed;
        std::multiset<NodeId> running;
        std::multiset<ShardId> lacking;  // once for each comparison that the shard needs for a majority
        int64_t deadline_ms = 0;         // monotonic
        int64_t progress_ms = 0;         // of its start or its latest good comparison
        int64_t retry_until_ms = 0;      // for walks, and scripts that were taken back
        uint64_t pauses = 0;             // Fencing::pauses() when it began
        bool is_awaited = true;
        bool is_last_wait = true;  // a command that has waited for this pass waits for no other
    };
    /// The shards of which this node's copy may lack acknowledged writes.
    struct Untrusted {
        View view;
        ShardSet fallback;   // this node is their fallback coordinator
        ShardSet reclaimed;  // it is their preferred coordinator, and has just taken them back
        ShardSet of_others;  // another node may still coordinate them
        int64_t usable_peers = 0;
        std::shared_ptr<Pass> fallback_pass, reclaimed_pass;  // null until a walk needs them
    };

    View current_view() const;
    void refresh_untrusted();
    std::shared_ptr<Pass> pass_for_walk(const ShardSet& assigned, bool has_had_last_wait);
    bool holds_for(ClientCore& client, const std::shared_ptr<Pass>& pass);
    void keep_trying(const std::shared_ptr<Pass>& pass);
    std::function<bool()> end_of_wait(ClientCore& client, const std::shared_ptr<Pass>& pass);
    std::shared_ptr<Pass> begin(const ShardSet& shards, bool needs_majority = false);
    void add_comparisons(Pass& pass, ShardId shard, bool needs_majority);
    void advance(const std::shared_ptr<Pass>& pass);
    bool has_stalled(const Pass& pass) const;
    bool is_running(const Pass& pass) const;
    bool is_alive(NodeId owner) const;

    PeerLayer& peers_;
    const Compare compare_;
    Untrusted untrusted_;
    View view_;
    std::map<ShardId, std::shared_ptr<Pass>> passes_;  // begun under view_
    std::vector<std::shared_ptr<Pass>> awaited_;       // begun under any view
};

}  // namespace torc
