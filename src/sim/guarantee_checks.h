// Runs all checks of the default level's guarantees beside a trial's workload, and tells them about the
// faults. The cluster must have one datacenter, and must not have `sloppy-quorum yes`.
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/id_check.h"
#include "sim/nemesis.h"
#include "sim/scenario_check.h"
#include "sim/walk_check.h"

namespace torc {

class GuaranteeChecks {
  public:
    struct Options {
        bool always_sync = false;  // a power loss destroys nothing
        ScenarioCheck::Options scenarios;
        WalkCheck::Options walks;
    };
    GuaranteeChecks(SimCluster& cluster, const History& workload, const Options& options, uint64_t seed);

    void start() { is_working_ = true; }
    /// Call this after each Nemesis::tend(). Between start() and stop() it also sends requests.
    void step(const Nemesis& nemesis);
    void stop();
    bool is_idle() const { return requests_.is_idle(); }
    /// Reads the keys of a healed cluster, and judges all replies. Simulated time passes.
    GuaranteeFindings finish();

    /// Returns the keys that may be stored in pages.
    std::vector<std::string> collections() const { return scenarios_.keys(); }

  private:
    uint64_t data_losses(const FaultCounts& counts) const;

    SimCluster& cluster_;
    const bool always_sync_;
    Rng rng_;
    SimRequests requests_;
    Exemptions exemptions_;
    ScenarioCheck scenarios_;
    IdCheck ids_;
    WalkCheck walks_;
    const std::vector<GuaranteeCheck*> checks_ = {&scenarios_, &ids_, &walks_};
    uint64_t data_losses_ = 0;
    bool is_working_ = false;
};

}  // namespace torc
