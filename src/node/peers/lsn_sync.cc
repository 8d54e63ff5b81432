#include "node/peers/lsn_sync.h"

#include <algorithm>

#include "engine/archive/chain.h"
#include "engine/log/log.h"
#include "node/local/core/node_core.h"

namespace torc {

FrameLsns LsnSync::current() const {
    if (node_.loading.load(std::memory_order_acquire)) return {};
    const Log& log = node_.store->log();
    return {log.last_lsn(), log.followed_lsn()};
}

bool LsnSync::follow(const FrameLsns& lsns) {
    if (node_.loading.load(std::memory_order_acquire)) return true;
    const Lsn highest = std::max(lsns.logged, lsns.followed);
    if (highest <= node_.store->log().followed_lsn() || follow_if_plausible(highest)) return true;
    // A node whose own log is misdated still passes on the order of the other logs.
    follow_if_plausible(lsns.followed);
    return false;
}

/// LSNs never go back, so without a limit one wrong clock would misdate all logs. The node's own LSNs count
/// beside its clock, because all logs are ahead after the cluster time was set back.
bool LsnSync::follow_if_plausible(Lsn lsn) {
    constexpr int64_t kMaxLeadMs = 2000;
    Log& log = node_.store->log();
    const NodeClock& clock = node_.environment.clock;
    const int64_t required_ms = ms_of_lsn(lsn) - kMaxLeadMs;
    if (ms_of_lsn(std::max(log.last_lsn(), log.followed_lsn())) < required_ms &&
        clock.wall_ms() + clock.possible_lag_us() / 1000 < required_ms)
        return false;
    log.follow(lsn);
    return true;
}

}  // namespace torc
