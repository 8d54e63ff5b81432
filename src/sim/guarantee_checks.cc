#include "sim/guarantee_checks.h"

#include <utility>

namespace torc {

GuaranteeChecks::GuaranteeChecks(SimCluster& cluster, const History& workload, const Options& options,
                                 uint64_t seed)
    : cluster_(cluster),
      always_sync_(options.always_sync),
      rng_(seed),
      requests_(cluster, rng_.next()),
      scenarios_(requests_, options.scenarios, rng_.next()),
      ids_(requests_),
      walks_(cluster, requests_, workload, options.walks, rng_.next()) {}

uint64_t GuaranteeChecks::data_losses(const FaultCounts& counts) const {
    const auto count = [&counts](FaultClass fault) { return counts[static_cast<size_t>(fault)]; };
    return count(FaultClass::replacement) + count(FaultClass::old_copy) + count(FaultClass::flipped_bit) +
           (always_sync_ ? 0 : count(FaultClass::power_loss));
}

void GuaranteeChecks::step(const Nemesis& nemesis) {
    const int64_t now_us = cluster_.events.now_us();
    const uint64_t losses = data_losses(nemesis.counts());
    if (std::exchange(data_losses_, losses) != losses) exemptions_.note_data_loss(now_us);
    if (nemesis.is_quiet()) exemptions_.note_quiet(now_us);
    exemptions_.observe(cluster_);
    if (!is_working_) return;
    for (GuaranteeCheck* const check : checks_) check->step(now_us);
}

void GuaranteeChecks::stop() {
    is_working_ = false;
    requests_.cancel_planned();
}

GuaranteeFindings GuaranteeChecks::finish() {
    for (GuaranteeCheck* const check : checks_) check->read_back();
    while (!requests_.is_idle()) cluster_.run_for(10 * kMs);
    GuaranteeFindings findings;
    for (const GuaranteeCheck* const check : checks_) check->judge(exemptions_, findings);
    return findings;
}

}  // namespace torc
