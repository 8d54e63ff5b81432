// How a worker reads the time, and keeps its timeouts when the clock is set back.
#include <algorithm>
#include <utility>

#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

void WorkerCore::read_clock() {
    const NodeClock& clock = node.environment.clock;
    possible_lag_ms = clock.possible_lag_us() / 1000;  // first, because a lag ends after the time has moved
    const int64_t before_ms = std::exchange(now_ms, clock.wall_ms());
    const int64_t back_ms = before_ms - now_ms;
    if (__builtin_expect(back_ms < NodeClock::kMinStepUs / 1000, 1)) return;

    const auto move_back = [back_ms](int64_t& deadline_ms) {
        if (deadline_ms != 0) deadline_ms = std::max<int64_t>(deadline_ms - back_ms, 1);
    };
    for (ClientCore* const client : timed) move_back(client->state->block.deadline_ms);
    for (ClientCore* const client : clients)
        if (std::optional<int64_t>& until = client->waits_until) move_back(*until);
    if (index == 0) node.pause.move_back(back_ms);
}

}  // namespace torc
