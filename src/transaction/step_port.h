// The protocol's only way to the world, and the two patterns in which it sends steps.
//
// Thread rule: one thread, which also runs all callbacks.
#pragma once

#include <functional>
#include <memory>

#include "transaction/step.h"

namespace torc {

class StepPort {
  public:
    using OnReply = std::function<void(StepReply)>;

    virtual ~StepPort() = default;
    /// The step runs at most once. `on_reply` is called once, and not from inside this call. The reply to an
    /// `apply` that brings keys from another shard waits until most replicas have synced them.
    virtual void send(const ShardStep& step, OnReply on_reply) = 0;
    /// Runs the task after a short pause.
    virtual void after_pause(std::function<void()> task) = 0;
    /// Monotonic.
    virtual int64_t now_ms() const = 0;
};

using SharedStepPort = std::shared_ptr<StepPort>;

/// Sends the step again after each failure, until the deadline. An `apply` is also sent again while it has
/// parts left, which moves the deadline. `was_in_doubt` says that a try which failed may have run.
using OnDelivered = std::function<void(StepReply last, bool was_in_doubt)>;
void deliver_step(const SharedStepPort& port, ShardStep step, int64_t deadline_ms, OnDelivered done);

/// True if the step seldom waits for long, and its coordinator takes the next one before it has the replicas'
/// answers. So an attempt's steps of this kind may queue there behind each other.
inline bool is_pipelined(const ShardStep& step) {
    return !step.is_linearizable && (step.kind == StepKind::lock || step.kind == StepKind::apply);
}

/// Small steps that are pipelined count an eighth.
inline constexpr size_t kMaxStepsInFlight = 128;

/// Calls `start` for each step, with at most kMaxStepsInFlight unfinished, and `done` after the last has
/// finished. `start` must call `finished` later, with false if no further step is to be started.
using StartStep = std::function<void(ShardStep step, std::function<void(bool goes_on)> finished)>;
void for_each_step(std::vector<ShardStep> steps, StartStep start, std::function<void()> done);

}  // namespace torc
