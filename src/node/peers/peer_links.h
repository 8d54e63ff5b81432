// One worker's links to the other nodes, and the frames that it is filling for them.
//
// A worker dials one link to each peer and sends its requests there. It answers a peer's request on the link
// that the request came by. Messages collect in one frame per link, until send_frames() ends the loop
// iteration or the frame has grown to 1 MB. A frame that nobody waits for may stay a few milliseconds longer,
// so that its peer wakes up less often. Senders slow down long before a link's backlog reaches 64 MB
// (write_windows.h, repair_queues.h), at which it is reset.
//
// Thread rule: the worker's thread.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "bus/bus.h"
#include "bus/bus_message.h"
#include "bus/peer_versions.h"
#include "bus/size_limits.h"
#include "node/peers/lsn_sync.h"
#include "node/peers/shard_plans.h"
#include "node/peers/transfer_watch.h"

namespace torc {

/// Identifies a link for the worker's lifetime, so that a late answer can't reach a newer link. Never 0.
using LinkNumber = uint64_t;

/// Smaller messages are limited by their number. Flow control counts the bytes of the others.
inline constexpr size_t kLargeMessageBytes = size_t{16} << 10;

struct PeerLink {
    BusLink* socket = nullptr;
    LinkNumber number = 0;
    NodeId peer = 0;
    std::string frame;  // not yet handed to the socket
    bool is_frame_awaited = false;
    int64_t sent_ms = INT64_MIN / 2;  // monotonic: when send_frames() last sent a frame
    int64_t received_ms = 0;          // monotonic: when the last frame arrived
    int64_t sent_bytes = 0;           // ever handed to the socket

    /// The acknowledgement at the frame's end, which the next one may extend (AckMessage::more).
    struct LastAck {
        size_t begin = 0, end = 0;  // in the frame; end is 0 if there is none
        uint64_t next_op = 0;
    } last_ack;

    /// Fencing's cached judgement of the peer.
    struct Standing {
        uint64_t fences_version = UINT64_MAX, topology_version = 0;
        bool is_fenced = false;
        bool is_below_gc_epoch = false;  // applies to the frame that is being served
    } standing;

    TransferWatch transfers;
    bool has_warned_of_lsns = false;

    uint16_t version() const { return socket->version(); }
};

class PeerLinks {
  public:
    /// `flush_batches` must send the batched writes and reads, so that no later request overtakes them.
    PeerLinks(ClusterCore& cluster, const ShardPlans& plans, const LsnSync& lsns,
              std::function<void()> flush_batches)
        : cluster_(cluster), plans_(plans), lsns_(lsns), flush_batches_(std::move(flush_batches)) {}

    // ---- which links exist
    /// Keeps a link to each peer of the topology, and drops the others. A peer that has restarted or is no
    /// longer down is dialled at once, since its clients would otherwise wait out this node's backoff.
    void follow_topology(BusDialer& dialer);
    PeerLink& add(BusLink& socket);
    /// Returns true if the link was the one for requests to its peer, whose answers are now lost.
    bool remove(const PeerLink& link);
    void clear();

    /// Each returns null if there is no such link.
    PeerLink* find(BusLink& socket) const;
    PeerLink* find(LinkNumber number) const;
    PeerLink* dialled(NodeId peer) const;
    const boost::unordered_flat_map<LinkNumber, PeerLink*>& all() const { return by_number_; }
    const boost::unordered_flat_map<NodeId, PeerLink*>& all_dialled() const { return dialled_; }

    // ---- versions of the bus protocol
    /// The version of the link for requests to that node; 0 without a link.
    uint16_t version_of(NodeId peer) const;
    /// A peer that spoke an older version than this when it was last connected, or null.
    const Peer* peer_older_than(uint16_t version) const;
    const PeerVersions& versions() const { return versions_; }
    /// False if a member lacks the feature or was never connected.
    bool all_members_speak(uint16_t feature) const {
        return versions_.all_have(feature, plans_.ring().state(), cluster_.self);
    }
    /// The lower limits apply while a member is known to run an older release. The reference stays valid.
    const SizeLimits& size_limits() const { return size_limits_; }

    // ---- large frames. Times are monotonic.
    /// Call it at each timer tick. While a large frame moves, this node counts as busy.
    void watch_transfers(int64_t now_ms);
    /// True if requests to that node, or their answers, may be waiting behind a large frame that moves.
    bool is_transferring(NodeId peer, int64_t now_ms) const;

    /// True if so much is queued for that node that a large command should wait.
    bool is_congested(NodeId peer) const;

    // ---- requests. Each returns false if there is no link to that node, or the message is too large.
    template <class Message>
    bool send(NodeId to, const Message& message) {
        // A replica must get this iteration's writes before it is asked for a key. A forwarded command
        // concerns keys that this node doesn't coordinate.
        if (!std::is_same_v<Message, ForwardMessage>) flush_batches();
        PeerLink* const link = dialled(to);
        return link != nullptr && append_if_it_fits(*link, message);
    }
    /// Sends messages that are encoded already.
    bool send_messages(NodeId to, std::string_view messages);
    /// The same if nobody waits for the answer. Such messages make the link send once in
    /// ClusterCore::coalesce_ms at most.
    bool send_coalesced(NodeId to, std::string_view messages);
    void flush_batches() const { flush_batches_(); }

    // ---- answers
    /// The frame to append messages to. It is valid until the next call for this link.
    std::string& frame_of(PeerLink& link) {
        if (link.frame.empty() || link.frame.size() > kFullFrameBytes) begin_frame(link);
        link.is_frame_awaited = true;
        return link.frame;
    }
    /// Null if the link is gone.
    std::string* frame_of(LinkNumber number) {
        PeerLink* const link = find(number);
        return link == nullptr ? nullptr : &frame_of(*link);
    }
    /// Returns false, and leaves the frame as it was, if the message is too large for this link.
    template <class Message, class... Extra>
    bool append_if_it_fits(PeerLink& link, const Message& message, Extra... extra) {
        std::string& frame = frame_of(link);
        const size_t mark = frame.size();
        append_message(frame, message, extra...);
        if (frame.size() <= BusLink::kMaxFrame || frame.size() <= size_limits_of(link.version()).frame_bytes)
            return true;
        frame.resize(mark);
        frame.shrink_to_fit();
        return false;
    }
    /// Does nothing if the link is gone.
    template <class Message>
    void answer(LinkNumber number, const Message& message) {
        if (std::string* const frame = frame_of(number)) append_message(*frame, message);
    }
    /// Acknowledges an operation. Consecutive parts of one batch share a message.
    void acknowledge(PeerLink& link, uint64_t op);

    /// Hands the frames that are due to their sockets, or `all`. Times are monotonic.
    void send_frames(int64_t now_ms, bool all);
    /// When the frames that it has kept are due, or INT64_MAX.
    int64_t next_due_ms() const { return next_due_ms_; }
    /// Frees the large buffers of idle links.
    void release_buffers();

  private:
    static constexpr size_t kFullFrameBytes = size_t{1} << 20;

    void choose_size_limits();
    void begin_frame(PeerLink& link);
    void send_frame(PeerLink& link);

    ClusterCore& cluster_;
    const ShardPlans& plans_;
    const LsnSync& lsns_;
    const std::function<void()> flush_batches_;
    boost::unordered_flat_map<BusLink*, std::unique_ptr<PeerLink>> by_socket_;
    boost::unordered_flat_map<LinkNumber, PeerLink*> by_number_;
    boost::unordered_flat_map<NodeId, PeerLink*> dialled_;
    std::vector<LinkNumber> with_frames_;
    int64_t next_due_ms_ = INT64_MAX;
    std::map<NodeId, ActorId> wanted_;  // the peers that the dialer keeps links to; actor 0 while down
    PeerVersions versions_;
    SizeLimits size_limits_ = kSizeLimits;
    LinkNumber next_number_ = 1;
};

inline PeerLink* PeerLinks::find(LinkNumber number) const {
    const auto found = by_number_.find(number);
    return found == by_number_.end() ? nullptr : found->second;
}

inline PeerLink* PeerLinks::dialled(NodeId peer) const {
    const auto found = dialled_.find(peer);
    return found == dialled_.end() ? nullptr : found->second;
}

}  // namespace torc
