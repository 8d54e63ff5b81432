// Sends and receives the invalidations of CLIENT TRACKING. keyspace/cluster_state/tracking_peers.h says which
// node reports which change.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "commands/effects/key_change.h"
#include "node/local/clients/cluster_client.h"
#include "node/peers/peer_links.h"

namespace torc {

class TrackingTable;
struct ClientCore;

/// How long a client's subscription waits for the peers to learn of it.
inline int64_t confirm_timeout_ms(const LoopClock& clock) {
    return clock.request_timeout_ms() / 2;
}

class InvalidationRelay {
  public:
    InvalidationRelay(TrackingTable& tracking, ClusterCore& cluster, PeerLinks& links, const LoopClock& clock,
                      const std::vector<ClientCore*>& clients)
        : tracking_(tracking), cluster_(cluster), links_(links), clock_(clock), clients_(clients) {}

    /// Asks the peers for invalidations, ahead of the reads that this worker forwards later.
    void subscribe_everywhere();
    /// Renews this node's subscription, and gives up on silent peers. Only one worker of the node calls it.
    void on_timer(int64_t wall_ms);
    /// For a link that this worker has dialled.
    void on_link_up(PeerLink& link);
    void on_link_down(NodeId peer);
    /// Takes a tracking, telling, changed or written message. Returns false if it is malformed.
    bool on_message(PeerLink& link, const BusFrameReader::Message& message);

    /// Reports the changes of a command that ran on this worker.
    void report(std::span<const KeyChange> changes, CommandSender sender);
    /// Reports the stale copies that merges have replaced.
    void before_frames() {
        if (__builtin_expect(cluster_.changed_keys.wanted(), 0)) report_merges();
    }

  private:
    void subscribe(PeerLink& link);
    void report_merges();
    void send_time();
    /// `came_by` is the link of a forwarded command, or 0.
    void send(const WrittenMessage& message, uint64_t came_by = 0);
    void report_relayed(WrittenMessage message, CommandSender sender);
    void on_written(NodeId peer, const WrittenMessage& message);
    /// `own_client` is the writer if it is a client of this node, or else 0.
    void note_write(NodeId reporter, const WrittenMessage& message, uint64_t own_client);
    bool note_topology();
    int64_t exact_now_ns() const;
    void note_unanswered_writes();
    void maintain_merge_filter();

    TrackingTable& tracking_;
    ClusterCore& cluster_;
    PeerLinks& links_;
    const LoopClock& clock_;
    int64_t renewed_ms_ = 0;
    const std::vector<ClientCore*>& clients_;
    std::set<NodeId> relays_;  // that were left to report a write, which a broken link may have lost
};

}  // namespace torc
