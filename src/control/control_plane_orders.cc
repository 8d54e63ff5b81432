// What operators ask of a node about its cluster. From any thread; done at the next tick.
#include <fmt/format.h>

#include "base/io/log.h"
#include "control/control_plane.h"

namespace torc {

Result<void> ControlPlane::give_order(ClusterOrder::Kind kind, uint64_t argument) {
    const ClusterOrder order{kind, argument, cluster_id_.load()};
    const auto stored = order_file_.add(order);
    start_order(order);
    if (stored) return {};
    return fail(stored.error().kind,
                "ERR The change has begun, but a restart may undo it: " + stored.error().message);
}

void ControlPlane::start_order(const ClusterOrder& order) {
    switch (order.kind) {
        case ClusterOrder::Kind::drain:
            drain();
            break;
        case ClusterOrder::Kind::forget:
            forget(order.argument);
            break;
        case ClusterOrder::Kind::force_remove:
            force_remove(order.argument);
            break;
        case ClusterOrder::Kind::reset:
            reset(order.argument != 0);
            break;
        case ClusterOrder::Kind::set_coordinators:
            set_coordinators(static_cast<Coordinators>(order.argument));
            break;
    }
    submit([this, order] {
        std::erase(started_orders_, order);
        started_orders_.push_back(order);
        next_save_ms_ = 0;
    });
}

/// True until the result of a started order is in the file of the ring or of the members, or until the
/// node has given the order up.
bool ControlPlane::is_pending(const ClusterOrder& order) const {
    if (order.kind == ClusterOrder::Kind::drain)
        return draining_ && agreement_.ring().member(settings_.self.id) != nullptr;
    // The other orders end within the tick that starts them.
    return order.kind == ClusterOrder::Kind::set_coordinators && wish_ != 0;
}

void ControlPlane::poll_orders() {
    const auto retire = [this](const ClusterOrder& order) {
        if (const auto removed = order_file_.remove(order); !removed)
            log_warning("{}", removed.error().message);
    };
    std::erase_if(started_orders_, [&](const ClusterOrder& order) {
        if (is_pending(order)) return false;
        retire(order);
        return true;
    });
    if (!cluster_.gathered()) return;  // a proposal needs the other members
    for (const ClusterOrder& order : order_file_.take_restored()) {
        const bool is_drained =
            order.kind == ClusterOrder::Kind::drain && agreement_.ring().member(settings_.self.id) == nullptr;
        if (order.cluster_id == agreement_.ring().cluster_id && !is_drained)
            start_order(order);
        else
            retire(order);
    }
}

void ControlPlane::drain() {
    submit([this] {
        draining_ = true;
        std::lock_guard guard(mutex_);
        status_.draining = true;
    });
}

void ControlPlane::forget(NodeId id) {
    submit([this, id] {
        membership_->forget(id, now());
        changed_ = members_changed_ = true;
    });
}

void ControlPlane::force_remove(NodeId id) {
    submit([this, id] {
        RingStep step;
        step.kind = RingStep::Kind::force_remove;
        step.node = id;
        if (auto forced = agreement_.force(step); !forced) return note(forced.error().message);
        log_warning("Node {} was removed by force, at an operator's request", node_name(id));
        // It stays a member of the gossip: should it live behind a partition, both sides have to hear of each
        // other's rings when that is over. CLUSTER FORGET takes it out of the list.
        on_ring_adopted();
    });
}

void ControlPlane::make_primary(NodeId id) {
    submit([this, id] {
        log_notice("Manual failover to node {}", node_name(id));
        RingStep step;
        step.kind = RingStep::Kind::make_first;
        step.node = id;
        wish_ = agreement_.propose(step, now().monotonic_ms);
    });
}

void ControlPlane::reset(bool hard) {
    submit([this, hard] {
        const RingState& ring = agreement_.ring();
        if (ring.cluster_id != 0 && ring.member(settings_.self.id) != nullptr && ring.members.size() > 1)
            return note("a member of a ring of several nodes can't be reset: drain it first");
        if (ring.cluster_id != 0) {
            if (auto gone = agreement_.dissolve(); !gone) return note(gone.error().message);
            on_ring_adopted();
        }
        if (hard) {
            std::vector<NodeId> others;
            for (const Member* member : membership_->members()) others.push_back(member->facts.id);
            for (const NodeId id : others) membership_->forget(id, now());
        }
        changed_ = members_changed_ = true;
        note(hard ? "reset: this node belongs to no ring and knows no other node"
                  : "reset: this node has no ring");
    });
}

}  // namespace torc
