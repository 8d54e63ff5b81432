// The read leases that this node holds (docs/internals/leases.md). While it holds one from every I/O thread
// of every replica of a shard, no write to the shard is acknowledged without this node. A quorum read then
// needs no other replica, if
//
//   - the copy is verified: it was compared with the other replicas after the last write that any missed,
//   - the key's slot hasn't changed since the leases were requested. A later change may not have reached the
//     other holders, and their reads must not go back behind one that this node has answered, and
//   - no lease has lapsed since then. Its grantor may meanwhile have answered a read without this node.
//
// A request is named by the time at which it was sent, and its lease runs from then.
//
// Thread rule: any thread. Times are this node's monotonic clock, in ms.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "base/types.h"
#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"

namespace torc {

struct LeaseGrant;

class ReadLeases {
  public:
    /// A grantor's writes wait for the holder for so long after a request has arrived.
    static constexpr int64_t kPromiseMs = 200;
    /// The holder uses a lease for less, so the two clocks may differ in speed by a tenth.
    static constexpr int64_t kValidMs = 180;
    static constexpr int64_t kRenewMs = 70;  // one renewal may be lost

    // ---- demand
    /// A read could use a lease. The node then requests leases for two seconds.
    void want(int64_t now_ms) {
        if (wanted_until_ms_.load(std::memory_order_relaxed) < now_ms + kWantedMs - kRenewMs)
            wanted_until_ms_.store(now_ms + kWantedMs, std::memory_order_relaxed);
    }
    bool is_wanted(int64_t now_ms) const { return now_ms < wanted_until_ms_.load(std::memory_order_relaxed); }

    // ---- requests and grants
    /// Call it before a request of that time is sent.
    void begin_request(int64_t now_ms);
    /// `epoch` is that of the ring under which the lease was requested and granted. `now_ms` must be read
    /// after the grant has arrived.
    void add(NodeId grantor, uint64_t epoch, const LeaseGrant& grant, int64_t now_ms);
    /// Voids all leases, and the grants that are on their way.
    void give_up();

    struct Lease {
        NodeId grantor = 0;
        int64_t since_ms = 0;    // the latest request that all its threads have granted
        int64_t resumed_ms = 0;  // none of their leases has lapsed after this time
    };
    struct Held {
        uint64_t version = 0;
        uint64_t epoch = 0;
        std::vector<Lease> leases;  // by grantor
    };
    /// Brings a thread's copy up to date.
    void refresh(Held& held) const {
        if (held.version != version_.load(std::memory_order_acquire)) copy_to(held);
    }

    // ---- changes of this node's copy
    /// Call it under the shard's lock.
    void note_change(SlotId slot) {
        changed_[slot].store(latest_request_.load(std::memory_order_relaxed), std::memory_order_release);
    }
    /// True if the slot may have changed after the request of that time was sent.
    bool has_changed_since(SlotId slot, int64_t requested_ms) const {
        const auto since = static_cast<uint32_t>(requested_ms);
        // Acquired, so that the request which is read next is not older than the change.
        const uint32_t changed = changed_[slot].load(std::memory_order_acquire);
        return changed - since <= latest_request_.load(std::memory_order_relaxed) - since;
    }

    // ---- verifying this node's copy
    bool is_verified(ShardId shard) const { return verified_[shard].load(std::memory_order_acquire); }
    /// Call it before the comparisons begin, with the epoch of the ring that names the replicas. Returns
    /// nothing if the leases are of another ring.
    std::optional<uint64_t> begin_verifying(uint64_t epoch) const;
    /// Has no effect if the shard has missed a write since begin_verifying() returned `ticket`.
    void end_verifying(ShardId shard, uint64_t ticket);
    /// The copy may have lost writes.
    void unverify(const ShardSet& shards);

  private:
    static constexpr int64_t kWantedMs = 2000;
    static constexpr int64_t kNever = INT64_MIN;

    struct OfThread {
        int64_t requested_ms = kNever;
        int64_t resumed_ms = kNever;  // when the first grant after a time without a lease arrived
    };

    void copy_to(Held& held) const;
    void unverify_locked(const ShardSet& shards);

    mutable std::mutex mutex_;
    uint64_t epoch_ = 0;
    std::map<NodeId, std::vector<OfThread>> granted_;  // by the grantor's thread
    int64_t requested_ms_ = 0;                         // the latest request
    int64_t given_up_ms_ = kNever;                     // requests up to this one are void
    uint64_t misses_ = 0;
    std::array<uint64_t, kShards> last_miss_{};

    std::atomic<uint64_t> version_{0};
    std::atomic<int64_t> wanted_until_ms_{kNever};
    std::atomic<uint32_t> latest_request_{0};  // the low bits of requested_ms_
    std::array<std::atomic<bool>, kShards> verified_{};
    std::array<std::atomic<uint32_t>, kSlots> changed_{};  // latest_request_ at the last change
};

}  // namespace torc
