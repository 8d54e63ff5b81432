#include "control/peers/split_watch.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"

namespace torc {
namespace {

struct Sides {
    size_t near = 0, away = 0;
    size_t replicas = 0;  // of any one shard

    void count(bool is_away, bool is_replica) {
        ++(is_away ? away : near);
        replicas += is_replica ? 1 : 0;
    }
    bool both_can_write() const { return std::min(near, away) > replicas / 2; }
};

}  // namespace

bool SplitWatch::is_out_of_reach(const Topology& topology, NodeId member, int64_t now_ms) const {
    if (const auto heard = heard_ms_.find(member); heard != heard_ms_.end())
        return now_ms - heard->second >= kSilentMs;
    const Peer* const peer = topology.peer(member);
    return now_ms - started_ms_ >= kStrangerMs && peer != nullptr && peer->liveness != Liveness::alive;
}

Stamp SplitWatch::on_tick(const Topology& topology, Stamp next_stamp, int64_t now_ms) {
    // While this node was paused, it couldn't have heard anybody.
    if (const int64_t gap_ms = now_ms - std::exchange(last_tick_ms_, now_ms); gap_ms > kSilentMs / 2)
        for (auto& [id, heard_ms] : heard_ms_) heard_ms = std::min(heard_ms + gap_ms, now_ms);
    Sides ring, datacenter;
    for (const RingMember& member : topology.ring->state().members) {
        const bool is_away = member.id != self_ && is_out_of_reach(topology, member.id, now_ms);
        const bool is_replica = topology.ring->owns(member.id, 0);
        ring.count(is_away, is_replica);
        if (member.datacenter == datacenter_) datacenter.count(is_away, is_replica);
    }
    const size_t away = ring.away;
    const bool is_split =
        (ring.both_can_write() || datacenter.both_can_write()) && !mutant("split-unnoticed");
    if (is_split && away > split_off_) began_ = next_stamp;
    split_off_ = is_split ? away : 0;
    if (is_split) counts_until_ms_ = now_ms + kAfterHealingMs;
    return now_ms < counts_until_ms_ ? began_ : 0;
}

}  // namespace torc
