// maxmemory-clients: the memory of all connections together, and closing the largest when it is too much.
// Also counts the connections that were closed for any limit. Any thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <vector>

#include "base/config/config.h"
#include "commands/client_state.h"

namespace torc {

class ClientRegistry;
struct ClientCore;

class ClientMemory {
  public:
    /// A smaller limit counts as this one, as in Redis, so that a few connections can always work.
    static constexpr size_t kMinLimit = 128 << 10;

    ClientMemory(const LiveSettings& live, ClientRegistry& clients) : live_(live), clients_(clients) {}

    /// In bytes; 0: there is none. A percentage without maxmemory is none.
    static size_t limit_bytes(const LiveSettings& live) {
        int64_t bytes = live.maxmemory_clients.load(std::memory_order_relaxed);
        if (bytes < 0)
            bytes = (live.configured_maxmemory_bytes.load(std::memory_order_relaxed) / 100) * -bytes;
        return bytes == 0 ? 0 : std::max(static_cast<size_t>(bytes), kMinLimit);
    }

    /// Measures the connection again. This call and the next run on the connection's thread.
    void update(ClientCore& client);
    void remove(ClientCore& client);

    /// Closes connections, the largest first, until the others fit. Each ends soon, on its own thread.
    /// `updated` are the connections that this thread has just measured.
    void evict_if_needed(const std::vector<ClientCore*>& updated) {
        const uint64_t total = total_bytes_.load(std::memory_order_relaxed);
        if (const size_t limit = limit_bytes(live_); __builtin_expect(limit != 0, 0)) {
            if (total > limit) evict(limit);
        } else if (4 * total > static_cast<uint64_t>(live_.maxmemory_bytes.load(std::memory_order_relaxed))) {
            keep_automatic_limit(updated);
        }
    }

    void count_closed(Excess excess) { ++closed_[static_cast<size_t>(excess)]; }
    uint64_t closed(Excess excess) const { return closed_[static_cast<size_t>(excess)]; }
    void reset_counts();

  private:
    void set_counted(ClientCore& client, uint64_t bytes);
    /// Without maxmemory and maxmemory-clients, many large requests or replies at once must not exhaust the
    /// machine's memory. A single one has its own limits.
    void keep_automatic_limit(const std::vector<ClientCore*>& updated);
    void evict(size_t limit);

    const LiveSettings& live_;
    ClientRegistry& clients_;
    std::atomic<uint64_t> total_bytes_{0};
    std::mutex evicting_;
    std::array<std::atomic<uint64_t>, kExcessKinds> closed_{};
};

/// False for replicas, the node's own connections and CLIENT NO-EVICT. Its own thread, or under names_mutex.
bool is_evictable(const ClientState& client);

}  // namespace torc
