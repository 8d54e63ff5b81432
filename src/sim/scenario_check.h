// Plays the scenarios of key_scenario.h. Their steps lie seconds apart, so that many a fault begins or ends
// between two of them.
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "sim/guarantee_check.h"
#include "sim/key_scenario.h"

namespace torc {

class ScenarioCheck final : public GuaranteeCheck {
  public:
    struct Options {
        bool evicts = false;    // keys with an expiry, so the scenarios on such keys are left out
        bool has_json = false;  // see MixedCommands
    };
    ScenarioCheck(SimRequests& requests, const Options& options, uint64_t seed)
        : requests_(requests), options_(options), rng_(seed) {}

    void step(int64_t now_us) override;
    void read_back() override;
    void judge(const Exemptions& exemptions, GuaranteeFindings& findings) const override;

    /// Returns all keys that may exist. They are in database 0.
    std::vector<std::string> keys() const;

  private:
    void begin(const KeyScenario& scenario, int64_t now_us);
    void plan_write(ScenarioRun& run, int64_t now_us);
    void on_written(ScenarioRun& run, const SimRequest& write);
    void plan_rival(ScenarioRun& run, int64_t from_us);

    SimRequests& requests_;
    const Options options_;
    Rng rng_;
    std::deque<ScenarioRun> runs_;  // open requests refer to them
};

}  // namespace torc
