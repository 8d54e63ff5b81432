// The numbers of subscribers on the other nodes, as those report them (node/peers/subscriber_sync.h).
//
// Each I/O thread of a peer reports its own connections on its own link. A new link begins with all of them,
// so it replaces whatever the thread has reported before. Between two links its subscribers aren't counted,
// but they are remembered, since the events of that time are still meant for them.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "bus/bus_message.h"
#include "commands/channels.h"

namespace torc {

class RemoteSubscribers {
  public:
    /// Ignores a message of a link that its thread has replaced.
    void apply(NodeId peer, const SubscribersMessage& message);
    /// Stops counting what came by a link that is gone.
    void drop(NodeId peer, const SubscribersMessage::Source& source);
    /// Forgets the dropped reports of nodes that have restarted or left. `actors` has the peers' present
    /// runs.
    void forget_ended_runs(const std::map<NodeId, uint64_t>& actors);
    /// Only the subscribers of these peers count. The others' are kept, since their links may survive.
    void set_live_peers(std::vector<NodeId> peers);

    size_t count(ChannelKind kind, std::string_view name) const;
    /// Counts the subscriptions that a message would reach, by name or by pattern.
    size_t receivers(ChannelKind kind, std::string_view channel) const;
    /// Returns the subscribed names that match the glob pattern. An empty pattern matches all.
    std::vector<std::string> names(ChannelKind kind, std::string_view matching) const;
    bool has_subscriber(NodeId peer, ChannelKind kind, std::string_view name) const;
    // ---- These two include the dropped reports.
    bool may_have_subscriber(NodeId peer, ChannelKind kind, std::string_view name) const;
    /// True if a message to the channel would reach a subscriber of the peer, by name or by pattern.
    bool may_have_receiver(NodeId peer, std::string_view channel) const;

  private:
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    using PeerThread = std::pair<NodeId, uint16_t>;
    using Counts = boost::container::flat_map<PeerThread, int64_t>;  // all are positive
    using Table = std::unordered_map<std::string, Counts, Hash, std::equal_to<>>;

    const Table& table(ChannelKind kind) const { return tables_[static_cast<size_t>(kind)]; }
    static bool includes(const Counts& counts, NodeId peer);
    size_t sum(const Counts& counts) const;
    void erase_counts(PeerThread thread);

    std::atomic<bool> was_used_{false};  // until then, publishing takes no lock
    mutable std::shared_mutex mutex_;
    std::vector<NodeId> live_peers_;
    std::map<PeerThread, SubscribersMessage::Source> sources_;
    std::set<PeerThread> dropped_;  // of sources_
    Table tables_[kChannelKinds];
};

}  // namespace torc
