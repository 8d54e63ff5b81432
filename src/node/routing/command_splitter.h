// Routes the commands that become several parts: MSET and its kin across slots, flushes, and WAIT. Each part
// has one level and is atomic by itself. A Gather combines their replies.
//
// Thread rule: the worker's thread.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/routing/forwarder.h"

namespace torc {

struct CommandPart {
    bool is_linearizable = false;  // it goes to the leader of the request's shard
    ForwardedRequest request = {};
    std::vector<size_t> places = {};  // see Gather::expect()
};

/// Takes the linearizable parts to their leaders.
class PartSender {
  public:
    virtual ~PartSender() = default;
    /// Returns Routed::here if all groups can take their parts now, and else how the routing ends.
    virtual Routed admit_parts(const RouteInput& in, std::span<const CommandPart> parts) = 0;
    /// Sends a part that was just admitted. The reply goes to `request.done`.
    virtual void send_part(const RouteInput& in, ForwardedRequest request) = 0;
};

/// The argument of `flushshard` for one shard of FLUSHDB or FLUSHALL.
std::string flushed_shard_word(const CommandSpec& flush, ShardId shard);

/// `leaders` is null if, and only if, no part is linearizable.
class CommandSplitter {
  public:
    CommandSplitter(PeerLayer& peers, Forwarder& forwarder) : peers_(peers), forwarder_(forwarder) {}

    /// For Spread::by_keys. No key may be KeyLevel::switching.
    Routed route_by_keys(const RouteInput& in, PartSender* leaders = nullptr);
    /// Gives a slot's node, which must be this one or the slot's coordinator, or 0 for a part of its own.
    using NodeOfSlot = std::function<NodeId(SlotId)>;
    /// The same for a read of leaderless keys, with one part for each node.
    Routed route_by_nodes(const RouteInput& in, const NodeOfSlot& node_of);
    /// Flushes a few shards at a time, even if the client leaves. It stops at the first error, and doesn't
    /// begin while a shard has no replica up.
    Routed route_flush(const RouteInput& in, PartSender* leaders = nullptr);
    /// Sends WAIT and WAITAOF to the coordinators of the client's last write, which know its replicas.
    Routed route_wait(const RouteInput& in);
    /// Sends them to the leaders of these shards, and with `has_leaderless` to the coordinators too.
    Routed route_wait(const RouteInput& in, std::span<const ShardId> shards, bool has_leaderless,
                      PartSender* leaders);

  private:
    struct Flush;
    struct PartName;

    template <class NameOf>
    Routed split(const RouteInput& in, PartSender* leaders, NameOf name_of);
    Routed bind(const RouteInput& in, GatherKind kind, std::span<CommandPart> parts, PartSender* leaders);
    Routed send(const RouteInput& in, GatherKind kind, std::span<CommandPart> parts, PartSender* leaders);
    void send_next(const std::shared_ptr<Flush>& flush);
    bool coordinates_all(Args words) const;

    PeerLayer& peers_;
    Forwarder& forwarder_;
};

}  // namespace torc
