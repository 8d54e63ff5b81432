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

bool SplitWatch::is_split(const RingTable& ring) const {
    Sides all, datacenter;
    for (const RingMember& member : ring.state().members) {
        const bool is_away = away_.contains(member.id), is_replica = ring.owns(member.id, 0);
        all.count(is_away, is_replica);
        if (member.datacenter == datacenter_) datacenter.count(is_away, is_replica);
    }
    return (all.both_can_write() || datacenter.both_can_write()) && !mutant("split-unnoticed");
}

SplitWatch::Verdict SplitWatch::on_tick(const Topology& topology, bool holds_hints, Stamp next_stamp,
                                        int64_t now_ms) {
    // While this node was paused, it couldn't have heard anybody.
    if (const int64_t gap_ms = now_ms - std::exchange(last_tick_ms_, now_ms); gap_ms > kSilentMs / 2)
        for (auto& [id, heard_ms] : heard_ms_) heard_ms = std::min(heard_ms + gap_ms, now_ms);
    Verdict verdict;
    const std::set<NodeId> away_before = std::exchange(away_, {});
    for (const RingMember& member : topology.ring->state().members) {
        if (member.id == self_ || !is_out_of_reach(topology, member.id, now_ms)) continue;
        away_.insert(member.id);
        if (!away_before.contains(member.id)) verdict.lost_replica |= topology.ring->owned(member.id);
    }
    const size_t split_off_before = std::exchange(split_off_, is_split(*topology.ring) ? away_.size() : 0);
    may_hold_hints_of_split_ = split_off_ != 0 || (may_hold_hints_of_split_ && holds_hints);
    if (split_off_ == 0) whole_at_ms_ = now_ms;
    // A node that is cut off alone sees a split for a moment, while it loses or regains the others.
    verdict.must_report = now_ms - whole_at_ms_ > kSilentMs || (may_hold_hints_of_split_ && holds_hints);
    if (std::exchange(was_reported_, false) || may_hold_hints_of_split_) {
        if (split_off_ > split_off_before || now_ms >= counts_until_ms_) began_ = next_stamp;
        counts_until_ms_ = now_ms + kAfterHealingMs;
    }
    if (now_ms < counts_until_ms_) verdict.split_began = began_;
    return verdict;
}

}  // namespace torc
