#include "node/linearizable/groups/group_layer.h"

#include <utility>

namespace torc {

GroupLayer::GroupLayer(WorkerCore& worker, PeerLayer& peers, MakeTransfer make_transfer)
    : views(*peers.cluster.groups, peers.plans, worker.index),
      writer(worker, [this](GroupId group) { mark_dirty(group); }),
      worker_(worker),
      peers_(peers),
      make_transfer_(worker.index == GroupTable::kDriverThread ? std::move(make_transfer) : nullptr) {
    views.table().set_waker(worker.index, [&host = worker.host] { host.post([] {}); });
}

GroupLayer::~GroupLayer() {
    views.table().set_waker(worker_.index, nullptr);
}

void GroupLayer::drive() {
    if (make_transfer_ && !peers_.local.is_loading() &&
        (worker_.node.can_log_entries() || peers_.plans.ring().state().linearizable.empty())) {
        driver_ = std::make_unique<GroupDriver>(worker_, peers_);
        transfer_ = std::exchange(make_transfer_, nullptr)(*driver_);
        if (transfer_ != nullptr) driver_->set_transfer(*transfer_);
    }
    if (driver_ != nullptr) driver_->begin_turn();
}

void GroupLayer::mark_dirty(GroupId group) {
    if (driver_ != nullptr)
        driver_->touch(group);
    else
        views.table().mark_dirty(group);
}

void GroupLayer::stop() {
    make_transfer_ = nullptr;
    transfer_ = nullptr;
    driver_ = nullptr;
}

}  // namespace torc
