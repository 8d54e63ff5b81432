#include "control/ring/order_file.h"

#include <utility>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr std::string_view kOrderFileName = "cluster-orders";

}  // namespace

OrderFile::OrderFile(Disk& disk, std::string directory, NodeId self)
    : disk_(disk), directory_(std::move(directory)), self_(self) {}

Result<void> OrderFile::open() {
    if (!disk_.exists(directory_ + "/" + std::string(kOrderFileName))) return {};
    const auto bytes = load_cluster_file(disk_, directory_, kOrderFileName);
    if (!bytes && bytes.error().kind != ErrorKind::corrupt) return fail(bytes.error());
    if (!bytes) {
        log_warning("{}/{} is damaged: repeat any drain or change of the ring that hasn't begun", directory_,
                    kOrderFileName);
        return {};
    }
    WireReader in(*bytes);
    if (in.u64() != self_) return {};
    const std::lock_guard guard(mutex_);
    while (in.ok() && in.left() != 0) {
        const ClusterOrder order{static_cast<ClusterOrder::Kind>(in.u8()), in.u64(), in.u64()};
        if (in.ok()) orders_.push_back(order);
    }
    restored_ = orders_;
    has_restored_ = !restored_.empty();
    return {};
}

std::vector<ClusterOrder> OrderFile::take_restored() {
    if (!has_restored_.exchange(false)) return {};
    const std::lock_guard guard(mutex_);
    return std::exchange(restored_, {});
}

Result<void> OrderFile::add(const ClusterOrder& order) {
    const auto is_replaced = [&](const ClusterOrder& old) {
        return old == order || (old.kind == order.kind && order.kind == ClusterOrder::Kind::set_coordinators);
    };
    const std::lock_guard guard(mutex_);
    std::erase_if(orders_, is_replaced);
    std::erase_if(restored_, is_replaced);
    orders_.push_back(order);
    return store();
}

Result<void> OrderFile::remove(const ClusterOrder& order) {
    const std::lock_guard guard(mutex_);
    return std::erase(orders_, order) == 0 ? Result<void>() : store();
}

Result<void> OrderFile::store() const {
    if (orders_.empty()) {  // this works on a full disk too
        if (auto removed = disk_.remove(directory_ + "/" + std::string(kOrderFileName)); !removed)
            return removed;
        return disk_.sync_directory(directory_);
    }
    WireWriter out;
    out.u64(self_);
    for (const ClusterOrder& order : orders_) {
        out.u8(static_cast<uint8_t>(order.kind));
        out.u64(order.argument);
        out.u64(order.cluster_id);
    }
    return store_cluster_file(disk_, directory_, kOrderFileName, out.bytes());
}

}  // namespace torc
