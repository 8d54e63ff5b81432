#include "consensus/replication/handover.h"

#include <algorithm>

namespace torc::consensus {
namespace {

constexpr int64_t kHandoverTimeoutMs = 500;
constexpr int64_t kStableMs = 1000;  // doubles with each failed attempt
constexpr unsigned kStableDoublings = 6;
/// Commands wait while the successor catches up, so it must be close.
constexpr uint64_t kSuccessorLagBytes = uint64_t{4} << 20;

}  // namespace

bool Handover::could_succeed(const ReplicaStream& stream, uint64_t first) const {
    const Backlog& backlog = state_.copy.backlog;
    return stream.is_streaming() && stream.may_lead() && stream.acknowledged() >= first &&
           state_.quorum.is_voter(stream.node()) &&
           backlog.end_offset() - backlog.offset_after(stream.acknowledged()) <= kSuccessorLagBytes;
}

void Handover::begin(NodeId successor, const Outlet& out) {
    successor_ = successor;
    is_ordered_ = false;
    ends_ms_ = out.now_ms() + kHandoverTimeoutMs;
    preferred_ready_since_ms_.reset();
}

void Handover::on_link_lost(NodeId node) {
    if (node != successor_) return;
    successor_ = 0;
    ends_ms_ = INT64_MIN;
    ++failures_;
}

void Handover::on_tick(std::span<const ReplicaStream> streams, uint64_t first, const Outlet& out) {
    if (is_under_way()) {
        is_ordered_ = false;  // the order may have been lost
        if (out.now_ms() < ends_ms_) return;
        successor_ = 0;
        ++failures_;
    }
    const auto preferred = std::ranges::find(streams, state_.quorum.voters().front(), &ReplicaStream::node);
    if (preferred == streams.end() || !could_succeed(*preferred, first)) {
        preferred_ready_since_ms_.reset();
    } else if (!preferred_ready_since_ms_) {
        preferred_ready_since_ms_ = out.now_ms();
    } else if (out.now_ms() - *preferred_ready_since_ms_ >= kStableMs
                                                                << std::min(failures_, kStableDoublings)) {
        begin(preferred->node(), out);
    }
}

void Handover::advance(std::span<const ReplicaStream> streams, uint64_t first, bool is_drained,
                       const Outlet& out) {
    if (!is_under_way()) {
        if (state_.may_lead || (failures_ != 0 && out.now_ms() < ends_ms_ + kHandoverTimeoutMs)) return;
        // Each failure moves on to the next voter, in case the first is frozen.
        for (size_t i = 0; i < streams.size() && !is_under_way(); ++i) {
            const ReplicaStream& stream = streams[(i + failures_) % streams.size()];
            if (could_succeed(stream, first)) begin(stream.node(), out);
        }
    }
    if (!is_under_way() || is_ordered_ || !is_drained) return;
    const auto successor = std::ranges::find(streams, successor_, &ReplicaStream::node);
    if (successor->acknowledged() != state_.copy.last().number) return;
    is_ordered_ = true;
    out.request(successor_, CampaignOrder{term_});
}

}  // namespace torc::consensus
