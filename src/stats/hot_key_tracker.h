// The tracking behind HOTKEYS. Each I/O thread counts into tables of its own, under a lock that only a reader
// contends for, and a report merges them.
//
// Thread rule: record() on the I/O thread that it names; all else on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "commands/node_facts.h"
#include "commands/usage_view.h"
#include "stats/frequent_keys.h"

namespace torc {

struct UsedKey {
    std::string_view name;
    SlotId slot = 0;
};

class HotKeyTracker final : public HotKeysView {
  public:
    /// `on_switch` is called after is_active() has changed.
    HotKeyTracker(unsigned threads, std::function<CpuFacts()> process_cpu, std::function<void()> on_switch);

    bool is_active() const { return is_active_.load(std::memory_order_relaxed); }
    /// Divides a command's cost evenly among its keys, of which there is at least one.
    void record(unsigned thread, std::span<const UsedKey> keys, CommandCost cost);
    /// Stops the tracking if its duration is over.
    void on_timer(int64_t now_ms);

    bool start(const HotKeyOptions& options, int64_t now_ms) override;
    bool stop(int64_t now_ms) override;
    bool reset(int64_t now_ms) override;
    std::optional<HotKeyReport> report(int64_t now_ms) override;
    std::optional<HotKeyReport> summary(int64_t now_ms) override;

  private:
    struct Counts {
        HotKeyTotals totals;
        FrequentKeys by_ns, by_bytes;
        uint64_t overhead_ticks = 0;
    };
    struct alignas(64) ThreadPart {
        std::mutex mutex;
        const HotKeyOptions* options = nullptr;  // null unless tracking is active
        Counts counts;
        Rng rng{1};
    };
    struct Session {
        HotKeyOptions options;
        int64_t started_ms = 0, ended_ms = 0;
        CpuFacts cpu_at_start, cpu_at_end;
    };

    // The caller of these holds mutex_.
    void set_active(bool active);
    void finish(int64_t at_ms);
    void finish_if_due(int64_t now_ms);
    void clear_counts();
    std::optional<HotKeyReport> summarize(int64_t now_ms);

    const std::function<CpuFacts()> process_cpu_;
    const std::function<void()> on_switch_;
    std::vector<ThreadPart> parts_;
    std::atomic<bool> is_active_{false};
    std::mutex mutex_;  // taken before a part's
    std::unique_ptr<Session> session_;
};

}  // namespace torc
