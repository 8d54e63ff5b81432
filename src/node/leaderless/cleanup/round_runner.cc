#include "node/leaderless/cleanup/round_runner.h"

#include <utility>

#include "node/local/core/worker_core.h"
#include "node/peers/peer_layer.h"

namespace torc {
namespace {

/// An operation passes its cells on at most once: a batch of writes to single writes, a quorum read to its
/// command.
constexpr unsigned kWaitsPerRound = 2;
/// The report is repeated for members that had no link or another ring.
constexpr int64_t kTellAgainMs = 1'000;

}  // namespace

RoundRunner::RoundRunner(PeerLayer& peers) : peers_(peers), rounds_(*peers.cluster.rounds) {}

void RoundRunner::on_timer() {
    if (!rounds_.in_use()) return;
    drain();
    if (peers_.local.thread() == 0) tell_progress();
}

void RoundRunner::drain() {
    const Round round = rounds_.under_way(peers_.clock.now_ms());
    if (std::exchange(round_, round) != round) waits_ = 0;
    while (round != 0 && waits_ <= kWaitsPerRound && work_.expired()) {
        if (waits_++ < kWaitsPerRound)
            work_ = peers_.mark_work();
        else
            rounds_.drained(round, peers_.local.threads());
    }
}

void RoundRunner::tell_progress() {
    const ProgressMessage progress = rounds_.progress();
    if (progress == told_ && peers_.clock.now_ms() - told_ms_ < kTellAgainMs) return;
    told_ = progress;
    told_ms_ = peers_.clock.now_ms();
    for (const RingMember& member : peers_.plans.topology().ring->state().members) {
        const auto version = peers_.links.version_of(member.id);
        ProgressMessage message = progress;
        if (version < bus_since::kRefilling) message.is_refilling = false;
        if (version >= bus_since::kGcEpochs) (void)peers_.links.send(member.id, message);
    }
}

}  // namespace torc
