// Sends and receives what every node needs besides the keys: ACL users, function libraries, published
// messages, and invalidations for clients that cache. A peer that has 32 MB unsent misses these messages, so
// that they don't crowd out its writes. Users and functions catch up with the next digest, and a peer that
// missed invalidations flushes its clients' caches.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>

#include "bus/worker_host.h"
#include "node/peers/peer_links.h"

namespace torc {

class ChannelTable;
class ShardLock;
class ReplicatedMap;
class SharedFunctions;
class TrackingTable;

class MetadataSync {
  public:
    /// The node's tables. They outlive the worker.
    struct Tables {
        ReplicatedMap& users;
        SharedFunctions& functions;
        ShardLock& function_lock;  // is held while a function runs
        ChannelTable& channels;
        TrackingTable& tracking;
    };

    MetadataSync(const Tables& tables, ClusterCore& cluster, PeerLinks& links, const LoopClock& clock,
                 WorkerHost& host)
        : tables_(tables), cluster_(cluster), links_(links), clock_(clock), host_(host) {}

    /// Sends the periodic digests and subscriptions. Only one worker of the node calls it.
    void on_timer();
    /// Sends urgent changes of users and functions, and this iteration's invalidations.
    void before_frames();
    /// These two send what has changed on this worker's own links, ahead of a forwarded command that depends
    /// on it. Another worker may have sent it already, but the command could overtake that link.
    void send_changed_users();
    void send_changed_functions();
    void publish(const PublishMessage& message);

    /// Takes a publish, users, functions, tracking, telling or changed message. False if it is malformed.
    bool on_message(PeerLink& link, const BusFrameReader::Message& message);

  private:
    template <class Message>
    void broadcast(const Message& message);
    template <class Message>
    void send_updates(ReplicatedMap& map, bool with_digest);
    void subscribe_to_invalidations();
    void send_invalidations();
    void load_functions();
    bool on_tracking_message(PeerLink& link, const BusFrameReader::Message& message);

    const Tables tables_;
    ClusterCore& cluster_;
    PeerLinks& links_;
    const LoopClock& clock_;
    WorkerHost& host_;
    int64_t digests_sent_ms_ = 0, subscribed_ms_ = 0;
    uint64_t user_changes_sent_ = 0, function_changes_sent_ = 0, function_edits_sent_ = 0;
    bool is_subscribed_ = false;
};

}  // namespace torc
