// The clients of one worker whose commands can't be routed until something changes in the cluster. The
// caller states the condition. The list keeps the deadlines, wakes the clients, and counts them for INFO.
//
// Thread rule: the worker's thread. Any thread may call count().
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace torc {

class ReplyQueue;
struct ClientCore;

enum class PauseReason : uint8_t {
    handover,     // this node takes or gives up coordination
    coordinator,  // the command needs one coordinator for all slots
    catch_up,     // a script's shards are being compared with other replicas
    replica,      // a walk needs a replica of each shard that is in sync
    leader,       // the keys' group has no leader, or a congested one
    ring,         // the keys are changing their level, group or database
    disk,         // a replica with a better disk is about to take over
    flush,        // this thread is in the middle of a large flush
    waiter,       // a key is reserved for a blocked client that has been called
    key_lock,     // a cross-shard transaction has locked a key
    backing,      // too few replicas back this node, or it is fetching from them
    message,      // a change of subscriptions follows the messages that pipelines hold back
    search,       // other nodes answer a query, or exchange the definitions of indexes
    overload,     // too many bytes are on their way to another node
};
inline constexpr auto kPauseReasonNames = std::to_array<std::string_view>(
    {"handover", "coordinator", "catch_up", "replica", "leader", "ring", "disk", "flush", "waiter",
     "key_lock", "backing", "message", "search", "overload"});

/// A command's first pause for one reason, by the list's own clock.
struct PauseTime {
    int64_t since_ms = 0, timeout_ms = 0;
};
using PauseTimes = std::array<std::optional<PauseTime>, kPauseReasonNames.size()>;

class PausedClients {
  public:
    /// Returns true when the wait is over. It must not pause a client.
    using Condition = std::function<bool()>;
    static constexpr int64_t kNoTimeout = INT64_MAX;

    explicit PausedClients(const Clock& clock) : clock_(clock) {}

    /// Pauses the client until the condition holds, which is asked only while the client lives, or without
    /// one until the next tick. The command is then routed again. Its first pause for a reason sets the
    /// deadline for all of that reason. Returns false, and doesn't pause, once that has passed.
    bool pause(ClientCore& client, PauseReason reason, Condition is_over, int64_t timeout_ms = kNoTimeout);
    /// The time since the command's first pause for that reason, or 0.
    int64_t waited_ms(const ClientCore& client, PauseReason reason);
    /// The longest such time among the paused commands that may wait for `timeout_ms`.
    int64_t longest_wait_ms(PauseReason reason, int64_t timeout_ms) const;
    uint64_t count(PauseReason reason) const { return counts_[static_cast<size_t>(reason)].load(); }

    /// Wakes the clients whose wait is over, first the commands that have waited longest. Call it at the end
    /// of each loop iteration, and at each tick.
    void poll(bool is_tick) {
        if (__builtin_expect(!paused_.empty(), 0)) wake_due(is_tick);
    }

  private:
    struct Paused {
        std::shared_ptr<ReplyQueue> client;
        PauseReason reason;
        PauseTime time;
        Condition is_over;
    };

    void wake_due(bool is_tick);
    /// A stall of this thread counts for one second at most.
    int64_t advance_time_ms();

    const Clock& clock_;
    int64_t time_ms_ = 0, last_reading_ms_ = 0;
    std::vector<Paused> paused_;
    std::array<std::atomic<uint64_t>, kPauseReasonNames.size()> counts_{};
};

/// Pauses a client for an operation that will resume it.
void pause_routing(ClientCore& client);
/// The command is routed again soon, and not from inside this call.
void resume_routing(ClientCore& client);

}  // namespace torc
