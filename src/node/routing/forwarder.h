// Sends commands to the node that is to run them, and puts the reply into the client's queue. Each attempt on
// another node is a ForwardOp, which ForwardServer serves there. A request whose target turns out to be this
// node goes to the LocalRunner.
//
// The target runs a client's requests in order, in a session that stands for the connection.
//
// Thread rule: the worker's thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "node/peers/peer_layer.h"
#include "node/routing/command_rules.h"
#include "node/routing/forwarded_request.h"
#include "node/routing/gather.h"

namespace torc {

/// Strings that keep their memory between uses, so that copying a small message allocates nothing.
class SpareBuffers {
  public:
    std::string copy_of(std::string_view bytes) {
        if (spare_.empty()) return std::string(bytes);
        std::string buffer = std::move(spare_.back());
        spare_.pop_back();
        spare_bytes_ -= buffer.capacity();
        buffer.assign(bytes);
        return buffer;
    }
    void give_back(std::string buffer) {
        if (spare_bytes_ + buffer.capacity() > kMaxSpareBytes) return;
        spare_bytes_ += buffer.capacity();
        spare_.push_back(std::move(buffer));
    }

  private:
    static constexpr size_t kMaxSpareBytes = size_t{1} << 20;

    std::vector<std::string> spare_;
    size_t spare_bytes_ = 0;
};

class Forwarder {
  public:
    Forwarder(PeerLayer& peers, const CommandRules& rules, Rng& rng)
        : peers_(peers), rules_(rules), rng_(rng) {}

    /// Forwards the client's current command. The target's reply becomes the client's.
    Routed forward(ClientCore& client, ForwardedRequest&& request);
    /// Does so when its turn has come in the client's HoldQueue, which must exist.
    Routed hold(ClientCore& client, ForwardedRequest&& request);

    /// Begins the reply to a command that is split into parts.
    std::shared_ptr<Gather> begin_gather(ClientCore& client, GatherKind kind);
    /// Prepares a part that is passed to send() later. The client's next commands don't overtake it.
    void bind_part(ClientCore& client, const std::shared_ptr<Gather>& gather, size_t part,
                   ForwardedRequest& request);
    /// Notes the node on which a write or a part of it will run. A later WAIT asks that node.
    void note_write(ClusterClient& state, ForwardedRequest& request) const;
    /// Makes one attempt. ForwardOp calls it for the next one.
    void send(ForwardedRequest&& request);

    /// Null if the request has no place in one, or its client has left.
    RetryOrder* retry_order_of(const ForwardedRequest& request);

    /// For the merges that ForwardOps keep.
    SpareBuffers& buffers() { return buffers_; }

    /// See ClusterHooks for these four.
    void release_held(ClientCore& client);
    bool run_on_peers(ClientCore& client, Args words, std::string_view reply);
    void end_watch(ClientCore& client);
    void forget(ClientCore& client);

  private:
    /// Tells end_forward() how to take a request out of its connection's counters.
    struct Booking {
        RetryOrder::Place place = 0;
        uint32_t bytes = 0;  // at most UINT32_MAX of them
        bool writes = false;
        bool is_to_self = false;
    };

    NodeId target_of(const ForwardedRequest& request) const;
    NodeId path_of_held(const ForwardedRequest& request) const;
    void send_whole(ClientCore& client, ForwardedRequest&& request, uint64_t reply,
                    std::shared_ptr<void> mark = nullptr);
    void note_whole_write(ClusterClient& state, ForwardedRequest& request) const;
    void limit_relay(ClientCore& client, ForwardedRequest& request) const;
    Booking begin_forward(ClientCore& client, ForwardedRequest& request, uint64_t reply);
    void end_forward(ClientCore& client, Booking booking, std::string_view reply);
    void aim_blocked_command(ForwardedRequest& request) const;
    void send_to_peer(ForwardedRequest&& request, NodeId target);
    void run_here(ForwardedRequest&& request);
    BusExecutor::Sink sink_of_waiting(const std::shared_ptr<ForwardedRequest>& request);
    bool drop_if_closing(const ForwardedRequest& request);
    bool refuse_if_no_longer_permitted(ForwardedRequest& request);
    bool end_if_unblocked(ForwardedRequest& request);
    void abandon_wait(ClientCore& client, ForwardedRequest& request, std::string_view reply);
    void end_sessions(ClientCore& client);

    PeerLayer& peers_;
    const CommandRules& rules_;
    Rng& rng_;
    SpareBuffers buffers_;
    std::unordered_map<uint64_t, RetryOrder> retry_orders_;  // by the client's id, until forget()
};

}  // namespace torc
