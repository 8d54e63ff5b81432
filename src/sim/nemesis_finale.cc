// The last seconds of a seed, in which each class of faults strikes that hasn't yet. Raising the rates
// instead would leave no calm, which the strictest checks and all reaping need.
//
//   quiet -> a replacement -> quiet -> a join -> quiet -> a drain, and a storm of short faults during it
#include <algorithm>

#include "sim/nemesis.h"

namespace torc {
namespace {

constexpr int64_t kLongestStageUs = 20'000'000;
/// One disk is bad at a time, and four classes need one.
constexpr int64_t kLongestFaultUs = 600'000;

}  // namespace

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

/// False when all that were due have struck and ended.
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
