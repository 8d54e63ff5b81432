#include "control/peers/follower_claim.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "cluster/wire/wire.h"

namespace torc {

FollowerClaim::FollowerClaim(Disk& disk, std::string directory, NodeId self)
    : file_(disk, std::move(directory), "cluster-follower"), self_(self) {
    if (const auto saved = decode(file_.load().value_or(""))) adopt(*saved);
}

std::string FollowerClaim::encode(const Record& record) {
    WireWriter writer;
    writer.u64(record.cluster_id);
    writer.varint(record.number);
    writer.u64(record.node);
    writer.u8(record.is_released ? 1 : 0);
    return writer.take();
}

std::optional<FollowerClaim::Record> FollowerClaim::decode(std::string_view bytes) {
    WireReader reader(bytes);
    return reader.finish(Record{reader.u64(), reader.varint(INT64_MAX), reader.u64(), reader.flag()});
}

void FollowerClaim::adopt(const Record& record) {
    const bool is_empty = record.number == 0 && record_.number == 0;
    record_ = record;
    if (is_empty) return;
    file_.set(encode(record));
    for (auto& [peer, contact] : contacts_) contact.is_told = false;
    const NodeId holder = record.is_released ? 0 : record.node;
    if (holder_.exchange(holder, std::memory_order_acq_rel) == holder) return;
    if (holder == 0) return log_notice("The cluster no longer replicates from a primary, and accepts writes");
    log_notice("Node {} replicates from a primary, so all nodes refuse writes. REPLICAOF NO ONE ends that",
               node_name(holder));
}

void FollowerClaim::merge(const Record& record) {
    if (record.cluster_id != record_.cluster_id || record <= record_) return;
    const bool was_own = is_own();
    adopt(record);
    if (!was_own || is_own()) return;
    has_untold_loss_ = !on_loss_;
    if (on_loss_) on_loss_();
}

void FollowerClaim::take() {
    const std::lock_guard guard(mutex_);
    if (!is_own()) adopt({record_.cluster_id, record_.number + 1, self_, false});
}

void FollowerClaim::release() {
    const std::lock_guard guard(mutex_);
    if (holder() != 0) adopt({record_.cluster_id, record_.number, record_.node, true});
}

bool FollowerClaim::is_confirmed() const {
    const std::lock_guard guard(mutex_);
    return std::ranges::all_of(contacts_, [this](const auto& one) { return one.second.heard == record_; });
}

void FollowerClaim::on_loss(std::function<void()> handler) {
    const std::lock_guard guard(mutex_);
    on_loss_ = std::move(handler);
    if (on_loss_ && std::exchange(has_untold_loss_, false)) on_loss_();
}

void FollowerClaim::set_cluster(uint64_t cluster_id) {
    const std::lock_guard guard(mutex_);
    if (cluster_id == record_.cluster_id) return;
    adopt({.cluster_id = cluster_id});
    for (const auto& [peer, contact] : contacts_) merge(contact.heard);
}

void FollowerClaim::on_link_up(NodeId peer) {
    const std::lock_guard guard(mutex_);
    contacts_[peer].is_told = false;
}

void FollowerClaim::on_last_link_down(NodeId peer) {
    const std::lock_guard guard(mutex_);
    contacts_.erase(peer);
}

void FollowerClaim::on_message(NodeId from, std::string_view payload) {
    const auto record = decode(payload);
    if (!record) return;
    const std::lock_guard guard(mutex_);
    contacts_[from].heard = *record;
    merge(*record);
}

std::vector<Outgoing> FollowerClaim::take_outgoing() {
    const std::lock_guard guard(mutex_);
    std::vector<Outgoing> messages;
    if (record_.number == 0) return messages;
    for (auto& [peer, contact] : contacts_)
        if (!std::exchange(contact.is_told, true)) messages.push_back({peer, encode(record_)});
    return messages;
}

}  // namespace torc
