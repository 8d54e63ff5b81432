// The clock that all parts of a node read. A single server shows its machine's wall clock, as Redis does. A
// cluster node shows the cluster time: the monotonic clock plus an offset, which control/peers/clock_sync.h
// keeps. A step of the machine's wall clock doesn't move that time.
//
// Thread rule: any thread may read. One thread at a time sets the offset and confirms.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/time.h"

namespace torc {

class NodeClock final : public Clock {
  public:
    /// Smaller changes of a clock don't count as steps.
    static constexpr int64_t kMinStepUs = 100'000;
    /// Earlier bus versions state deadlines in cluster time. This copies bus_since::kDeadlineTime.
    static constexpr uint16_t kDeadlineTimeSince = 11;

    /// Shows the time of `machine`, which must outlive it, until an offset is set.
    NodeClock(const Clock& machine)  // NOLINT(google-explicit-constructor)
        : machine_(machine), created_us_(monotonic_us()) {}
    /// The copy has no offset.
    NodeClock(const NodeClock& other) : NodeClock(other.machine_) {}
    NodeClock& operator=(const NodeClock&) = delete;

    int64_t wall_us() const override {
        const int64_t offset = offset_us_.load();
        return offset == kNone ? machine_.wall_us() : std::max(monotonic_us() + offset, floor_us_.load());
    }
    int64_t monotonic_ns() const override { return machine_.monotonic_ns(); }
    int64_t monotonic_us() const { return monotonic_ns() / 1000; }
    int64_t uptime_ms() const { return (monotonic_us() - created_us_) / 1000; }
    const Clock& machine() const { return machine_; }

    // ---- An offset is a wall time minus this machine's monotonic time.
    int64_t machine_offset_us() const {
        // A thread that is preempted between the two clocks gets too low a result.
        const auto read = [this] {
            const int64_t wall = machine_.wall_us();
            return wall - monotonic_us();
        };
        return std::max(read(), read());
    }
    int64_t offset_us() const {
        const int64_t offset = offset_us_.load();
        return offset == kNone ? machine_offset_us() : offset;
    }
    /// If the offset falls by less than a step, the time stands still for that long instead of going back.
    void set_offset_us(int64_t offset) {
        floor_us_ = offset > offset_us() - kMinStepUs ? wall_us() : 0;
        offset_us_ = offset;
    }

    /// The deadline time is the cluster time without its steps back. A deadline that is on its way to another
    /// node therefore still passes when its sender gives up. It is the wall time until its offset is set.
    int64_t deadline_time_us() const {
        const int64_t offset = deadline_offset_us_.load();
        return offset == kNone ? wall_us() : monotonic_us() + offset;
    }
    int64_t deadline_offset_us() const {
        const int64_t offset = deadline_offset_us_.load();
        return offset == kNone ? offset_us() : offset;
    }
    void set_deadline_offset_us(int64_t offset) { deadline_offset_us_ = offset; }
    /// These convert a deadline to and from the time that a peer of that bus version uses.
    int64_t deadline_for(uint16_t bus_version, int64_t ms) const { return ms - lead_ms(bus_version); }
    int64_t deadline_from(uint16_t bus_version, int64_t ms) const {
        return std::clamp<int64_t>(ms, 0, INT64_MAX / 2) + lead_ms(bus_version);
    }

    /// How far the machine's wall clock has stepped forward since confirm(). The machine may have been paused
    /// for that long together with its monotonic clock, and then this clock is behind.
    int64_t possible_lag_us() const {
        const int64_t confirmed = confirmed_us_.load();
        if (confirmed == kNone) return 0;
        const int64_t wall = machine_.wall_us();
        const int64_t lag = wall - monotonic_us() - confirmed;
        return lag < kMinStepUs ? 0 : lag;
    }
    /// This clock was right when the machine's clock had that offset.
    void confirm(int64_t machine_offset) { confirmed_us_ = machine_offset; }

    /// After a reboot the time is only an estimate. Until release_log_time(), the log stays at `past_ms`.
    void hold_log_time(int64_t past_ms) { max_log_ms_ = past_ms; }
    void release_log_time() {
        if (max_log_ms_.load() != kNone) max_log_ms_ = INT64_MAX;
    }
    int64_t max_log_ms() const override {
        const int64_t held_ms = max_log_ms_.load();
        // A writer may still have a time that it read before the estimate was corrected.
        return held_ms == kNone ? INT64_MAX : std::min(held_ms, wall_ms());
    }

  private:
    static constexpr int64_t kNone = INT64_MIN;

    int64_t lead_ms(uint16_t bus_version) const {
        if (bus_version >= kDeadlineTimeSince || deadline_offset_us_.load() == kNone) return 0;
        return (deadline_offset_us() - offset_us()) / 1000;
    }

    const Clock& machine_;
    const int64_t created_us_;
    std::atomic<int64_t> offset_us_{kNone}, floor_us_{0}, confirmed_us_{kNone}, max_log_ms_{kNone};
    std::atomic<int64_t> deadline_offset_us_{kNone};
};

}  // namespace torc
