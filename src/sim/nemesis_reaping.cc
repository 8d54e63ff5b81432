// What early reaping has to stand: directories and nodes that come back after deletions were forgotten. It
// takes some seconds of rest to forget any, which the other faults seldom leave.
#include <fmt/format.h>

#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/local/core/node_core.h"
#include "sim/nemesis.h"
#include "sim/sim_units.h"

namespace torc {

/// True: this was the step's fault.
bool Nemesis::step_reaping() {
    if (rng_.one_in(2)) return false;
    // From less than a reaping takes to more, so that the next fault may strike in any of its rounds.
    next_us_ = next_more_us_ = cluster_.events.now_us() + between_us(3 * kSecond, 10 * kSecond);
    if (options_.only_deaths) return true;
    if (copied_ >= 0)
        restore_directory();
    else if (rng_.one_in(3))
        replace();
    else
        copy_directory();
    return true;
}

/// As the node's last words tell its operator.
void Nemesis::replace_who_is_behind() {
    const std::vector<unsigned> ring = members();
    for (const unsigned at : ring) {
        if (ring.size() < 3 || !cluster_.machine(at).process->cluster().rounds->is_behind()) continue;
        cluster_.say(fmt::format("machine {} is behind", at));
        std::erase(draining_, at);
        replace(at, ring);
        return hand_disk_on(at);
    }
}

/// To the machine that replaces it: a node that comes back under a new id is another machine to the observer.
void Nemesis::hand_disk_on(unsigned machine) {
    SimMachine& heir = cluster_.machine(forgotten_.back().second);
    std::swap(heir.disk, cluster_.machine(machine).disk);
    heir.data = cluster_.machine(machine).data;
    heir.disk->clear_faults();
    heir.disk->set_capacity(UINT64_MAX);
}

/// Nobody is told to forget it, so it learns that it's out, and offers what it has.
void Nemesis::return_as_stranger(unsigned machine) {
    forgotten_.pop_back();
    lasting(8 * kSecond, 14 * kSecond, [this, machine] {
        for (const unsigned other : members()) {
            const auto topology = cluster_.machine(other).process->cluster().topology();
            if (topology->ring->is_member(cluster_.machine(machine).id)) return;
        }
        cluster_.say(fmt::format("machine {} comes back under a new id", machine));
        (void)cluster_.start(machine);
    });
}

/// A member is down until the others have written it off, or nearly, and comes back under a new id.
bool Nemesis::long_outage() {
    const std::vector<unsigned> ring = members();
    if (!quiet_ || data_at_risk_ || ring.size() < 3 || !draining_.empty() || !forgotten_.empty())
        return false;
    const unsigned at = ring[rng_.below(ring.size())];
    count(FaultClass::long_outage);
    set_tombstone_limit("1");
    replace(at, ring);
    hand_disk_on(at);
    Fault& outage = faults_.back();
    outage.until_us += between_us(2 * kSecond, 6 * kSecond);
    outage.end = [this, start = outage.end] {
        set_tombstone_limit("0");
        start();
    };
    return true;
}

void Nemesis::set_tombstone_limit(const std::string& bytes) {
    cluster_.say("tombstone-limit " + bytes);
    for (const unsigned at : members())
        (void)cluster_.machine(at).process->node().config().set({{"tombstone-limit", bytes}});
}

}  // namespace torc
