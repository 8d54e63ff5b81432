// The cost of commands by key, by slot and by size, as HOTKEYS, CLUSTER SLOT-STATS and COMMANDLOG read it.
// stats/usage_stats.h implements it. A command counts on the node that runs it.
//
// Thread rule: any thread. Reading copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "commands/diagnostics.h"

namespace torc {

/// The options of HOTKEYS START.
struct HotKeyOptions {
    bool by_cpu = false, by_net = false;
    size_t count = 10;          // keys in each list
    int64_t duration_ms = 0;    // 0: until it is stopped
    uint64_t sample_ratio = 1;  // one command in so many is counted for its keys
    std::vector<SlotId> slots;  // ascending; empty: all
};

struct CommandCost {
    uint64_t ns = 0;
    uint64_t bytes = 0;  // of requests and replies

    CommandCost& operator+=(const CommandCost& other) {
        ns += other.ns;
        bytes += other.bytes;
        return *this;
    }
};

/// The cost of all commands with keys, of those in the selected slots, and of the sampled ones among those.
struct HotKeyTotals {
    CommandCost all, selected, sampled;
};

struct HotKey {
    std::string name;
    uint64_t weight = 0;
    friend bool operator==(const HotKey&, const HotKey&) = default;
};

struct HotKeyReport {
    HotKeyOptions options;
    bool is_active = false;
    int64_t started_ms = 0, duration_ms = 0;
    int64_t cpu_user_ms = 0, cpu_system_ms = 0;  // of the whole process during that time
    uint64_t overhead_ns = 0;                    // spent on the tracking itself
    HotKeyTotals totals;
    std::vector<HotKey> by_ns, by_bytes;  // heaviest first
};

class HotKeysView {
  public:
    virtual ~HotKeysView() = default;
    /// Drops the last results. False, with nothing done, while tracking is active.
    virtual bool start(const HotKeyOptions& options, int64_t now_ms) = 0;
    /// Keeps the results. False if tracking wasn't active.
    virtual bool stop(int64_t now_ms) = 0;
    /// Drops the results. False, with nothing done, while tracking is active.
    virtual bool reset(int64_t now_ms) = 0;
    /// Nothing before the first start() and after reset().
    virtual std::optional<HotKeyReport> report(int64_t now_ms) = 0;
    /// As report(), but cheap because it leaves the lists of keys empty.
    virtual std::optional<HotKeyReport> summary(int64_t now_ms) = 0;
};

/// The metrics that `cluster-slot-stats-enabled` has switched on.
struct SlotMetrics {
    bool cpu = false, net = false;
};

struct SlotUse {
    uint64_t ns = 0, bytes_in = 0, bytes_out = 0;
};

/// The error of commands that need it, where NodeView::usage() is null.
inline constexpr std::string_view kUsageNotMeasured = "ERR this node doesn't measure its commands";

class UsageView {
  public:
    virtual ~UsageView() = default;
    virtual SlowLogView& large_requests() = 0;
    virtual SlowLogView& large_replies() = 0;
    virtual HotKeysView& hot_keys() = 0;
    virtual SlotMetrics slot_metrics() const = 0;
    virtual SlotUse slot_use(SlotId slot) const = 0;
};

}  // namespace torc
