// Publishes changes to keys as keyspace events (notify-keyspace-events) and as invalidations
// (tracking_table.h). Thread-safe.
//
//   keyspace --note--> KeyNews --name_events--> the log has it --publish--> channels, tracking table
//
// A connection sends a message only when the log has all earlier changes (ClientCore::resume), so no client
// learns of a change that a crash could undo (invariant 13).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string_view>

#include "cluster/wire/node_id.h"
#include "commands/args.h"
#include "commands/command.h"
#include "keyspace/key_news.h"

namespace torc {

class ChannelTable;
class TrackingTable;

/// Adds to `news` the events for the changes since the last call, after the command has run. A command's
/// function knows nothing of them: the keyspace notes what became of each key, and the row names the events.
void name_events(const CommandSpec& spec, Args args, int64_t now_ms, KeyNews& news);

class Notifier {
  public:
    Notifier(ChannelTable& channels, TrackingTable& tracking, std::atomic<unsigned>& interests)
        : channels_(channels), tracking_(tracking), interests_(interests) {}

    /// The letters of notify-keyspace-events.
    void choose(std::string_view letters);

    /// Call this after the commit, and under the keys' locks if the order among threads matters. `by` is the
    /// id of the command's connection, or 0.
    void publish(KeyNews& news, uint64_t by);
    /// Does the part of publish() that concerns this node's subscribers.
    void deliver(const CommandEvents& command);
    /// Visits the channels on which any node would publish the command's events and messages.
    void for_each_channel_of(const CommandEvents& command,
                             const std::function<void(ChannelKind, std::string_view)>& visit) const;
    /// Publishes an expiry or eviction outside a command.
    void publish(KeyChange::What what, DbId db, std::string_view key);
    void publish(KeyChange change);

    // ---- for other nodes (node/peers/event_relay.h)
    /// The chosen letters as bits; 0 if they publish nothing.
    uint64_t kinds() const { return kinds_.load(std::memory_order_relaxed); }
    /// How often kinds() has changed.
    uint32_t choices() const { return choices_.load(); }
    /// True if this node or a peer wants other events than those of expiry and eviction.
    bool reports_commands() const { return reports_commands_.load(std::memory_order_relaxed); }
    using Send = std::function<void(std::string_view channel, std::string_view message)>;
    /// Calls `send` for each channel on which these kinds publish the event.
    static void for_each_channel(uint64_t kinds, const KeyEvent& event, const Send& send);

    struct Subscription {
        uint64_t kinds = 0;
        int64_t renewed_ms = 0;
    };
    /// Replaces the peer's subscription. From now on commands record those events too. `choices` is the
    /// peer's choices(). Its threads send on their own links, so a lower count than before may arrive, and is
    /// ignored.
    void subscribe(NodeId peer, uint32_t choices, const Subscription& subscription);
    /// Call it when a link of the peer closes: after a restart, the peer counts from 0 again.
    void forget_choices_of(NodeId peer);
    /// Counts the peer's subscription as renewed, if it has one.
    void prolong_subscription(NodeId peer, int64_t now_ms);
    void end_subscriptions_before(int64_t renewed_ms);
    bool has_subscriptions() const { return has_subscriptions_.load(std::memory_order_relaxed); }
    std::map<NodeId, Subscription> subscriptions() const;

  private:
    void update_interests();

    ChannelTable& channels_;
    TrackingTable& tracking_;
    std::atomic<unsigned>& interests_;
    std::atomic<uint64_t> kinds_{0};  // a bit for each letter
    std::atomic<uint32_t> choices_{0};
    std::atomic<bool> has_subscriptions_{false}, reports_commands_{false};
    mutable std::mutex mutex_;  // guards the two maps, and changes to interests_
    std::map<NodeId, Subscription> subscriptions_;
    std::map<NodeId, uint32_t> peer_choices_;  // of the latest subscription, even if it has ended
};

}  // namespace torc
