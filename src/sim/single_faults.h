// Strikes one machine at a time, and waits until the cluster has recovered before it strikes the next. The
// other machines always form a majority, so their clients must see nothing but a pause.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/random/rng.h"
#include "sim/fault_class.h"
#include "sim/sim_cluster.h"

namespace torc {

class SingleFaults {
  public:
    struct Strike {
        unsigned machine = 0;
        bool is_silent = false;  // the other machines notice it only by a timeout
    };

    SingleFaults(SimCluster& cluster, uint64_t seed) : cluster_(cluster), rng_(seed) {}

    /// Call this ten times a second. It ends the current fault when its time is up, and begins a new one only
    /// if `may_strike`.
    void step(bool may_strike);
    /// Returns the latest fault, until the cluster has recovered from it.
    const std::optional<Strike>& current() const { return current_; }
    const FaultCounts& counts() const { return counts_; }

  private:
    void strike();
    void kill(unsigned machine, bool loses_power);
    void stop(unsigned machine);
    void freeze(unsigned machine);
    void isolate(unsigned machine);
    void begin(FaultClass fault, Strike strike, int64_t max_us, std::function<void()> end);

    SimCluster& cluster_;
    Rng rng_;
    std::optional<Strike> current_;
    std::function<void()> end_;         // ends the current fault; empty once it has ended
    int64_t next_us_ = 0;               // when a fault next begins or ends
    std::vector<unsigned> to_restart_;  // the rest of a rolling restart
    FaultCounts counts_{};
};

}  // namespace torc
