#include "node/local/core/disk_health.h"

#include <utility>

#include "base/io/log.h"
#include "bus/worker_host.h"
#include "engine/log/segment_set.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/local/core/node_core.h"
#include "node/local/core/watched_disk.h"

namespace torc {
namespace {

constexpr int kAwaitedSyncTicks = 10;
/// A busy disk may well take seconds for a sync that no reply waits for.
constexpr int kBackgroundSyncTicks = 100;
/// Peers whose disks are just as slow have said so by then, and their requests have not yet timed out.
constexpr int kAbandonLogTicks = 8;
constexpr int64_t kAbandonLogAfterCallMs = 1000;
/// An overdue call is at first only reported, so that peers whose disks are just as slow can say so.
constexpr int64_t kHungAfterOverdueMs = 500;
/// Slow disks look healthy between two calls, so their reports count for this long.
constexpr int64_t kSharedFaultMs = 10'000;
/// The refusal of a write above that size counts only for so long, since all others may fit for days.
constexpr uint64_t kUsualWriteBytes = 1 << 20;
constexpr int kRefusalTicks = 50;

std::string_view text_of_disk_state(DiskState state) {
    switch (state) {
        case DiskState::healthy:
            break;
        case DiskState::nearly_full:
            return "the disk is nearly full";
        case DiskState::unreadable:
            return "reads fail";
        case DiskState::full:
            return "the disk is full";
        case DiskState::stalled:
            return "a sync does not return";
        case DiskState::unwritable:
            return "the log can't be written";
        case DiskState::hung:
            return "a read or write does not return";
    }
    return {};
}

}  // namespace

void DiskHealth::on_tick(WorkerHost& host) {
    if (WatchedDisk& disk = *node_.store_disk; disk.begin_probe())
        host.run_blocking([&disk] { disk.probe(); });
    if (int ticks = sync_ticks_; ticks != kNoSync) sync_ticks_.compare_exchange_strong(ticks, ticks + 1);
    const std::lock_guard guard(mutex_);
    if (refusal_ticks_left_ != 0 && (refused_bytes_ > kUsualWriteBytes || state_ == DiskState::healthy))
        --refusal_ticks_left_;
    set_state(measure());
}

void DiskHealth::check_for_hung_call() {
    node_.store_disk->on_tick();
    const std::lock_guard guard(mutex_);
    if (node_.cluster->topology()->has_disk_faults && !is_replaceable())
        shared_fault_until_ns_ = node_.environment.clock.monotonic_ns() + kSharedFaultMs * 1'000'000;
    if (node_.store_disk->has_overdue_call()) set_state(measure());
}

void DiskHealth::note_refusal(uint64_t bytes) {
    const std::lock_guard guard(mutex_);
    refused_bytes_ = bytes;
    refusal_ticks_left_ = kRefusalTicks;
    if (const DiskState state = measure(); state > state_) set_state(state);
}

bool DiskHealth::is_sync_overdue(int further_ticks) const {
    const bool is_awaited = node_.replies_wait_for_log() && node_.sync_before_reply();
    return sync_ticks_ >= (is_awaited ? kAwaitedSyncTicks : kBackgroundSyncTicks) + further_ticks;
}

bool DiskHealth::is_replaceable() const {
    return node_.cluster != nullptr &&
           ReplicaDisks(*node_.cluster->topology(), *node_.cluster).is_replaceable();
}

bool DiskHealth::has_hung_call() const {
    const bool is_shared = node_.environment.clock.monotonic_ns() < shared_fault_until_ns_;
    return node_.store_disk->has_overdue_call(is_shared ? kSharedFaultMs : kHungAfterOverdueMs);
}

DiskState DiskHealth::measure() const {
    if (node_.store_disk->has_overdue_call())
        return has_hung_call() && is_replaceable() ? DiskState::hung : DiskState::stalled;
    if (node_.store->log_enabled() && node_.store->log().state() != Log::State::ok)
        return DiskState::unwritable;
    if (is_sync_overdue(0)) return DiskState::stalled;
    if (node_.log_growth(1) == Log::Growth::refused) return DiskState::full;
    if (node_.store_disk->reads() >= WatchedDisk::Reads::some_fail) return DiskState::unreadable;
    if (refusal_ticks_left_ != 0 && node_.log_growth(refused_bytes_) == Log::Growth::refused)
        return DiskState::nearly_full;
    return DiskState::healthy;
}

void DiskHealth::set_state(DiskState state) {
    const DiskState before = std::exchange(state_, state);
    if (state == DiskState::healthy && before == state) return;
    // The log and the space guard report the other faults themselves.
    if (state != before && node_.store_disk->has_overdue_call())
        log_warning("Disk fault: {}", text_of_disk_state(DiskState::hung));
    else if (state != before && (state == DiskState::unreadable || state == DiskState::stalled))
        log_warning("Disk fault: {}", text_of_disk_state(state));
    if (state < DiskState::full) borrowed_bytes_ = 0;
    if (node_.cluster == nullptr) return;
    node_.cluster->disk = state;
    const bool is_only_slow = state == DiskState::stalled && !is_sync_overdue(0) && !has_hung_call();
    if (is_only_slow)
        node_.log_is_abandoned = false;
    else
        yield_shards();
}

void DiskHealth::yield_shards() {
    ClusterCore& cluster = *node_.cluster;
    const std::shared_ptr<const Topology> topology = cluster.topology();
    const ReplicaDisks disks(*topology, cluster);
    const ShardSet before = std::exchange(yielded_, {});
    for_each_shard(topology->ring->owned(cluster.self) | topology->ring->next_owned(cluster.self),
                   [&](ShardId shard) { yielded_[shard] = disks.yields(shard); });
    // Unsettling a shard that is no longer yielded voids the comparisons that began while it missed writes.
    for_each_shard((yielded_ & cluster.settled_shards()) | (before & ~yielded_),
                   [&](ShardId shard) { cluster.unsettle(shard); });
    if ((yielded_ & ~before).any()) ++times_yielded_;
    node_.log_is_abandoned =
        (is_sync_overdue(kAbandonLogTicks) || node_.store_disk->has_overdue_call(kAbandonLogAfterCallMs)) &&
        state_ >= DiskState::stalled && is_replaceable();
}

bool DiskHealth::borrow_space(uint64_t bytes) {
    constexpr uint64_t kFrameOverheadBytes = 256;
    const uint64_t free_bytes = node_.disk_free_bytes + node_.store->segments().disk().reserved_bytes();
    const std::lock_guard guard(mutex_);
    const uint64_t total = borrowed_bytes_ + bytes + kFrameOverheadBytes;
    if (node_.log_is_failing() || 2 * total > free_bytes) return false;
    borrowed_bytes_ = total;
    return true;
}

std::string DiskHealth::why_not_ready() const {
    const std::lock_guard guard(mutex_);
    const auto reason = [](DiskState state) {
        return "disk fault: " + std::string(text_of_disk_state(state));
    };
    if (node_.store_disk->has_overdue_call(yielded_.any() ? 0 : kAbandonLogAfterCallMs))
        return reason(DiskState::hung);
    if (yielded_.any() || state_ == DiskState::unwritable) return reason(state_);
    if (is_sync_overdue(kAbandonLogTicks)) return reason(DiskState::stalled);
    if (node_.store_disk->reads() == WatchedDisk::Reads::many_fail) return reason(DiskState::unreadable);
    return {};  // a full disk needs clients that delete keys
}

}  // namespace torc
