// Sends and receives what every node needs besides the keys: ACL users and function libraries. A peer that
// has 32 MB unsent misses these messages, so that they don't crowd out its writes. It catches up with the
// next digest.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>

#include "bus/worker_host.h"
#include "node/peers/peer_links.h"

namespace torc {

class ShardLock;
class ReplicatedMap;
class SharedFunctions;

class MetadataSync {
  public:
    /// The node's tables. They outlive the worker.
    struct Tables {
        ReplicatedMap& users;
        SharedFunctions& functions;
        ShardLock& function_lock;  // is held while a function runs
    };

    MetadataSync(const Tables& tables, PeerLinks& links, const LoopClock& clock, WorkerHost& host)
        : tables_(tables), links_(links), clock_(clock), host_(host) {}

    /// Sends the periodic digests. Only one worker of the node calls it.
    void on_timer();
    /// Sends all users to a node that has connected, so that it stops accepting revoked passwords at once.
    void on_link_up(PeerLink& link);
    /// Sends urgent changes of users and functions.
    void before_frames();
    /// These two send what has changed on this worker's own links, ahead of a forwarded command that depends
    /// on it. Another worker may have sent it already, but the command could overtake that link.
    void send_changed_users();
    void send_changed_functions();

    /// Takes a users or functions message. False if it is malformed.
    bool on_message(PeerLink& link, const BusFrameReader::Message& message);

  private:
    template <class Message>
    void broadcast(const Message& message, uint16_t feature);
    template <class Message>
    void send_updates(ReplicatedMap& map, uint16_t feature, bool with_digest);
    void load_functions();

    const Tables tables_;
    PeerLinks& links_;
    const LoopClock& clock_;
    WorkerHost& host_;
    int64_t digests_sent_ms_ = 0;
    uint64_t user_changes_sent_ = 0, function_changes_sent_ = 0, function_edits_sent_ = 0;
};

}  // namespace torc
