#include "node/linearizable/groups/promise_keeper.h"

#include <algorithm>
#include <utility>

namespace torc {

AckDurability durability_of(const NodeCore& node) {
    if (!node.store->log_enabled()) return AckDurability::unlogged;
    if (!node.replies_wait_for_log()) return AckDurability::buffered;
    return node.sync_before_reply() ? AckDurability::synced : AckDurability::written;
}

PromiseKeeper::PromiseKeeper(WorkerCore& worker, OnStored on_stored)
    : worker_(worker),
      node_(worker.node),
      on_stored_(std::move(on_stored)),
      wanted_(node_.promises->at_start()),
      stored_(wanted_),
      trouble_(node_.environment.clock) {}

void PromiseKeeper::want(GroupId group, const Promise& promise) {
    wanted_.of_groups[group] = promise;
    unconfirmed_.insert(group);
    is_due_ = true;
}

void PromiseKeeper::want_cluster(uint64_t cluster_id) {
    wanted_.cluster_id = cluster_id;
}

void PromiseKeeper::write(bool is_retry) {
    if (const AckDurability now = durability_of(node_); now < wanted_.durability) {
        wanted_.durability = now;
        is_due_ = true;
    }
    // The log was switched on for the groups, and has all that this node has acknowledged.
    if (wanted_.durability < AckDurability::written && node_.required_log == RequiredLog::on &&
        node_.store->log_enabled()) {
        wanted_.durability = durability_of(node_);
        is_due_ = true;
    }
    if (!is_due_ || is_writing_ || (has_failed_ && !is_retry)) return;
    is_due_ = false;
    is_writing_ = true;
    write_began_ns_ = node_.environment.clock.monotonic_ns();
    worker_.host.run_blocking([this, lives = std::weak_ptr(lives_), &host = worker_.host,
                               &file = *node_.promises, promises = wanted_,
                               groups = std::exchange(unconfirmed_, {})] {
        host.post([this, lives, promises, groups, outcome = file.store(promises)] {
            if (!lives.expired()) on_written(promises, groups, outcome);
        });
    });
}

void PromiseKeeper::on_written(const Promises& written, const std::set<GroupId>& groups,
                               const Result<void>& outcome) {
    is_writing_ = false;
    has_failed_ = !outcome;
    if (has_failed_) {
        trouble_.say("This node can't vote in elections: " + outcome.error().message);
        unconfirmed_.insert(groups.begin(), groups.end());
        is_due_ = true;
        return;
    }
    stored_ = written;
    for (const GroupId group : groups) on_stored_(group, written.of_groups.at(group));
}

bool PromiseKeeper::is_stuck() const {
    constexpr int64_t kStuckNs = 800'000'000;
    return has_failed_ ||
           (is_writing_ && node_.environment.clock.monotonic_ns() - write_began_ns_ > kStuckNs);
}

Lsn PromiseKeeper::make_durable() {
    node_.flush_log();
    if (node_.store->log_enabled() && durable() < node_.store->log().last_lsn() &&
        std::max(stored_.durability, durability_of(node_)) == AckDurability::synced) {
        if (!node_.sync_before_reply())
            node_.request_sync();
        else if (node_.sync_wanted)
            node_.sync_wanted();
    }
    return durable();
}

Lsn PromiseKeeper::durable() const {
    if (stored_.durability <= durability_of(node_)) return node_.durable_lsn();
    // The settings were weakened, and the file doesn't say so yet.
    const Log& log = node_.store->log();
    return stored_.durability == AckDurability::synced ? log.synced_lsn() : log.written_lsn();
}

}  // namespace torc
