#include "consensus/replication/follower_role.h"

#include <algorithm>
#include <utility>

namespace torc::consensus {
namespace {

constexpr int64_t kTargetRequestIntervalMs = 500;
constexpr uint64_t kNonces = uint64_t{1} << 62;

}  // namespace

FollowerRole::FollowerRole(GroupState& state, const Outlet& out)
    : state_(state),
      term_(state.promise.term),
      nonce_(1 + state.rng.below(kNonces)),
      reaches_majority_(out.reaches_majority()) {}

void FollowerRole::on_append(const Append& append) {
    confirmation_ = std::max(confirmation_, append.confirmation);
    is_report_due_ = is_report_due_ || append.wants_report;
    LocalCopy& copy = state_.copy;
    const bool begins_entry = append.offset == 0 && !append.bytes.empty();
    if (is_busy() || append.previous.number == 0 || append.previous != copy.received() ||
        (append.offset != copy.queue.partial() && !begins_entry)) {
        gap_attempt_ = std::max(gap_attempt_, append.attempt);
        is_report_due_ = true;
        return;
    }
    if (append.bytes.empty()) return;
    copy.queue.push(append);
    if (append.entry_size != 0) is_report_due_ = true;  // the leader's window waits for it
}

void FollowerRole::on_transfer_order(const TransferOrder& order) {
    is_report_due_ = true;
    if (is_busy() || order.position != state_.copy.received()) return;
    needs_transfer_ = true;
    state_.copy.drop_queue();
}

void FollowerRole::on_recovery_target(const RecoveryTarget& target) {
    if (target.nonce == nonce_ && !recovery_target_) recovery_target_ = target.number;
}

void FollowerRole::on_transfer_finished() {
    needs_transfer_ = false;
    is_report_due_ = true;
}

void FollowerRole::on_tick(const Outlet& out) {
    reaches_majority_ = out.reaches_majority();
    if (needs_target() && out.now_ms() - reported_ms_ >= kTargetRequestIntervalMs) {
        is_report_due_ = is_report_due_ || out.reaches(term_.node);
    }
}

void FollowerRole::flush(const Outlet& out) {
    const LocalCopy& copy = state_.copy;
    const bool busy = is_busy();
    if (recovery_target_ && !busy && copy.last().term == term_ && copy.log.logged() >= *recovery_target_) {
        state_.promise.is_amnesiac = false;
    }
    const bool may_lead = state_.may_lead && reaches_majority_ && !state_.promise.is_amnesiac;
    if (!is_report_due_ && copy.log.logged() == reported_.logged && busy == reported_.is_busy &&
        may_lead == reported_.may_lead) {
        return;
    }
    // No entry of this term is applied before its promise is stored, so `logged` needn't wait for that.
    reported_ = {.term = term_,
                 .received = copy.received(),
                 .partial = copy.queue.partial(),
                 .logged = copy.log.logged(),
                 .confirmation = confirmation_,
                 .gap_attempt = std::exchange(gap_attempt_, 0),
                 .nonce = needs_target() ? nonce_ : 0,
                 .is_busy = busy,
                 .may_lead = may_lead};
    reported_ms_ = out.now_ms();
    is_report_due_ = false;
    out.reply(term_.node, reported_);
}

}  // namespace torc::consensus
