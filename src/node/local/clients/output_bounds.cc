#include "node/local/clients/output_bounds.h"

#include <algorithm>

#include "node/local/clients/client_memory.h"

namespace torc {
namespace {

size_t setting_bytes(const std::atomic<int64_t>& setting) {
    return static_cast<size_t>(std::max<int64_t>(setting.load(std::memory_order_relaxed), 0));
}

}  // namespace

OutputBounds output_bounds(const LiveSettings& live, const ClientState& client) {
    OutputBounds bounds;
    bounds.reply_bytes = setting_bytes(live.max_reply_bytes);
    if (client.follows.load(std::memory_order_relaxed)) return bounds;  // FollowerTable paces a replica

    const OutputLimit& limit = output_limit_of(live, client);
    if (const size_t hard = setting_bytes(limit.hard_bytes); hard != 0) {
        bounds.close_bytes = hard + OutputBounds::kUncounted;
        bounds.closed_for = Excess::output_limit;
    }
    if (const size_t all = ClientMemory::limit_bytes(live);
        all != 0 && all < bounds.close_bytes && is_evictable(client)) {
        bounds.close_bytes = all;
        bounds.closed_for = Excess::client_memory;
    }
    // Commands don't wait below a configured limit, so that it acts as it does in Redis.
    if (bounds.close_bytes != SIZE_MAX) {
        bounds.hold_bytes = bounds.close_bytes;
    } else {
        bounds.hold_bytes =
            std::max(OutputBounds::kHold, setting_bytes(limit.soft_bytes) + OutputBounds::kUncounted);
        if (bounds.hold_bytes < SIZE_MAX - bounds.reply_bytes)
            bounds.close_bytes =
                std::max(bounds.hold_bytes + bounds.reply_bytes, OutputBounds::kMinUnlimited);
    }
    bounds.held_input_bytes =
        std::min(OutputBounds::kHeldInput, setting_bytes(live.client_query_buffer_limit_bytes) / 2);
    if (!client.authenticated) {
        bounds.hold_bytes = OutputBounds::kHoldUnauthenticated;
        bounds.held_input_bytes = OutputBounds::kHeldInputUnauthenticated;
    }
    return bounds;
}

OutputBounds internal_output_bounds(const LiveSettings& live) {
    OutputBounds bounds;
    bounds.reply_bytes = setting_bytes(live.max_reply_bytes);
    bounds.hold_bytes = OutputBounds::kHold;
    return bounds;
}

}  // namespace torc
