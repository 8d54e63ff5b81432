#include "control/ring/ring_keeper.h"

#include "base/io/log.h"

namespace torc {

RingKeeper::RingKeeper(Disk& disk, const std::string& directory, const Clock& clock, NodeId self,
                       uint64_t seed, std::function<void()> on_adopted)
    : clock_(clock),
      on_adopted_(std::move(on_adopted)),
      file_(disk, directory),
      agreement_(self, file_, {}, seed) {}

Result<void> RingKeeper::open() {
    auto opened = agreement_.open();
    ring_ = agreement_.ring();
    return opened;
}

void RingKeeper::poll() {
    using Kind = RingAgreement::Event::Kind;
    for (const RingAgreement::Event& event : agreement_.take_events()) {
        has_next_ring_ |= event.kind == Kind::adopted;
        if (event.wish == proposal_) proposal_ = 0;
        if (event.kind == Kind::refused || event.kind == Kind::gave_up) note(event.text);
    }
    if (!std::exchange(has_next_ring_, false)) return;
    ring_ = agreement_.ring();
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
