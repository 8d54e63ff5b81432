// Records commands for HOTKEYS, CLUSTER SLOT-STATS and COMMANDLOG's two logs of sizes. The dispatcher
// compares a bound on each command's size with min_bytes(), and calls nothing else unless the command
// reaches that.
//
// Thread rule: any thread, but an I/O thread passes its own number.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/client_state.h"
#include "commands/command.h"
#include "commands/usage_view.h"
#include "stats/hot_key_tracker.h"
#include "stats/slow_log.h"

namespace torc {

class Config;

enum class MeasuredPart : uint8_t { request, reply };

/// A command that has run. If it blocks it is recorded twice: without a reply, and later without a request.
struct MeasuredCommand {
    const CommandSpec& spec;
    Args args;
    uint64_t ns = 0;
    size_t request_bytes = 0, reply_bytes = 0;

    size_t bytes_of(MeasuredPart part) const {
        return part == MeasuredPart::request ? request_bytes : reply_bytes;
    }
};

/// The size of a command as an array of bulk strings, which is how clients send it.
size_t request_size(Args args);

class UsageStats final : public UsageView {
  public:
    /// The directives that configure() reads.
    static constexpr const char* kDirectives[] = {
        "commandlog-request-larger-than", "commandlog-large-request-max-len", "commandlog-reply-larger-than",
        "commandlog-large-reply-max-len", "cluster-slot-stats-enabled"};

    /// It records nothing until configure() is called.
    UsageStats(unsigned threads, std::function<CpuFacts()> process_cpu);

    void configure(const Config& config);

    /// A command whose request and reply are both smaller needn't be recorded. 0 while wants_keys().
    size_t min_bytes() const { return min_bytes_.load(std::memory_order_relaxed); }
    bool wants_keys() const { return hot_keys_.is_active() || slot_cpu_.load() || slot_net_.load(); }
    /// True if a request or reply of this size belongs in its log.
    bool is_large(const CommandSpec& spec, MeasuredPart part, size_t bytes) const;
    /// Adds a command to the log of that part, if the part is large. `words` are shortened already. On the
    /// client's thread, as is the next.
    void record_size(MeasuredPart part, size_t bytes, std::vector<std::string> words,
                     const ClientState& client, int64_t now_ms);
    void record_sizes(const MeasuredCommand& command, const ClientState& client, int64_t now_ms);
    /// Divides the command's cost evenly among its keys.
    void record_keys(unsigned thread, const MeasuredCommand& command, std::span<const UsedKey> keys);
    void on_timer(int64_t now_ms) { hot_keys_.on_timer(now_ms); }
    /// CONFIG RESETSTAT.
    void reset_slots();

    SlowLogView& large_requests() override { return requests_.entries; }
    SlowLogView& large_replies() override { return replies_.entries; }
    HotKeysView& hot_keys() override { return hot_keys_; }
    SlotMetrics slot_metrics() const override { return {slot_cpu_.load(), slot_net_.load()}; }
    SlotUse slot_use(SlotId slot) const override;

  private:
    struct SizeLog {
        SlowLog entries;
        std::atomic<size_t> min_bytes{SIZE_MAX}, max_length{0};

        bool takes(size_t bytes) const {
            return bytes != 0 && bytes >= min_bytes.load(std::memory_order_relaxed);
        }
    };
    struct SlotCounters {
        std::atomic<uint64_t> ns{0}, bytes_in{0}, bytes_out{0};
    };
    void update_min_bytes();

    alignas(64) std::atomic<size_t> min_bytes_{SIZE_MAX};
    std::atomic<bool> slot_cpu_{false}, slot_net_{false};
    /// Made before either of those is first set, and kept from then on.
    std::unique_ptr<std::array<SlotCounters, kSlots>> slots_;
    alignas(64) std::mutex mutex_;  // for changes of the members above
    SizeLog requests_, replies_;
    HotKeyTracker hot_keys_;
};

}  // namespace torc
