// The internal commands that carry the steps of cross-shard transactions (transaction/step.h):
//
//   torc.step.read | torc.step.validate | torc.step.write | torc.step.resolve   STEP LOCK-TABLE [CELL ...]
//   torc.step.ping NUMBER
//   torc.step.sync
//
// Unlike other internal commands, a step is routed. Its reply is '+' and a StepReply, or an error. A ping
// replies with '+' and 1 if the node still runs that attempt or blocked command, which it wakes; else 0. A
// sync replies when the node's log is on disk.
#pragma once

#include "commands/command.h"
#include "transaction/step.h"

namespace torc {

inline constexpr size_t kStepBytesAt = 1, kStepTableAt = 2, kStepKeysAt = 3;

/// A sync fails after this time.
inline constexpr int64_t kMaxLogSyncMs = 5000;

/// Runs steps for one worker, under the lock of their shard.
class StepHost {
  public:
    virtual ~StepHost() = default;
    virtual void serve(Call& call) = 0;
};

const CommandSpec& command_of_step(StepKind kind);
extern const CommandSpec kPingAttemptCommand, kSyncLogCommand;
/// Null if none of these has the name.
const CommandSpec* find_step_command(std::string_view name);

/// The error of a step that doesn't wait for another attempt's lock, or not any longer.
inline constexpr std::string_view kStepConflict = "LOCKED";

}  // namespace torc
