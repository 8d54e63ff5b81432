#include "keyspace/cluster_state/changed_keys.h"

#include <algorithm>
#include <utility>

#include "cluster/wire/cell_name.h"

namespace torc {
namespace {

void advance_read_time(std::atomic<int64_t>& time, int64_t now) {
    int64_t last = time.load(std::memory_order_relaxed);
    while (last < now && !time.compare_exchange_weak(last, now, std::memory_order_relaxed)) {
    }
}

}  // namespace

void ChangedKeys::want(bool wanted) {
    if (wanted_.exchange(wanted) == wanted || flags_ == nullptr) return;
    if (wanted)
        flags_->fetch_or(flag_);
    else
        flags_->fetch_and(~flag_);
}

void ChangedKeys::on_tick(int64_t now_ms, bool has_older_peer) {
    now_ms_.store(now_ms, std::memory_order_relaxed);
    reports_all_.store(has_older_peer, std::memory_order_relaxed);
}

void ChangedKeys::note_read(const KeyRef& cell, int64_t now_ms) {
    if (!wanted()) return;
    const int64_t now_ns = clock_ != nullptr ? clock_->monotonic_ns() : 0;
    for (ReadTime* time : {&by_hash_[cell.hash % kReadTimes], &by_shard_[cell.shard()]}) {
        advance_read_time(time->cluster_ms, now_ms);
        advance_read_time(time->monotonic_ns, now_ns);
    }
    if (!has_read_.load()) has_read_.store(true);
}

void ChangedKeys::note_merge(const KeyRef& cell, int64_t written_ms) {
    const ReadTime& of_hash = by_hash_[cell.hash % kReadTimes];
    const ReadTime& of_shard = by_shard_[cell.shard()];
    const int64_t read_ms = std::min(of_hash.cluster_ms.load(), of_shard.cluster_ms.load());
    // A stamp from a wrong clock may lie far in the future.
    const int64_t since_ms = std::min(written_ms, now_ms_.load(std::memory_order_relaxed)) - kMarginMs;
    const bool was_read = read_ms != 0 && read_ms >= since_ms;
    const bool reports_all = reports_all_.load(std::memory_order_relaxed);
    if (!was_read && !reports_all) return;
    Report report{std::string(split_cell_name(cell.bytes).key), std::nullopt};
    if (clock_ != nullptr && !reports_all) {
        report.read_ns = std::min(of_hash.monotonic_ns.load(), of_shard.monotonic_ns.load());
        report.merged_ns = clock_->monotonic_ns();
    }
    const std::lock_guard guard(mutex_);
    reports_.push_back(std::move(report));
}

std::vector<ChangedKeys::Report> ChangedKeys::take() {
    const std::lock_guard guard(mutex_);
    return std::exchange(reports_, {});
}

}  // namespace torc
