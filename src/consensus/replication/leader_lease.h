// Lets a leader read without ReadIndex (Ongaro's thesis, 6.4.1). A voter that grants a lease casts no vote
// for Group::kLeaseMs, so no other leader is elected while a majority's grants are recent. Unlike the rest of
// the protocol this trusts clocks: their speeds may differ by a tenth.
//
// Leases are requested only while reads ask for them.
#pragma once

#include <cstdint>
#include <vector>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class LeaderLease {
  public:
    LeaderLease(const GroupState& state, const Term& term);

    Group::LeaseUse use(int64_t now_ms);
    void on_grant(NodeId from, const LeaderLeaseGrant& grant);
    void flush(const Outlet& out);

  private:
    struct Grantor {
        NodeId node = 0;
        uint64_t ends_ms = 0;
    };

    const GroupState& state_;
    const Term term_;
    std::vector<Grantor> grantors_;  // the other voters
    int64_t ends_ms_ = 0;
    int64_t renew_at_ms_ = 0;
    bool is_renewal_due_ = false;
};

}  // namespace torc::consensus
