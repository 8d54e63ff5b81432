// Grants this thread's read leases (docs/internals/leases.md), and keeps what they promise: from the arrival
// of a request until ReadLeases::kPromiseMs later, the thread's writes and quorum reads wait for the holder.
//
// The grant itself leaves when all writes that began before the request have ended. It names the shards in
// which any replica has missed a write. A holder that stops answering therefore gets no further lease, and
// delays an operation by at most one promise.
//
// Thread rule: the worker's thread. Times are monotonic.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "keyspace/cluster_state/read_leases.h"
#include "node/peers/peer_links.h"

namespace torc {

class LeaseGrantor {
  public:
    LeaseGrantor(ClusterCore& cluster, const LiveSettings& live, const ShardPlans& plans, PeerLinks& links,
                 const LoopClock& clock, unsigned thread, unsigned threads);

    // ---- writes
    /// A write keeps the result until all its replicas have answered, or it has called note_miss() for them.
    using WriteMark = std::shared_ptr<const void>;
    WriteMark begin_write() const { return rounds_.back().mark; }
    /// The write that began at that time has ended without the replica's acknowledgement.
    void note_miss(NodeId replica, ShardId shard, int64_t begun_ms);
    /// The replica has acknowledged a write `lag_ns` after the others had met its level. A replica that keeps
    /// lagging gets no lease, because it would slow all writes down.
    void note_lag(NodeId replica, int64_t begun_ns, int64_t lag_ns);

    // ---- operations that wait for holders
    /// True if an operation that began at that time needs the replica's answer.
    bool must_wait_for(NodeId replica, int64_t begun_ms);
    /// True if it needs the answer of an owner that `answered` hasn't counted.
    bool must_wait_for_any(const ShardPlan& plan, const Quorum& answered, int64_t begun_ms);
    /// True once after a promise has ended that an operation has waited for.
    bool take_ended_promise() {
        if (clock_.now_ms() < next_check_ms_) return false;
        next_check_ms_ = INT64_MAX;
        return true;
    }
    /// When it returns true next, or INT64_MAX.
    int64_t next_due_ms() const { return next_check_ms_; }

    // ---- requests
    /// `epoch` is that of the holder's ring.
    void on_request(const PeerLink& link, uint64_t epoch, const LeaseRequest& request);
    /// This node needs a lease from its own threads too, which tells it that their writes have ended.
    void on_own_request(int64_t requested_ms);
    /// Sends the grants that are due. Call it at the end of each loop iteration.
    void send_grants() {
        if (__builtin_expect(rounds_.size() > 1, 0)) end_rounds();
    }
    /// The peer may have restarted, or have lost a grant with the previous link.
    void on_link_up(const PeerLink& link);
    void on_ring_change();

  private:
    struct Holder {
        int64_t promised_until_ms = INT64_MIN;
        ShardSet missed = ~ShardSet();
        bool awaits_grant = false;
        int64_t mean_lag_ns = 0;
        int64_t lag_noted_ns = 0;
    };
    struct Request {
        NodeId holder = 0;
        LinkNumber link = 0;  // 0 if the holder is this node
        int64_t requested_ms = 0;
    };
    /// The writes that began between two requests, and the requests that wait for them and all earlier ones.
    struct Round {
        WriteMark mark = std::make_shared<char>();
        std::vector<Request> requests;
    };

    int64_t end_of_wait_ms(NodeId replica, int64_t begun_ms) const;
    bool may_grant(uint64_t epoch) const;
    bool is_lagging(const Holder& holder) const;
    void enqueue(const Request& request);
    void end_rounds();
    void grant(const Request& request);

    ClusterCore& cluster_;
    const LiveSettings& live_;
    const ShardPlans& plans_;
    PeerLinks& links_;
    const LoopClock& clock_;
    const uint16_t thread_, threads_;
    /// The node's previous process may have made promises to any peer.
    const int64_t forgotten_promises_end_ms_;
    boost::unordered_flat_map<NodeId, Holder> holders_;
    std::deque<Round> rounds_{1};  // new writes join the last
    int64_t last_promise_ends_ms_;
    int64_t no_grants_until_ms_;  // a holder may lack a write that has ended, and use its lease until then
    int64_t next_check_ms_ = INT64_MAX;
};

}  // namespace torc
