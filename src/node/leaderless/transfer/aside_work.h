// For a worker that has a key's cell read or joined on a thread that may block. A copy that turns out to be
// damaged is given up for the other replicas'.
//
// Thread rule: the coordinator's.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/peers/peer_layer.h"

namespace torc {

/// Keeps the background work among the pending operations. It has no deadline.
struct AsideOp final : BusOp {
    std::shared_ptr<bool> lives = std::make_shared<bool>();
    bool on_deadline() override { return false; }
};

/// Returns a function that any thread may call to run then(outcome) on the worker. Only its first call
/// counts. A corrupt copy is repaired from the other replicas.
template <class Outcome, class Then>
auto way_back(PeerLayer& peers, std::string_view key, Then then) {
    const AsideOp& op = peers.ops.add(std::make_unique<AsideOp>(), peers.clock.request_timeout_ms());
    auto end = [&peers, number = op.number, lives = std::weak_ptr(op.lives), name = std::string(key),
                then = std::move(then)](const Outcome& outcome) {
        if (lives.expired()) return;
        if (!outcome && outcome.error().kind == ErrorKind::corrupt) peers.runner.check_pages(name);
        then(outcome);
        peers.ops.remove(number);
    };
    return [&host = peers.local.host(), end = std::move(end)](Outcome outcome) {
        host.post([end, outcome = std::move(outcome)] { end(outcome); });
    };
}

/// Returns a separate CellStore for use on another thread.
inline CellStore cell_store_of(PeerLayer& peers) {
    return {peers.local.store(), peers.cluster};
}

/// Wakes the commands that are blocked on the key, which may have got elements.
inline void wake_waiters(const LocalReplica& local, const std::string& key) {
    if (local.run().has_waiting()) local.run().ready.emplace_back(0, key);
    local.wake_blocked();
}

}  // namespace torc
