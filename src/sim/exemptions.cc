#include "sim/exemptions.h"

#include <algorithm>

namespace torc {
namespace {

bool reaches_nobody(SimCluster& cluster, unsigned machine) {
    for (unsigned other = 0; other < cluster.size(); ++other)
        if (other != machine && !cluster.machine(other).gone && !cluster.net.is_cut(machine, other))
            return false;
    return true;
}

}  // namespace

void Exemptions::observe(SimCluster& cluster) {
    const int64_t now_us = cluster.events.now_us();
    for (unsigned machine = 0; machine < cluster.size(); ++machine) {
        if (!reaches_nobody(cluster, machine)) continue;
        std::vector<SimPeriod>& periods = isolations_[machine];
        if (periods.empty() || periods.back().until_us != observed_us_) periods.push_back({now_us});
        periods.back().until_us = now_us;
    }
    observed_us_ = now_us;
    while (pauses_seen_ < cluster.unnoticed_pauses.size())
        note_unnoticed_pause(cluster.unnoticed_pauses[pauses_seen_++]);
}

void Exemptions::note_data_loss(int64_t now_us) {
    gaps_.push_back({.writes = {now_us - kRepairUs, now_us}, .accesses = {now_us}});
    first_loss_us_ = std::min(first_loss_us_, now_us);
}

void Exemptions::note_unnoticed_pause(SimPeriod pause) {
    const int64_t end_us = pause.until_us + kStaleUs;
    gaps_.push_back({.writes = {pause.from_us, end_us}, .accesses = {pause.until_us, end_us}});
}

bool Exemptions::may_miss(SimPeriod write, SimPeriod access) const {
    return std::ranges::any_of(
        gaps_, [&](const Gap& gap) { return gap.writes.overlaps(write) && gap.accesses.overlaps(access); });
}

bool Exemptions::may_have_raced(unsigned machine, int64_t sent_us, int64_t acknowledged_us) const {
    if (sent_us > acknowledged_us) return false;
    const auto periods = isolations_.find(machine);
    return periods == isolations_.end() || std::ranges::none_of(periods->second, [&](SimPeriod isolation) {
               return isolation.contains({sent_us - kStaleUs, acknowledged_us});
           });
}

int64_t Exemptions::hints_delivered_us(int64_t acknowledged_us) const {
    const auto quiet = std::ranges::upper_bound(quiet_us_, acknowledged_us);
    return quiet == quiet_us_.end() ? SimPeriod::kForever : *quiet;
}

}  // namespace torc
