#include "control/peers/step_down.h"

#include <algorithm>

#include "base/io/log.h"
#include "cluster/wire/wire.h"
#include "control/levels/leader_reach.h"

namespace torc {
namespace {

constexpr uint8_t kStepDownNotice = 1, kStepDownConfirmed = 2, kStopAnnounced = 3, kStopConfirmed = 4;
constexpr int64_t kNoticeEveryMs = 250;
/// A peer of an older release confirms nothing, and gets this long to learn of the handover by gossip.
constexpr int64_t kOlderPeerMs = 1000;

}  // namespace

void StepDown::on_tick(int64_t now_ms) {
    confirm_notices();
    if (stop_) advance(now_ms);
    if (is_announcing() || stage_ >= HandoverStage::stepped_down) send_notices(now_ms);
}

void StepDown::on_message(NodeId from, std::string_view payload) {
    WireReader reader(payload);
    const uint8_t kind = reader.u8();
    const ActorId actor = reader.u64();
    if (!reader.finished() || cluster_.topology()->peer(from) == nullptr) return;
    if (kind == (is_announcing() ? kStopConfirmed : kStepDownConfirmed) && actor == cluster_.actor)
        confirmed_.insert(from);
    if (kind != kStepDownNotice && kind != kStopAnnounced) return;
    Notice& notice = notices_[from];
    if (notice.actor != actor || (kind == kStepDownNotice && !notice.has_stepped_down)) {
        notice = {actor, cluster_.topology_version() + 1, kind == kStepDownNotice};
        changed_ = true;
    }
    notice.is_confirmed = false;  // the confirmation may have been lost
}

void StepDown::send(NodeId to, uint8_t kind, ActorId actor) {
    WireWriter message;
    message.u8(kind);
    message.u64(actor);
    outgoing_.push_back({to, message.take()});
}

// ---- this node's handover

void StepDown::leave(int64_t now_ms, int64_t timeout_ms, std::function<void()> stop) {
    if (deadline_ms_ != 0) return;
    deadline_ms_ = now_ms + timeout_ms;
    announce_until_ms_ = now_ms + timeout_ms / 2;  // a silent peer must not use up the time for the handover
    stop_ = std::move(stop);
    log_notice("Handing over to the other nodes. A second signal or SHUTDOWN NOW stops at once");
}

void StepDown::advance(int64_t now_ms) {
    const bool have_workers_finished = cluster_.seen_by_all(stage_version_);
    if (stage_ == HandoverStage::closing && have_workers_finished) {
        log_notice("Handover complete");
        std::exchange(stop_, nullptr)();
    } else if (now_ms >= deadline_ms_) {
        log_warning("The handover did not end within shutdown-timeout: commands in flight may fail");
        std::exchange(stop_, nullptr)();
    } else if (is_announcing() && (now_ms >= announce_until_ms_ || have_peers_confirmed(now_ms))) {
        confirmed_.clear();
        next_notice_ms_ = 0;
        enter(HandoverStage::finishing_writes);
    } else if (stage_ == HandoverStage::finishing_writes && have_workers_finished) {
        cluster_.give_up_shards();
        stepped_down_ms_ = now_ms;
        enter(HandoverStage::stepped_down);
    } else if (stage_ == HandoverStage::stepped_down && have_peers_confirmed(now_ms) &&
               !has_groups_to_hand_over(levels_, cluster_.self, *cluster_.topology())) {
        enter(HandoverStage::closing);
    }
}

void StepDown::enter(HandoverStage stage) {
    stage_ = stage;
    stage_version_ = cluster_.topology_version() + 1;
    changed_ = true;
}

void StepDown::send_notices(int64_t now_ms) {
    if (now_ms < next_notice_ms_) return;
    next_notice_ms_ = now_ms + kNoticeEveryMs;
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    const uint8_t kind = is_announcing() ? kStopAnnounced : kStepDownNotice;
    for (const Peer& peer : topology->peers)
        if (links_.version(peer.id) >= bus_since::kStepDown) send(peer.id, kind, cluster_.actor);
}

bool StepDown::have_peers_confirmed(int64_t now_ms) const {
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    return std::ranges::all_of(topology->peers, [&](const Peer& peer) {
        const uint16_t version = links_.version(peer.id);
        if (version == 0 || !peer.usable()) return true;
        if (version >= bus_since::kStepDown) return confirmed_.contains(peer.id);
        return is_announcing() || now_ms - stepped_down_ms_ >= kOlderPeerMs;
    });
}

// ---- the handovers of peers

void StepDown::confirm_notices() {
    for (auto& [peer, notice] : notices_) {
        if (notice.is_confirmed || !cluster_.seen_by_all(notice.version)) continue;
        notice.is_confirmed = true;
        send(peer, notice.has_stepped_down ? kStepDownConfirmed : kStopConfirmed, notice.actor);
    }
}

bool StepDown::is_leaving(NodeId peer, ActorId actor) const {
    const auto notice = notices_.find(peer);
    return notice != notices_.end() && notice->second.actor == actor;
}

bool StepDown::has_stepped_down(NodeId peer, ActorId actor) const {
    return is_leaving(peer, actor) && notices_.at(peer).has_stepped_down;
}

}  // namespace torc
