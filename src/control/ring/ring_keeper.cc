#include "control/ring/ring_keeper.h"

#include "base/io/log.h"
#include "cluster/paxos/numbering_file.h"

namespace torc {
namespace {

constexpr int64_t kRingSyncTimeoutMs = 1000;

/// A forced removal makes replicas without asking them, and a switch changes what the stored keys and
/// positions mean. A node must never return to the ring from before such a step.
bool may_be_used_unsynced(const RingState& next, const RingState& present) {
    return next.epoch > present.epoch && next.barred == present.barred &&
           next.linearizable == present.linearizable && next.groups_since == present.groups_since &&
           next.released_ms == present.released_ms && next.databases == present.databases &&
           next.colocation == present.colocation;
}

}  // namespace

RingKeeper::RingKeeper(Disk& disk, const std::string& directory, const Clock& clock, NodeId self,
                       uint64_t seed, std::function<void()> on_adopted)
    : disk_(disk),
      directory_(directory),
      clock_(clock),
      on_adopted_(std::move(on_adopted)),
      storage_(disk, directory),
      agreement_(self, storage_, {}, seed) {}

Result<void> RingKeeper::open() {
    auto opened = agreement_.open();
    ring_ = agreement_.ring();
    synced_epoch_ = ring_.epoch;
    numbering_ = ring_.databases;
    if (!opened || ring_.cluster_id != 0) return opened;
    const auto restored = load_numbering(disk_, directory_);
    if (!restored) return fail(restored.error());
    numbering_ = *restored;
    return {};
}

void RingKeeper::poll() {
    using Kind = RingAgreement::Event::Kind;
    for (const RingAgreement::Event& event : agreement_.take_events()) {
        has_next_ring_ |= event.kind == Kind::adopted;
        if (event.wish == proposal_) proposal_ = 0;
        if (event.kind == Kind::refused || event.kind == Kind::gave_up) note(event.text);
    }
    if (storage_.is_synced()) {
        synced_epoch_ = agreement_.ring().epoch;
        unsynced_since_ms_.reset();
    } else if (has_next_ring_) {
        if (!unsynced_since_ms_) unsynced_since_ms_ = now_ms();
        if (now_ms() - *unsynced_since_ms_ < kRingSyncTimeoutMs ||
            !may_be_used_unsynced(agreement_.ring(), ring_))
            return;
        log_warning("Ring epoch {} is used although {} can't be synced. Check the disk",
                    agreement_.ring().epoch, kRingFileName);
    }
    if (!std::exchange(has_next_ring_, false)) return;
    ring_ = agreement_.ring();
    if (ring_.cluster_id != 0) numbering_ = ring_.databases;
    on_adopted_();
}

bool RingKeeper::dissolve() {
    const auto dissolved = agreement_.dissolve();
    if (!dissolved) note(dissolved.error().message);
    poll();
    return dissolved.has_value();
}

void RingKeeper::note(std::string text) {
    log_notice("{}", text);
    const std::lock_guard guard(mutex_);
    last_note_ = std::move(text);
}

std::string RingKeeper::last_note() const {
    const std::lock_guard guard(mutex_);
    return last_note_;
}

}  // namespace torc
