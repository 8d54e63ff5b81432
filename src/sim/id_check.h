// Takes ids from a few counters with INCR. No id may be given twice, and an id must be higher than every id
// that was given before it was asked for.
//
// Thread rule: the simulator's.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "sim/guarantee_check.h"
#include "sim/sim_requests.h"

namespace torc {

/// Judges the acknowledged increments of one counter, given in the order of their replies. Adds at most one
/// violation.
void judge_ids(std::span<const SimRequest> increments, const Exemptions& exemptions,
               GuaranteeFindings& findings);

class IdCheck final : public GuaranteeCheck {
  public:
    explicit IdCheck(SimRequests& requests) : requests_(requests) {}

    void step(int64_t now_us) override;
    void judge(const Exemptions& exemptions, GuaranteeFindings& findings) const override;

  private:
    SimRequests& requests_;
    std::array<std::vector<SimRequest>, 6> increments_;  // the acknowledged ones, by counter
    size_t sent_ = 0;
};

}  // namespace torc
