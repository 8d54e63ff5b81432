// The script or function that holds Store::kUndeclaredKeys, as others see it. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>

#include "commands/scripts.h"

namespace torc {

/// One run of a script or function, as SCRIPT KILL and FUNCTION STATS see it. Any thread.
class KillableScript {
  public:
    struct Terms {
        Scripts::Kind kind = Scripts::Kind::script;
        std::string_view name;
        Args command;            // the EVAL or FCALL
        uint32_t flags = 0;      // base/script_flags.h
        bool read_only = false;  // as for EVAL_RO
    };
    virtual ~KillableScript() = default;

    virtual const Terms& terms() const = 0;
    virtual int64_t duration_ms() const = 0;
    virtual bool has_written() const = 0;
    /// Returns false when the script has written, and therefore goes on.
    virtual bool kill() = 0;
};

class RunningScript {
  public:
    void begin(KillableScript& run);
    void end();

    /// True once the script has exceeded busy-reply-threshold. The clients that it blocks then get an error.
    bool takes_long() const { return takes_long_.load(std::memory_order_acquire); }
    void set_takes_long() { takes_long_.store(true, std::memory_order_release); }
    /// The BUSY error for those clients.
    std::string_view busy_error() const;

    std::optional<Scripts::Running> facts() const;
    /// A script that has run for less than `least_ms` counts as none, unless it takes_long().
    Scripts::Kill kill(Scripts::Kind kind, int64_t least_ms = 0);
    /// A peer's request reaches all nodes, and must spare the ordinary scripts of those that aren't stuck.
    static constexpr int64_t kPeerKillsAfterMs = 100;

    /// For INFO: the optimistic scripts that were taken back and had to wait for the lock.
    std::atomic<uint64_t> conflicts{0};

  private:
    mutable std::mutex mutex_;
    KillableScript* run_ = nullptr;
    std::atomic<bool> takes_long_{false};
    std::atomic<bool> is_function_{false};
};

}  // namespace torc
