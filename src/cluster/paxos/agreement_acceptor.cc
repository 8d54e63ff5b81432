#include "cluster/paxos/agreement_acceptor.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/paxos/step_verdict.h"

namespace torc {

Result<void> AgreementAcceptor::open() {
    auto bytes = storage_.load();
    if (!bytes) return fail(bytes.error());
    if (bytes->empty()) return {};
    auto state = decode_agreement_state(*bytes);
    if (!state) return fail(state.error());
    state_ = std::move(*state);
    return {};
}

Result<void> AgreementAcceptor::promise(Ballot ballot) {
    if (ballot < state_.promised) return fail(ErrorKind::refused, "a higher ballot was promised");
    if (ballot == state_.promised) return {};
    AgreementState next = state_;
    next.promised = ballot;
    return replace(std::move(next));
}

Result<void> AgreementAcceptor::promise_anew(Ballot ballot) {
    if (ballot == state_.promised) return fail(ErrorKind::refused, "this ballot was used before");
    return promise(ballot);
}

Result<void> AgreementAcceptor::accept(Ballot ballot, const RingState& ring) {
    if (ballot < state_.promised) return fail(ErrorKind::refused, "a higher ballot was promised");
    if (ring.cluster_id != state_.ring.cluster_id || ring.epoch != state_.ring.epoch + 1)
        return fail(ErrorKind::refused, "not the ring after this one");
    if (state_.accepted && state_.accepted->ballot == ballot) return {};
    AgreementState next = state_;
    next.promised = ballot;
    next.accepted = AcceptedRing{ballot, ring};
    return replace(std::move(next));
}

Result<void> AgreementAcceptor::adopt(const RingState& ring, Fork fork) {
    if (ring.cluster_id == 0) return fail(ErrorKind::refused, "a ring without a cluster");
    if (state_.ring.cluster_id == 0) {
        if (ring.member(self_) == nullptr) return fail(ErrorKind::refused, "a ring without this node");
        for (const LeftCluster& left : state_.left)
            if (left.cluster_id == ring.cluster_id && ring.epoch <= left.epoch)
                return fail(ErrorKind::refused, "a ring of a time before this node left it");
    } else if (state_.ring.cluster_id != ring.cluster_id) {
        return fail(ErrorKind::refused, "a ring of another cluster");
    } else if (RingPosition{ring.epoch, fork} <= position()) {
        return fail(ErrorKind::refused, "an older ring");
    }
    // What was promised and accepted belonged to a decision that is past.
    return replace({ring, fork, {}, std::nullopt, state_.left});
}

Result<void> AgreementAcceptor::leave_cluster() {
    AgreementState next;
    next.left = state_.left;
    std::erase_if(next.left, [this](const LeftCluster& l) { return l.cluster_id == state_.ring.cluster_id; });
    next.left.push_back({state_.ring.cluster_id, state_.ring.epoch});
    if (next.left.size() > AgreementState::kMaxLeft) next.left.erase(next.left.begin());
    return replace(std::move(next));
}

Result<void> AgreementAcceptor::replace(AgreementState next) {
    const bool stays_in_cluster = ring().cluster_id != 0 && next.ring.cluster_id == ring().cluster_id;
    // Invariant 15: neither the ring nor a promise about its successor ever goes back.
    TORC_CHECK(!stays_in_cluster || std::pair(next.position(), next.promised) >= std::pair(position(), promised()));
    // No other node's disk backs a step that this node takes alone, so that must be durable before it counts.
    const bool is_forced_here = next.fork != state_.fork && next.fork.by == self_;
    const bool acts_alone = !stays_in_cluster || is_forced_here || ring_voters(ring()) == std::vector{self_};
    const std::string bytes = encode_agreement_state(next);
    if (auto saved = acts_alone ? storage_.save(bytes) : storage_.save_soon(bytes); !saved) return saved;
    state_ = std::move(next);
    return {};
}

}  // namespace torc
