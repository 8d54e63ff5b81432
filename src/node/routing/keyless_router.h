// Routes the commands that name no key, but still concern other nodes: those on the whole keyspace, scripts
// without keys, and TORC.ON.
//
// Thread rule: the worker's thread.
#pragma once

#include <map>
#include <vector>

#include "node/routing/key_router.h"

namespace torc {

class RenamedCommands;

class KeylessRouter {
  public:
    KeylessRouter(PeerLayer& peers, const CommandRules& rules, Forwarder& forwarder,
                  const CommandPacker& packer, KeyRouter& keys, const RenamedCommands& renamed)
        : peers_(peers),
          rules_(rules),
          forwarder_(forwarder),
          packer_(packer),
          keys_(keys),
          renamed_(renamed) {}

    /// Routes KEYS, SCAN, DBSIZE and their kin as their rows' Spread says.
    Routed route_whole_keyspace(const RouteInput& in);
    /// Routes INFO. A node that poses as one Redis, but lacks some shards, asks their owners for the numbers
    /// of keys. It shows its own numbers if an owner fails to answer within half a second.
    Routed route_key_counts(const RouteInput& in);
    /// Sends a script without keys to the node that coordinates all shards. There must be such a node.
    Routed route_script(const RouteInput& in);
    /// Sends the command inside TORC.ON to the node that it names, if the client may run it.
    Routed route_to_named_node(const RouteInput& in);
    /// For a PUBLISH that runs on this node once the earlier commands of its pipeline are answered.
    Routed hold(const RouteInput& in);

  private:
    using Shares = std::map<NodeId, ShardSet>;
    struct Share;

    Routed route_walk(const RouteInput& in);
    Routed route_by_cursor(const RouteInput& in);
    Routed scan_from(const RouteInput& in, ShardId shard, NodeId node, unsigned end_shard);
    unsigned end_of_scan(const RouteInput& in, ShardId first) const;
    Shares shares_of(const ShardSet& shards) const;
    bool takes_shards(NodeId owner) const;
    static std::vector<ForwardedRequest> requests_for(const Shares& shares, Args words);
    Routed gather(const RouteInput& in, std::vector<ForwardedRequest> parts, std::vector<size_t> places = {});
    Routed ask_all_owners(const RouteInput& in);
    void send_share(Share sent);
    bool reassign(Share& failed);

    PeerLayer& peers_;
    const CommandRules& rules_;
    Forwarder& forwarder_;
    const CommandPacker& packer_;
    KeyRouter& keys_;
    const RenamedCommands& renamed_;
};

}  // namespace torc
