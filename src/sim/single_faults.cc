#include "sim/single_faults.h"

#include <fmt/format.h>

#include <utility>

#include "sim/sim_units.h"

namespace torc {

void SingleFaults::step(bool may_strike) {
    const int64_t now_us = cluster_.events.now_us();
    if (now_us < next_us_) return;
    if (end_) {
        std::exchange(end_, nullptr)();
    } else if (!current_) {
        if (may_strike) strike();
    } else if (cluster_.is_quiet()) {
        current_.reset();
        next_us_ = now_us + 200 * kMs + static_cast<int64_t>(rng_.below(500 * kMs));
    }
}

void SingleFaults::strike() {
    if (to_restart_.empty() && rng_.one_in(10))
        for (unsigned i = 0; i < cluster_.size(); ++i) to_restart_.push_back(i);
    if (!to_restart_.empty()) {
        stop(to_restart_.back());
        to_restart_.pop_back();
        return;
    }
    const auto machine = static_cast<unsigned>(rng_.below(cluster_.size()));
    const uint64_t dice = rng_.below(8);
    if (dice < 3)
        kill(machine, dice == 0);
    else if (dice < 5)
        freeze(machine);
    else
        isolate(machine);
}

void SingleFaults::begin(FaultClass fault, Strike strike, int64_t max_us, std::function<void()> end) {
    ++counts_[static_cast<size_t>(fault)];
    current_ = strike;
    end_ = std::move(end);
    next_us_ = cluster_.events.now_us() + static_cast<int64_t>(1 + rng_.below(static_cast<uint64_t>(max_us)));
}

void SingleFaults::kill(unsigned machine, bool loses_power) {
    cluster_.kill(machine, loses_power);
    begin(loses_power ? FaultClass::power_loss : FaultClass::crash, {machine, loses_power},
          loses_power ? 4 * kSecond : 2 * kSecond, [this, machine] { (void)cluster_.start(machine); });
    // A leader that returned before the others had missed it would lead again, without its receipts.
    if (loses_power) next_us_ += kSecond;
}

void SingleFaults::stop(unsigned machine) {
    cluster_.stop(machine);
    begin(FaultClass::planned_stop, {machine, false}, kSecond, [this, machine] {
        cluster_.crash(machine);  // if it hasn't stopped yet
        (void)cluster_.start(machine);
    });
}

void SingleFaults::freeze(unsigned machine) {
    cluster_.freeze(machine);
    const bool is_unnoticed = rng_.one_in(3);
    begin(FaultClass::pause, {machine, true}, 5 * kSecond,
          [this, machine, is_unnoticed] { cluster_.thaw(machine, is_unnoticed); });
}

void SingleFaults::isolate(unsigned machine) {
    const uint64_t directions = 1 + rng_.below(3);
    const bool cuts_outgoing = (directions & 1) != 0, cuts_incoming = (directions & 2) != 0;
    cluster_.say(fmt::format("partition: messages {} machine {} are lost",
                             !cuts_incoming  ? "from"
                             : cuts_outgoing ? "from and to"
                                             : "to",
                             machine));
    for (unsigned other = 0; other < cluster_.size(); ++other) {
        if (other == machine) continue;
        cluster_.net.cut(machine, other, cuts_outgoing);
        cluster_.net.cut(other, machine, cuts_incoming);
    }
    begin(FaultClass::partition, {machine, true}, 5 * kSecond, [this] {
        cluster_.say("the partition heals");
        cluster_.net.heal();
    });
}

}  // namespace torc
