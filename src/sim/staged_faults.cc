#include "sim/staged_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "consensus/group_table.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/core/node_core.h"
#include "sim/sim_units.h"

namespace torc {

void StagedFaults::step(bool may_strike) {
    const int64_t now_us = cluster_.events.now_us();
    if (now_us <= last_action_us_) return;
    if (is_active_) {
        is_active_ = !cluster_.is_quiet();
        if (!is_active_) last_action_us_ = now_us + between_ms(100, 400);
        return;
    }
    if (!may_strike || !cluster_.is_quiet()) return;
    is_active_ = true;
    last_action_us_ = now_us;
    cast_roles();
    constexpr std::array kSequences = {&StagedFaults::wake_deposed_leader,
                                       &StagedFaults::lose_acknowledged_entries,
                                       &StagedFaults::kill_leader_with_uncommitted_entries,
                                       &StagedFaults::disturb_election,
                                       &StagedFaults::lose_unsynced_entries,
                                       &StagedFaults::fail_over_to_slow_clocks};
    (this->*kSequences[rng_.below(kSequences.size())])();
    then(between_ms(50, 600), [this] {
        cluster_.say("the sequence ends");
        cluster_.net.heal();
        for (const unsigned machine : replicas_) restart(machine);
    });
}

void StagedFaults::cast_roles() {
    const ClusterCore& core = cluster_.machine(0).process->cluster();
    const auto ring = core.topology()->ring;
    const auto shard = static_cast<ShardId>(rng_.below(kShards));
    const SharedGroup* const group =
        core.groups->find(ring->state().has_one_group ? kGroupOfAllShards : shard);
    const NodeId leading = group != nullptr ? group->leader() : ring->owners(shard).front();
    replicas_.clear();
    for (unsigned i = 0; i < cluster_.size(); ++i) {
        if (!ring->owns(cluster_.machine(i).id, shard)) continue;
        replicas_.push_back(i);
        std::swap(replicas_.back(), replicas_[rng_.below(replicas_.size())]);
    }
    const auto found =
        std::ranges::find(replicas_, leading, [this](unsigned i) { return cluster_.machine(i).id; });
    if (found != replicas_.end()) std::swap(*found, replicas_.front());
}

/// The leader hears nothing of its successor, and believes for a moment that no time has passed.
void StagedFaults::wake_deposed_leader() {
    isolate(leader());
    cluster_.freeze(leader());
    count(FaultClass::pause);
    then(between_ms(900, 1600), [this] { cluster_.thaw(leader(), true); });
    then(300 * kMs, [] {});
}

/// A bare majority acknowledges entries. One of them loses its power and returns while the others are down.
void StagedFaults::lose_acknowledged_entries() {
    const size_t majority = replicas_.size() / 2 + 1;
    for (size_t i = majority; i < replicas_.size(); ++i) isolate(replicas_[i]);
    then(between_ms(100, 400), [this, majority] {
        for (size_t i = 0; i < majority; ++i) kill(replicas_[i], i == 1);
        cluster_.net.heal();
    });
    then(between_ms(10, 200), [this] { restart(replicas_[1]); });
    then(between_ms(600, 1500), [] {});
}

void StagedFaults::kill_leader_with_uncommitted_entries() {
    isolate(leader());
    then(between_ms(50, 400), [this] {
        kill(leader(), false);
        cluster_.net.heal();
    });
}

/// A second replica fails during the election, or just after it.
void StagedFaults::disturb_election() {
    kill(leader(), false);
    then(between_ms(0, 8), [this] { kill(replicas_[1], always_sync_); });
    then(between_ms(0, 300), [this] { restart(leader()); });
}

/// Entries wait for slow disks when all machines fail.
void StagedFaults::lose_unsynced_entries() {
    cluster_.say("the replicas' disks are slow");
    count(FaultClass::slow_disk);
    const int64_t usual_us = cluster_.machine(leader()).disk_delay_us;
    for (const unsigned machine : replicas_) cluster_.machine(machine).disk_delay_us = 300 * kMs;
    then(between_ms(50, 290), [this, usual_us] {
        for (const unsigned machine : replicas_) {
            kill(machine, always_sync_);
            cluster_.machine(machine).disk_delay_us = usual_us;
        }
    });
}

void StagedFaults::fail_over_to_slow_clocks() {
    // Nodes ignore steps of their machines' clocks, so this moves their cluster time. It stays within the 2 s
    // by which a group's time may be ahead.
    const auto set_followers_behind = [this](int64_t us) {
        for (size_t i = 1; i < replicas_.size(); ++i) {
            SimProcess* const process = cluster_.machine(replicas_[i]).process.get();
            if (process == nullptr) continue;
            NodeClock& clock = process->node().core().environment.clock;
            clock.set_offset_us(clock.machine_offset_us() - us);
        }
    };
    count(FaultClass::clock_jump);
    set_followers_behind(1500 * kMs);
    then(between_ms(0, 300), [this] { kill(leader(), false); });
    then(between_ms(200, 500), [set_followers_behind] { set_followers_behind(0); });
}

void StagedFaults::then(int64_t us, std::function<void()> action) {
    last_action_us_ += us;
    cluster_.events.at(last_action_us_, std::move(action));
}

int64_t StagedFaults::between_ms(int64_t least, int64_t most) {
    return least * kMs + static_cast<int64_t>(rng_.below(static_cast<uint64_t>((most - least) * kMs)));
}

void StagedFaults::isolate(unsigned machine) {
    cluster_.say(fmt::format("partition: machine {} is cut off", machine));
    count(FaultClass::partition);
    for (unsigned other = 0; other < cluster_.size(); ++other) {
        if (other == machine) continue;
        cluster_.net.cut(machine, other, true);
        cluster_.net.cut(other, machine, true);
    }
}

void StagedFaults::kill(unsigned machine, bool loses_power) {
    count(loses_power ? FaultClass::power_loss : FaultClass::crash);
    cluster_.kill(machine, loses_power);
}

void StagedFaults::restart(unsigned machine) {
    if (cluster_.machine(machine).process == nullptr) (void)cluster_.start(machine);
}

}  // namespace torc
