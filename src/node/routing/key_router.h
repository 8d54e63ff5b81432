// Routes a command by one slot, which is the path of nearly all commands. The command is forwarded to the
// shard's coordinator, runs here at once, or runs here after a quorum read has brought this node's copies of
// its keys up to date (docs/internals/replication.md).
//
// Thread rule: the worker's thread.
#pragma once

#include "node/leaderless/quorum/command_packer.h"
#include "node/routing/backing_waits.h"
#include "node/routing/forwarder.h"

namespace torc {

class CatchUp;
class Reconciler;
struct JoinTerms;

class KeyRouter {
  public:
    enum class Access : uint8_t {
        read,         // digests are compared after it has run
        quorum_read,  // it can't run twice, so the replicas are read before it runs
        write,
    };
    static Access read_or_write(bool write) { return write ? Access::write : Access::read; }

    KeyRouter(PeerLayer& peers, const CommandRules& rules, Forwarder& forwarder, const CommandPacker& packer,
              Reconciler& reconciler, CatchUp& catch_up)
        : peers_(peers),
          rules_(rules),
          forwarder_(forwarder),
          packer_(packer),
          reconciler_(reconciler),
          catch_up_(catch_up),
          waits_(peers, catch_up) {}

    Routed route(const RouteInput& in, SlotId slot, Access access);

    /// For the flush of one shard's leaderless keys, which deletes only those that this node's copy has.
    Routed route_flush(const RouteInput& in);
    /// For this node's own deletion of expired keys or fields of one shard.
    Routed route_expiry(const RouteInput& in);
    /// Pauses the client until other replicas have sent the command's keys of this shard, or all its keys
    /// where one node coordinates all shards.
    Routed read_replicas(const RouteInput& in, ShardId shard, JoinTerms terms, bool write);
    /// For a script or transaction without named keys, on the one coordinator or on its way there.
    Routed route_unnamed_keys(const RouteInput& in);
    /// Returns Routed::here once this node has all acknowledged keys of the shards that it coordinates, and
    /// of those that the walk's sender has `assigned` to it.
    Routed catch_up_for_walk(const RouteInput& in, const ShardSet& assigned);
    /// True if a write that a peer sent here must go on to another node. The peer may not know yet that this
    /// node has handed the shard over, or has lost it by a pause or by suspicion.
    bool must_relay(const ClientCore& client, const ShardPlan& plan, ShardId shard) const;
    /// Without backing, a write must not race with those of the previous coordinator. Returns true if it has
    /// paused the client.
    bool holds_during_handover(const RouteInput& in, ShardId shard, bool relays);
    /// Sets the command's policy from those of its keys. Returns false, and sets the error, if an argument is
    /// larger than that allows.
    bool apply_policies(const RouteInput& in, bool write) {
        return __builtin_expect(peers_.levels.policies() == nullptr, 1) || add_policies_of_keys(in, write);
    }
    /// For `cluster-redirect yes`. Returns true, and sets the MOVED error, if the client is sent to that
    /// node.
    bool redirects(const RouteInput& in, SlotId slot, NodeId target, bool write);

  private:
    bool add_policies_of_keys(const RouteInput& in, bool write);
    /// True if a key of the command may be only on a former replica (Topology::lacking_handoff()).
    bool lacks_handoff(const RouteInput& in);
    bool must_relay_read(const RouteInput& in, const ShardPlan& plan, ShardId shard) const;
    bool needs_backing(const ClientCore& client, bool write) const;
    Routed route_read_here(const RouteInput& in, ShardId shard, Copies copies, Access access);
    Routed route_write_here(const RouteInput& in, ShardId shard, Copies copies);
    Use use_of_write(const RouteInput& in, const ShardPlan& replicas, Consistency level) const;
    Routed hold_write(const RouteInput& in, ShardId shard, Use use, Copies copies);
    Routed wait_for_catch_up(const RouteInput& in, ShardId shard);
    Routed wait_until_current(const RouteInput& in, ShardId shard, bool write);
    bool admit(const RouteInput& in, const ShardPlan& plan, bool write);
    Routed avoid_disk_fault(const RouteInput& in, ShardId shard, bool write);
    Copies copies_of_keys(const RouteInput& in);
    bool may_read_here(const RouteInput& in, const ShardPlan& replicas, SlotId slot) const;
    Routed forward_or_redirect(const RouteInput& in, SlotId slot, const ShardPlan& plan, bool write);
    bool can_read(const RouteInput& in, const ShardPlan& replicas, Consistency level);
    bool can_write(const RouteInput& in, const ShardPlan& replicas, Consistency level, uint64_t bytes);
    Routed read_quorum_first(const RouteInput& in, ShardId shard, JoinTerms terms, bool write);

    PeerLayer& peers_;
    const CommandRules& rules_;
    Forwarder& forwarder_;
    const CommandPacker& packer_;
    Reconciler& reconciler_;
    CatchUp& catch_up_;
    BackingWaits waits_;
};

}  // namespace torc
