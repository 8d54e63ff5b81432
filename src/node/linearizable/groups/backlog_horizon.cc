#include "node/linearizable/groups/backlog_horizon.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

/// Smaller backlogs aren't worth the messages.
constexpr size_t kMinBytes = size_t{512} << 10;
constexpr int64_t kAskEveryMs = 90;
/// A resent command is looked up from the last commit that its node knew of, which may be 350 ms older.
constexpr int64_t kMarginMs = 400;

}  // namespace

void BacklogHorizon::add(GroupId id, const Group& group) {
    Progress& progress = progress_[id];
    const int64_t now_ms = peers_.clock.now_ms();
    if (const uint64_t last = group.last().number;
        !group.has_follower_before(std::min(progress.number, last)))
        progress = {last, now_ms, group.has_follower_before(last) ? progress.noted_ms : now_ms};
    next_replicated_ms_ = std::min(next_replicated_ms_, progress.replicated_ms);
    bytes_ += group.backlog_bytes();
}

void BacklogHorizon::end_tick() {
    replicated_ms_ = std::exchange(next_replicated_ms_, INT64_MAX);
    int64_t horizon_ms = own_horizon_ms();
    for (const RingMember& member : peers_.plans.ring().state().members)
        if (member.id != peers_.cluster.self) horizon_ms = std::min(horizon_ms, horizons_ms_[member.id]);
    time_ms_ = horizon_ms - kMarginMs;
    if (std::exchange(bytes_, 0) >= kMinBytes) ask_members();
}

int64_t BacklogHorizon::own_horizon_ms() const {
    int64_t horizon_ms = std::min(peers_.clock.now_ms(), replicated_ms_);
    for (unsigned thread = 0; thread < threads_; ++thread)
        horizon_ms = std::min(horizon_ms, peers_.cluster.groups->answered_until_ms[thread].load());
    return horizon_ms;
}

void BacklogHorizon::ask_members() {
    const int64_t now_ms = peers_.clock.now_ms();
    if (now_ms - asked_ms_ < kAskEveryMs) return;
    asked_ms_ = now_ms;
    for (const RingMember& member : peers_.plans.ring().state().members)
        if (peers_.links.version_of(member.id) >= bus_since::kBacklog)
            (void)peers_.links.send(member.id, BacklogMessage{now_ms, std::nullopt});
}

void BacklogHorizon::on_message(PeerLink& link, const BacklogMessage& message) {
    if (message.needed_age_ms) {
        horizons_ms_[link.peer] = std::min(message.asked_ms, peers_.clock.now_ms()) - *message.needed_age_ms;
        return;
    }
    const int64_t age_ms = std::min<int64_t>(peers_.clock.now_ms() - own_horizon_ms(), UINT32_MAX);
    peers_.links.answer(link.number, BacklogMessage{message.asked_ms, static_cast<uint32_t>(age_ms)});
}

}  // namespace torc
