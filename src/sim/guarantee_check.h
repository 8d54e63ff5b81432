// The interface of a group of clients that tests one guarantee of the default level, on keys of its own.
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/exemptions.h"

namespace torc {

struct GuaranteeFindings {
    std::vector<std::string> wrong;  // one entry for each violation, with the requests that show it
    uint64_t checked = 0;            // replies that an acknowledged write had determined
};

class GuaranteeCheck {
  public:
    virtual ~GuaranteeCheck() = default;

    /// Is called ten times a second while the clients work. It sends or plans requests.
    virtual void step(int64_t now_us) = 0;
    /// Is called once, when the cluster has healed and no request is open. It sends the last reads.
    virtual void read_back() {}
    /// Is called when those reads have ended.
    virtual void judge(const Exemptions& exemptions, GuaranteeFindings& findings) const = 0;
};

}  // namespace torc
