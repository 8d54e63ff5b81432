#include "node/linearizable/groups/group_layer.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "engine/format/loss_mark.h"
#include "engine/format/segment_file.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/linearizable/groups/promise_keeper.h"

namespace torc {
namespace {

/// A killed process leaves the end of its log in the page cache. This run will acknowledge those entries, and
/// may promise that a power loss can't take them.
Result<void> sync_segments(Disk& disk, const std::string& directory) {
    const auto names = disk.list(directory);
    if (!names) return fail(names.error());
    for (const std::string& name : *names) {
        if (!segment_id_of(name)) continue;
        const auto file = disk.open(fmt::format("{}/{}", directory, name), false);
        if (!file) return fail(file.error());
        if (auto synced = (*file)->sync(); !synced) return synced;
    }
    return {};
}

}  // namespace

Result<void> load_groups(NodeCore& node, bool has_gaps) {
    Disk& disk = node.environment.disk;
    const std::string directory = node.config.text("dir");
    const LoadedPositions positions = load_positions(*node.store, node.cluster->self);
    if (!positions.records.empty())
        if (auto synced = sync_segments(disk, directory); !synced) return synced;
    const bool has_lost_records = has_gaps || disk.exists(fmt::format("{}/{}", directory, kLossMarkName));
    auto groups = node.promises->open(positions, has_lost_records, durability_of(node));
    if (!groups) return fail(groups.error());
    node.cluster->groups->load(std::move(*groups));
    return {};
}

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
