#include "sim/nemesis.h"

#include <fmt/format.h>

#include <algorithm>

#include "control/control_plane.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/cleanup/former_self.h"
#include "node/local/core/node_core.h"
#include "sim/cluster_probes.h"
#include "sim/sim_units.h"

namespace torc {
namespace {

constexpr int64_t kDiskDelayUs = 100;

constexpr int64_t kPauseLimitUs = PauseWatch::kLimitNs / 1000;  // invariant 3

constexpr int64_t kLongestStageUs = 20'000'000;
/// One disk is bad at a time, and four classes need one.
constexpr int64_t kLongestFaultUs = 600'000;

bool is_marked_outdated(const SimMachine& machine) {
    return machine.disk->exists(outdated_mark_path(machine.data, machine.id));
}

bool needs_new_id(const SimMachine& machine) {
    if (machine.gone || machine.process == nullptr) return !machine.gone && is_marked_outdated(machine);
    const ReapingRounds& rounds = *machine.process->cluster().rounds;
    return rounds.is_automatic() ? machine.process->node().core().exit_code != 0 : rounds.is_behind();
}

}  // namespace

Nemesis::Nemesis(SimCluster& cluster, uint64_t& calm, const Options& options, uint64_t seed)
    : cluster_(cluster), calm_(calm), options_(options), rng_(seed), factor_rng_(~seed) {}

void Nemesis::step() {
    if (options_.changes_factor && !options_.only_deaths) change_factor();
    if (options_.more) step_more();
    const int64_t now = cluster_.events.now_us();
    if (next_us_ == 0) next_us_ = now + between_us(500 * kMs, 2 * kSecond) / options_.pace;
    if (now < next_us_) return;
    next_us_ = now + between_us(200 * kMs, 3 * kSecond) / options_.pace;
    // Now and then some rest, so that what needs a quiet moment happens too.
    if (rng_.one_in(8)) next_us_ += 4 * kSecond / options_.pace;
    if (options_.early_reaping && step_reaping()) return;
    if (options_.only_deaths) return only_death();
    begin_fault();
}

void Nemesis::tend() {
    const int64_t now = cluster_.events.now_us();
    for (size_t i = 0; i < faults_.size();) {
        if (faults_[i].until_us > now) {
            ++i;
            continue;
        }
        const auto end = std::move(faults_[i].end);
        faults_.erase(faults_.begin() + static_cast<long>(i));
        end();
    }
    finish_drains();
    if (options_.early_reaping) replace_who_is_behind();
    if (options_.changes_coordinators && !options_.only_deaths) change_coordinators();
    quiet_ = faults_.empty() && cluster_.is_quiet();
    if (quiet_) data_at_risk_ = flipped_;
    const auto may_switch = [this](unsigned at) {
        SimMachine& machine = cluster_.machine(at);
        return machine.serves() && machine.process->cluster().topology()->ring->state().may_switch_to_one();
    };
    if (options_.changes_coordinators && std::ranges::any_of(members(), may_switch))
        calm_ = 0;  // a client may start the switch at any moment
    else if (options_.only_deaths && options_.datacenters == 1)
        calm_ = 1;
    else if (!quiet_ || options_.datacenters != 1)
        calm_ = 0;
    else if (calm_ == 0)
        calm_ = ++calms_;
}

void Nemesis::heal() {
    for (const Fault& fault : std::exchange(faults_, {})) fault.end();
    cluster_.net.heal();
    for (unsigned i = 0; i < cluster_.size(); ++i) {
        SimMachine& machine = cluster_.machine(i);
        if (machine.gone) continue;
        cluster_.thaw(i);
        machine.disk_delay_us = kDiskDelayUs;
        if (machine.process == nullptr) restart(i);
    }
}

void Nemesis::lasting(int64_t least_us, int64_t most_us, std::function<void()> end) {
    faults_.push_back({cluster_.events.now_us() + between_us(least_us, most_us) / options_.pace, std::move(end)});
    if (!options_.only_deaths) calm_ = 0;
}

bool Nemesis::pick_running(unsigned& machine) {
    std::vector<unsigned> running = running_machines(cluster_);
    std::erase_if(running, [this](unsigned at) { return cluster_.machine(at).frozen; });
    if (running.empty()) return false;
    machine = running[rng_.below(running.size())];
    return true;
}

/// Machines of the ring, as one that is in it has it.
std::vector<unsigned> Nemesis::members() const {
    std::vector<unsigned> found;
    for (const unsigned i : running_machines(cluster_)) {
        SimMachine& machine = cluster_.machine(i);
        if (machine.process->cluster().topology()->ring->state().member(machine.id) != nullptr)
            found.push_back(i);
    }
    return found;
}

void Nemesis::restart(unsigned machine) {
    // Another fault's end may have done it.
    if (cluster_.machine(machine).process != nullptr || cluster_.machine(machine).gone) return;
    if (is_marked_outdated(cluster_.machine(machine))) return;  // replace_who_is_behind() starts it
    (void)cluster_.start(machine);
}

void Nemesis::strike_one_of(std::initializer_list<WeightedFault> faults) {
    std::vector<void (Nemesis::*)()> lots;
    for (const WeightedFault& fault : faults) lots.insert(lots.end(), fault.weight, fault.strike);
    (this->*lots[rng_.below(lots.size())])();
}

void Nemesis::begin_fault() {
    if (options_.stalls && rng_.one_in(2)) return clog();
    strike_one_of({{4, &Nemesis::crash},
                   {2, &Nemesis::lose_power},
                   {3, &Nemesis::freeze},
                   {5, &Nemesis::partition},
                   {1, &Nemesis::slow_disk},
                   {1, &Nemesis::jump_clock},
                   {1, &Nemesis::lossy},
                   {1, &Nemesis::clog},
                   {2, &Nemesis::join},
                   {2, &Nemesis::drain},
                   {2, &Nemesis::replace},
                   {1, &Nemesis::copy_directory},
                   {1, &Nemesis::restore_directory}});
}

/// Restarts of one node after the other, with nothing else wrong: every write is held by a majority of its
/// replicas, and a coordinator that isn't settled asks one, so nobody may see an old state (invariant 2).
void Nemesis::only_death() {
    unsigned at = 0;
    if (!faults_.empty() || !pick_running(at)) return;
    next_us_ = cluster_.events.now_us() + between_us(50 * kMs, kSecond);
    const bool power = options_.always_sync && rng_.one_in(3);
    count(power ? FaultClass::power_loss : FaultClass::crash);
    cluster_.kill(at, power);
    lasting(50 * kMs, rng_.one_in(3) ? 6 * kSecond : kSecond, [this, at] { restart(at); });
}

void Nemesis::crash() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    cluster_.crash(at);
    count(FaultClass::crash);
    lasting(50 * kMs, rng_.one_in(4) ? 8 * kSecond : kSecond, [this, at] { restart(at); });
}

void Nemesis::lose_power() {
    unsigned at = 0;
    if (!options_.always_sync && (!quiet_ || data_at_risk_)) return;
    if (!pick_running(at)) return;
    count(FaultClass::power_loss);
    data_at_risk_ |= !options_.always_sync;
    cluster_.power_loss(at);
    lasting(500 * kMs, 4 * kSecond, [this, at] { restart(at); });
}

void Nemesis::freeze() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    count(FaultClass::pause);
    cluster_.freeze(at);
    const bool unnoticed = options_.guests && rng_.one_in(3);
    lasting(100 * kMs, rng_.one_in(3) ? 8 * kSecond : 2 * kSecond,
            [this, at, unnoticed] { cluster_.thaw(at, unnoticed); });
}

void Nemesis::partition() {
    const auto machines = static_cast<unsigned>(cluster_.size());
    Links cuts;
    std::string text;
    const auto split = [&](auto same_side, bool both_ways) {
        for (unsigned a = 0; a < machines; ++a)
            for (unsigned b = 0; b < machines; ++b) {
                if (a == b || same_side(a, b)) continue;
                cuts.emplace_back(a, b);
                if (both_ways) cuts.emplace_back(b, a);
            }
    };
    const auto one = static_cast<unsigned>(rng_.below(machines));
    const auto two = static_cast<unsigned>(rng_.below(machines));
    const uint64_t sides = rng_.next();
    switch (rng_.below(4)) {
        case 0:
            text = fmt::format("machine {} is cut off", one);
            split([&](unsigned a, unsigned b) { return a != one && b != one; }, true);
            break;
        case 1:
            text = fmt::format("two halves: {:b}", sides & ((1u << machines) - 1));
            split([&](unsigned a, unsigned b) { return (sides >> a & 1) == (sides >> b & 1); }, true);
            break;
        case 2:
            text = fmt::format("messages from machine {} are lost", one);
            split([&](unsigned a, unsigned) { return a != one; }, false);
            break;
        default:
            text = fmt::format("machines {} and {} don't reach each other", one, two);
            split([&](unsigned a, unsigned b) { return !((a == one && b == two) || (a == two && b == one)); },
                  true);
            break;
    }
    if (!cuts.empty()) count(FaultClass::partition);
    cut_off(text, cuts, 200 * kMs, 6 * kSecond);
}

int64_t Nemesis::isolate_minority() {
    constexpr int64_t kShortestUs = 2500 * kMs, kLongestUs = 4500 * kMs;
    const auto machines = static_cast<unsigned>(cluster_.size());
    const auto shard = static_cast<ShardId>(rng_.below(kShards));
    const NodeId coordinator = cluster_.machine(0).process->cluster().topology()->ring->owners(shard)[0];
    unsigned first = 0;
    while (cluster_.machine(first).id != coordinator) ++first;
    if (rng_.one_in(4)) {
        cluster_.freeze(first);
        lasting(kShortestUs, kLongestUs, [this, first] { cluster_.thaw(first); });
        return faults_.back().until_us;
    }
    const unsigned minority = (machines - 1) / 2;
    const auto is_isolated = [&](unsigned at) { return (at + machines - first) % machines < minority; };
    Links cuts;
    for (unsigned a = 0; a < machines; ++a)
        for (unsigned b = 0; b < machines; ++b)
            if (is_isolated(a) != is_isolated(b)) cuts.emplace_back(a, b);
    cut_off(fmt::format("a minority of {} is cut off, from machine {} on", minority, first), cuts, kShortestUs,
            kLongestUs);
    return faults_.back().until_us;
}

void Nemesis::cut_off(const std::string& text, const Links& cuts, int64_t least_us, int64_t most_us) {
    cluster_.say("partition: " + text);
    for (const auto& link : cuts) {
        ++cuts_[link];
        cluster_.net.cut(link.first, link.second, true);
    }
    lasting(least_us, most_us, [this, cuts] {
        cluster_.say("a partition heals");
        for (const auto& link : cuts)
            if (--cuts_[link] == 0 || !options_.more) cluster_.net.cut(link.first, link.second, false);
    });
}

int64_t Nemesis::one_more(Values& values, int64_t value) {
    values.insert(value);
    return options_.more ? *values.rbegin() : value;
}

int64_t Nemesis::one_less(Values& values, int64_t value) {
    values.erase(values.find(value));
    return options_.more && !values.empty() ? *values.rbegin() : 0;
}

void Nemesis::slow_disk() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    cluster_.say(fmt::format("machine {} has a slow disk", at));
    count(FaultClass::slow_disk);
    const int64_t us = between_us(10 * kMs, 300 * kMs);
    cluster_.machine(at).disk_delay_us = one_more(slow_[at], us);
    lasting(kSecond, 4 * kSecond, [this, at, us] {
        cluster_.machine(at).disk_delay_us = std::max(kDiskDelayUs, one_less(slow_[at], us));
    });
}

void Nemesis::jump_clock() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    static constexpr int64_t kJumps[] = {100 * kMs, 700 * kMs, 10 * kSecond, 3600 * kSecond};
    const int64_t by = kJumps[rng_.below(4)] * (rng_.one_in(2) ? 1 : -1);
    count(FaultClass::clock_jump);
    cluster_.jump_clock(at, by);
    lasting(kSecond, 6 * kSecond, [this, at, by] {
        if (!cluster_.machine(at).gone) cluster_.jump_clock(at, -by);
    });
}

void Nemesis::lossy() {
    const auto one_in = static_cast<unsigned>(3 + rng_.below(30));
    cluster_.say(fmt::format("one packet in {} is lost", one_in));
    cluster_.net.set_loss(static_cast<unsigned>(-one_more(losses_, -int64_t{one_in})));
    count(FaultClass::packet_loss);
    for (uint64_t n = rng_.below(6); n > 0; --n) cluster_.net.break_some_link();
    lasting(500 * kMs, 3 * kSecond, [this, one_in] {
        cluster_.net.set_loss(static_cast<unsigned>(-one_less(losses_, -int64_t{one_in})));
    });
}

void Nemesis::clog() {
    const auto from = static_cast<unsigned>(rng_.below(cluster_.size()));
    const auto to = static_cast<unsigned>(rng_.below(cluster_.size()));
    cluster_.say(fmt::format("the link from {} to {} is clogged", from, to));
    const int64_t us = between_us(5 * kMs, 400 * kMs);
    if (from != to) count(FaultClass::clog);
    Values& clogs = clogs_[{from, to}];
    cluster_.net.set_clog(from, to, one_more(clogs, us));
    constexpr int64_t kStallUs = 2800 * kMs;  // longer than a forwarded command's deadline
    if (options_.stalls) cluster_.net.stall(from, to, cluster_.events.now_us() + kStallUs);
    lasting(options_.stalls ? kStallUs : 500 * kMs, 3 * kSecond,
            [this, from, to, us, &clogs] { cluster_.net.set_clog(from, to, one_less(clogs, us)); });
}

bool Nemesis::is_leaving(unsigned at) const {
    return cluster_.machine(at).gone || std::ranges::find(draining_, at) != draining_.end();
}

void Nemesis::join() {
    if (cluster_.size() >= most_machines_) return;
    unsigned seed = 0;
    if (!pick_running(seed)) return;
    const unsigned at = cluster_.add_machine();
    cluster_.say(fmt::format("machine {} joins", at));
    count(FaultClass::join);
    unsigned second = (seed + 1) % at;
    // Seeds that have all gone for good are an operator's mistake that no node can mend.
    if (is_leaving(seed) && is_leaving(second))
        for (const unsigned other : members())
            if (!is_leaving(other)) second = other;
    cluster_.machine(at).seeds = {SimNet::seed_of(seed), SimNet::seed_of(second)};
    restart(at);
    calm_ = 0;
}

void Nemesis::drain() {
    const std::vector<unsigned> ring = members();
    if (ring.size() < 4 || !draining_.empty() || !forgotten_.empty()) return;
    const unsigned at = ring[rng_.below(ring.size())];
    if (!cluster_.machine(at).serves()) return;
    cluster_.say(fmt::format("machine {} is drained", at));
    cluster_.machine(at).process->control().drain();
    count(FaultClass::drain);
    draining_.push_back(at);
    calm_ = 0;
}

void Nemesis::change_coordinators() {
    constexpr int64_t kEach = 7 * kSecond;
    const int64_t now = cluster_.events.now_us();
    if (next_change_us_ == 0) next_change_us_ = now + kEach;
    if (now < next_change_us_) return;
    next_change_us_ = now + kEach;
    for (const unsigned at : members()) {
        if (!cluster_.machine(at).serves()) continue;
        // The clients' commands will do that.
        if (cluster_.machine(at).process->cluster().topology()->ring->state().may_switch_to_one()) return;
        const bool one =
            cluster_.machine(at).process->cluster().topology()->ring->state().coordinators == Coordinators::one;
        cluster_.say(one ? "switching to all coordinators" : "switching to one coordinator");
        cluster_.machine(at).process->control().set_coordinators(one ? Coordinators::automatic : Coordinators::one);
        calm_ = 0;
        return;
    }
}

/// The change can begin only while all members are in sync. Other faults then strike during the move.
void Nemesis::change_factor() {
    if (!quiet_ || !factor_rng_.one_in(5)) return;
    const std::vector<unsigned> ring = members();
    if (ring.empty()) return;
    SimProcess& process = *cluster_.machine(ring[factor_rng_.below(ring.size())]).process;
    const uint32_t present = process.cluster().topology()->ring->state().replication_factor;
    const auto factor = static_cast<uint32_t>(3 + (present + 1 + factor_rng_.below(2)) % 3);
    cluster_.say(fmt::format("changing the replication factor from {} to {}", present, factor));
    process.control().level_changes().add({.kind = LevelChange::Kind::set_factor, .replication_factor = factor});
    quiet_ = false;
    calm_ = 0;
}

/// Ends what an operator began: a drained node is stopped, and nodes that aren't in the ring are forgotten.
void Nemesis::finish_drains() {
    std::erase_if(draining_, [&](unsigned at) {
        SimMachine& machine = cluster_.machine(at);
        if (machine.frozen) return false;
        if (machine.process == nullptr) return false;
        const auto topology = machine.process->cluster().topology();
        const RingState& ring = topology->ring->state();
        if (ring.cluster_id == 0) return false;
        // A restart has forgotten what was asked for.
        if (ring.member(machine.id) != nullptr) {
            if (!machine.process->control().status().draining) machine.process->control().drain();
            return false;
        }
        // What nobody takes, since it's older than the horizon and may have been deleted since, stays there.
        const ClusterCore& cluster = machine.process->cluster();
        int64_t left = -static_cast<int64_t>(cluster.counters.hints_kept.load());
        for (const ShardCells& cells : cluster.cells) left += cells.keys.load() + cells.tombstones.load();
        if (left > 0) return false;
        cluster_.say(fmt::format("machine {} is empty and stops", at));
        machine.gone = true;
        cluster_.crash(at);
        for (const unsigned other : members()) cluster_.machine(other).process->control().forget(machine.id);
        return true;
    });
    std::erase_if(forgotten_, [&](const auto& entry) {
        const std::vector<unsigned> ring = members();
        if (std::ranges::find(ring, entry.second) == ring.end()) return false;
        for (const unsigned other : ring) {
            const auto table = cluster_.machine(other).process->cluster().topology()->ring;
            if (table->state().member(entry.first) != nullptr || table->state().move) return false;
        }
        for (const unsigned other : ring) cluster_.machine(other).process->control().forget(entry.first);
        return true;
    });
}

void Nemesis::replace() {
    const std::vector<unsigned> ring = members();
    if (!quiet_ || data_at_risk_ || ring.size() < 3 || cluster_.size() >= most_machines_ ||
        !draining_.empty() || !forgotten_.empty())
        return;
    // A drain leaves two replicas while the spare is down, and the loss of one would be that of the majority.
    const std::shared_ptr<const RingTable> table =
        cluster_.machine(ring[0]).process->cluster().topology()->ring;
    if (table->state().has_spares() && table->owners(0).size() < table->state().replication_factor) return;
    const unsigned old = ring[rng_.below(ring.size())];
    replace(old, ring);
    if (options_.early_reaping) return_as_stranger(old);
}

void Nemesis::replace(unsigned old, const std::vector<unsigned>& ring) {
    data_at_risk_ = true;
    cluster_.say(fmt::format("machine {} is lost for good", old));
    count(FaultClass::replacement);
    SimMachine& dead = cluster_.machine(old);
    cluster_.power_loss(old);
    dead.gone = true;
    const unsigned at = cluster_.add_machine();
    const unsigned seed = ring[0] == old ? ring[1] : ring[0];
    cluster_.say(fmt::format("machine {} replaces it", at));
    cluster_.machine(at).seeds = {SimNet::seed_of(seed),
                                  SimNet::seed_of(ring.back() == old ? seed : ring.back())};
    cluster_.machine(at).replaces = node_name(dead.id);
    cluster_.machine(at).datacenter = dead.datacenter;
    forgotten_.emplace_back(dead.id, at);
    lasting(100 * kMs, 3 * kSecond, [this, at] { restart(at); });
}

namespace {

Result<void> copy_files(Disk& disk, const std::string& from, const std::string& to) {
    if (auto made = disk.make_directory(to); !made) return made;
    auto names = disk.list(from);
    if (!names) return fail(names.error());
    for (const std::string& name : *names) {
        auto bytes = read_file(disk, from + "/" + name);
        if (!bytes) {
            (void)copy_files(disk, from + "/" + name, to + "/" + name);
            continue;
        }
        if (auto written = replace_file(disk, to + "/" + name, *bytes); !written) return written;
    }
    return {};
}

}  // namespace

void Nemesis::copy_directory() {
    unsigned at = 0;
    if (copied_ >= 0 || !quiet_ || !pick_running(at)) return;
    // The process is stopped for it: a copy of files that change isn't one.
    cluster_.crash(at);
    SimMachine& machine = cluster_.machine(at);
    const auto copied = copy_files(*machine.disk, machine.data, fmt::format("/copy{}", ++copies_));
    cluster_.say(
        fmt::format("machine {}: its directory is copied: {}", at, copied ? "done" : copied.error().message));
    if (copied) copied_ = static_cast<int>(at);
    lasting(50 * kMs, 200 * kMs, [this, at] { restart(at); });
}

void Nemesis::restore_directory() {
    if (!options_.old_copies || copied_ < 0 || !quiet_ || data_at_risk_) return;
    const auto at = static_cast<unsigned>(copied_);
    SimMachine& machine = cluster_.machine(at);
    if (is_leaving(at)) return;
    cluster_.crash(at);
    data_at_risk_ = true;
    machine.data = fmt::format("/copy{}", copies_);
    count(FaultClass::old_copy);
    copied_ = -1;
    cluster_.say(fmt::format("machine {}: the copy of its directory is restored", at));
    lasting(50 * kMs, kSecond, [this, at] { restart(at); });
}

// Faults of disks, of many machines at once, and pauses at the very limits.

void Nemesis::step_more() {
    const int64_t now = cluster_.events.now_us();
    if (next_more_us_ == 0) next_more_us_ = now + between_us(kSecond, 3 * kSecond);
    if (options_.only_deaths || now < next_more_us_) return;
    next_more_us_ = now + between_us(500 * kMs, 5 * kSecond) / options_.pace;
    strike_one_of({{2, &Nemesis::lose_power_of_many},
                   {2, &Nemesis::short_pauses},
                   {1, &Nemesis::failing_disk},
                   {1, &Nemesis::unreadable_disk},
                   {1, &Nemesis::full_disk},
                   {1, &Nemesis::torn_write},
                   {1, &Nemesis::flip_bit},
                   {2, &Nemesis::planned_stop},
                   {1, options_.datacenters == 1 ? &Nemesis::partition : &Nemesis::cut_between_datacenters}});
}

/// A majority at least, at the same moment: what was acknowledged is on their disks.
void Nemesis::lose_power_of_many() {
    if (!options_.always_sync) return;
    std::vector<unsigned> running = running_machines(cluster_);
    size_t spared = running.empty() ? 0 : rng_.below((running.size() + 1) / 2);
    for (; spared > 0; --spared)
        running.erase(running.begin() + static_cast<long>(rng_.below(running.size())));
    if (!running.empty()) count(FaultClass::power_loss_of_many);
    for (const unsigned at : running) {
        cluster_.power_loss(at);
        lasting(500 * kMs, 4 * kSecond, [this, at] { restart(at); });
    }
}

/// Around the limit that a loop may stand still unnoticed, one after the other.
void Nemesis::short_pauses() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    count(FaultClass::short_pauses);
    int64_t from = 0;
    for (uint64_t n = 1 + rng_.below(3); n > 0; --n) {
        const int64_t until = from + between_us(kPauseLimitUs - 20 * kMs, kPauseLimitUs + 20 * kMs);
        cluster_.events.after(from, [this, at] { cluster_.freeze(at); });
        cluster_.events.after(until, [this, at] { cluster_.thaw(at); });
        from = until + between_us(kMs, 100 * kMs);
    }
    lasting(from * options_.pace, (from + 100 * kMs) * options_.pace, [this, at] { cluster_.thaw(at); });
}

/// A process that takes too long to stop is killed.
void Nemesis::planned_stop() {
    unsigned at = 0;
    if (!pick_running(at)) return;
    count(FaultClass::planned_stop);
    cluster_.stop(at);
    lasting(100 * kMs, 3 * kSecond, [this, at, alive = std::weak_ptr(cluster_.machine(at).process->lives())] {
        if (!alive.expired()) cluster_.crash(at);
        restart(at);
    });
}

void Nemesis::end_disk_fault(unsigned machine) {
    cluster_.machine(machine).disk->clear_faults();
    disk_fails_ = false;
    cluster_.say(fmt::format("machine {}: its disk works again", machine));
    // With such a disk it may have refused to start, or to load: a real process ends then.
    const auto& process = cluster_.machine(machine).process;
    if (process != nullptr && process->node().loading()) cluster_.crash(machine);
    restart(machine);
}

/// One bad disk at a time. `breaks` does it, and says how.
void Nemesis::disk_fault(int64_t least_us, int64_t most_us,
                         const std::function<std::string(SimDisk&)>& breaks) {
    unsigned at = 0;
    if (disk_fails_ || !pick_running(at)) return;
    cluster_.say(fmt::format("machine {}: {}", at, breaks(*cluster_.machine(at).disk)));
    disk_fails_ = true;
    lasting(least_us, most_us, [this, at] { end_disk_fault(at); });
}

/// Writes and syncs end with EIO, one of them or all for a while.
void Nemesis::failing_disk() {
    disk_fault(200 * kMs, 4 * kSecond, [this](SimDisk& disk) {
        const bool all = rng_.one_in(2);
        count(FaultClass::write_error);
        disk.fail_at(disk.operations() + 1 + rng_.below(30), ErrorKind::io, all);
        return all ? "all disk writes fail with EIO" : "one disk operation fails with EIO";
    });
}

void Nemesis::unreadable_disk() {
    disk_fault(200 * kMs, 4 * kSecond, [this](SimDisk& disk) {
        const bool all = rng_.one_in(2);
        count(FaultClass::read_error);
        disk.fail_read_at(disk.read_operations() + 1, ErrorKind::io, all);
        return all ? "all disk reads fail with EIO" : "one disk read fails with EIO";
    });
}

void Nemesis::full_disk() {
    disk_fault(500 * kMs, 6 * kSecond, [this](SimDisk& disk) {
        count(FaultClass::full_disk);
        disk.set_capacity(disk.used_bytes() + rng_.below(8192));
        return "its disk is nearly full";
    });
}

/// The machine dies in the middle of a write.
void Nemesis::torn_write() {
    unsigned at = 0;
    if (disk_fails_ || !pick_running(at)) return;
    cluster_.say(fmt::format("machine {}: its disk stops in a write", at));
    SimDisk& disk = *cluster_.machine(at).disk;
    count(FaultClass::torn_write);
    disk.stop_at(disk.operations() + 1 + rng_.below(20));
    disk_fails_ = true;
    const bool power = options_.always_sync && rng_.one_in(2);
    lasting(10 * kMs, 300 * kMs, [this, at, power] {
        disk_fails_ = false;
        cluster_.kill(at, power);
        lasting(50 * kMs, 2 * kSecond, [this, at] { restart(at); });
    });
}

/// In a segment or a table, of a machine that then starts again: its other replicas have the record.
void Nemesis::flip_bit() {
    unsigned at = 0;
    if (!quiet_ || data_at_risk_ || disk_fails_ || !pick_running(at)) return;
    SimMachine& machine = cluster_.machine(at);
    const auto names = machine.disk->list(machine.data);
    if (!names) return;
    const auto is_table = [](const std::string& name) { return name.ends_with(".table"); };
    const bool hits_table = std::ranges::any_of(*names, is_table) && rng_.one_in(2);
    std::vector<std::string> files;
    for (const std::string& name : *names)
        if (hits_table ? is_table(name) : name.ends_with(".seg")) files.push_back(name);
    if (files.empty()) return;
    const std::string path = machine.data + "/" + files[rng_.below(files.size())];
    const auto bytes = read_file(*machine.disk, path);
    if (!bytes || bytes->empty()) return;
    const uint64_t offset = rng_.below(bytes->size());
    cluster_.crash(at);
    machine.disk->flip_bit(path, offset, static_cast<unsigned>(rng_.below(8)));
    cluster_.say(fmt::format("machine {}: a bit flips at {} of {}", at, offset, path));
    count(FaultClass::flipped_bit);
    machine.has_flipped_bit = flipped_ = data_at_risk_ = true;
    lasting(50 * kMs, kSecond, [this, at] { restart(at); });
}

void Nemesis::cut_between_datacenters() {
    Links cuts;
    for (unsigned a = 0; a < cluster_.size(); ++a)
        for (unsigned b = 0; b < cluster_.size(); ++b)
            if (cluster_.machine(a).datacenter != cluster_.machine(b).datacenter) cuts.emplace_back(a, b);
    count(FaultClass::datacenter_cut);
    cut_off("the datacenters don't reach each other", cuts, 200 * kMs, 6 * kSecond);
}

// Faults that test the early purge of tombstones: directories and nodes return after a purge. A purge needs
// some seconds without faults, which the other faults seldom leave.

/// Returns true if no other fault may strike in this step.
bool Nemesis::step_reaping() {
    if (rng_.one_in(2)) return false;
    // The pause may be shorter or longer than a purge, so the next fault may strike in any GC epoch.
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

/// Starts a node that has stopped because of its old data under a new id, as the node or its operator would.
void Nemesis::replace_who_is_behind() {
    const std::vector<unsigned> ring = members();
    for (unsigned at = 0; at < cluster_.size(); ++at) {
        const auto others = std::ssize(ring) - std::ranges::count(ring, at);
        if (others < 2 || !needs_new_id(cluster_.machine(at))) continue;
        cluster_.say(fmt::format("machine {} is behind", at));
        std::erase(draining_, at);
        replace(at, ring);
        return hand_disk_on(at);
    }
}

/// The observer treats a node that returns under a new id as another machine, so the directory moves there.
void Nemesis::hand_disk_on(unsigned machine) {
    SimMachine& heir = cluster_.machine(forgotten_.back().second);
    std::swap(heir.disk, cluster_.machine(machine).disk);
    heir.data = cluster_.machine(machine).data;
    heir.disk->clear_faults();
}

/// The peers still know the node, so it learns that it has left the ring, and offers them its data.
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

// The last seconds of a seed, in which each class of faults strikes that hasn't yet. Raising the rates
// instead would leave no calm, which the strictest checks and purging need.
//
//   quiet -> a replacement -> quiet -> a join -> quiet -> a drain, and a storm of short faults during it

bool Nemesis::step_finale() {
    const int64_t now = cluster_.events.now_us();
    const bool is_late = now >= stage_end_us_;
    if (stage_ == Stage::storm) return storm() && !is_late;
    if (!quiet_ && !is_late) return true;
    stage_end_us_ = now + kLongestStageUs;
    if (stage_ == Stage::chance)
        begin_finale();
    else if (stage_ == Stage::healing)
        begin_moves();
    else
        begin_storm();
    return true;
}

void Nemesis::begin_finale() {
    stage_ = Stage::healing;
    options_.only_deaths = false;
    options_.more = true;
    most_machines_ = cluster_.size() + 2;
    calm_ = 0;
}

void Nemesis::begin_moves() {
    stage_ = Stage::moves;
    if (options_.early_reaping && long_outage()) return;
    replace();
    shorten_faults();
}

void Nemesis::begin_storm() {
    // A drain needs four members.
    if (quiet_ && cluster_.size() < most_machines_ &&
        (members().size() <= 3 || !has_struck(FaultClass::join))) {
        if (options_.old_copies && !options_.early_reaping) copy_directory();
        return join();
    }
    stage_ = Stage::storm;
    calm_ = 0;
    drain();
    destroy_data();
    due_ = {{FaultClass::crash, &Nemesis::crash},
            {FaultClass::pause, &Nemesis::freeze},
            {FaultClass::short_pauses, &Nemesis::short_pauses},
            {FaultClass::partition, &Nemesis::partition},
            {FaultClass::packet_loss, &Nemesis::lossy},
            {FaultClass::clog, &Nemesis::clog},
            {FaultClass::clock_jump, &Nemesis::jump_clock},
            {FaultClass::slow_disk, &Nemesis::slow_disk},
            {FaultClass::write_error, &Nemesis::failing_disk},
            {FaultClass::read_error, &Nemesis::unreadable_disk},
            {FaultClass::full_disk, &Nemesis::full_disk},
            {FaultClass::torn_write, &Nemesis::torn_write}};
    std::erase_if(due_, [this](const auto& due) { return has_struck(due.first) && rng_.one_in(2); });
}

/// The first of these that puts data at risk keeps the others from striking.
void Nemesis::destroy_data() {
    if (!has_struck(FaultClass::power_loss) || rng_.one_in(4)) lose_power();
    if (options_.early_reaping) return;  // a member that is behind can't be replaced during the drain
    if (!rng_.one_in(4)) restore_directory();
    flip_bit();
}

/// Returns false when all faults that were due have struck and ended.
bool Nemesis::storm() {
    std::erase_if(due_, [this](const auto& due) {
        const FaultCounts before = counts_;
        if (rng_.one_in(4)) (this->*due.second)();
        return counts_ != before;
    });
    shorten_faults();
    return !due_.empty() || !faults_.empty();
}

void Nemesis::shorten_faults() {
    for (Fault& fault : faults_)
        fault.until_us = std::min(fault.until_us, cluster_.events.now_us() + kLongestFaultUs);
}

}  // namespace torc
