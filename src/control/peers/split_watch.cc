#include "control/peers/split_watch.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"

namespace torc {

bool SplitWatch::is_out_of_reach(const Topology& topology, NodeId member, int64_t now_ms) const {
    if (const auto heard = heard_ms_.find(member); heard != heard_ms_.end())
        return now_ms - heard->second >= kSilentMs;
    const Peer* const peer = topology.peer(member);
    return now_ms - started_ms_ >= kStrangerMs && peer != nullptr && peer->liveness != Liveness::alive;
}

Stamp SplitWatch::on_tick(const Topology& topology, NodeId self, Stamp next_stamp, int64_t now_ms) {
    // While this node was paused, it couldn't have heard anybody.
    if (const int64_t gap_ms = now_ms - std::exchange(last_tick_ms_, now_ms); gap_ms > kSilentMs / 2)
        for (auto& [id, heard_ms] : heard_ms_) heard_ms = std::min(heard_ms + gap_ms, now_ms);
    const auto& members = topology.ring->state().members;
    const auto away = static_cast<size_t>(std::ranges::count_if(members, [&](const RingMember& member) {
        return member.id != self && is_out_of_reach(topology, member.id, now_ms);
    }));
    const size_t quorum = topology.ring->owners(0).size() / 2 + 1;
    const bool is_split = away >= quorum && members.size() - away >= quorum && !mutant("split-unnoticed");
    if (is_split && away > split_off_) began_ = next_stamp;
    split_off_ = is_split ? away : 0;
    if (is_split) counts_until_ms_ = now_ms + kAfterHealingMs;
    return now_ms < counts_until_ms_ ? began_ : 0;
}

}  // namespace torc
