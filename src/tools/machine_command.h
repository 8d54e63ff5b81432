// Runs the user's command that starts or stops a machine, one at a time and in the background. No shell
// parses its words, and data from the cluster reach it only as environment variables.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"

namespace torc {

class MachineCommand {
  public:
    using Environment = std::vector<std::pair<std::string, std::string>>;
    enum class State : uint8_t { idle, runs, failed };

    MachineCommand() = default;
    /// A running command is left running.
    ~MachineCommand() = default;
    MachineCommand(const MachineCommand&) = delete;
    MachineCommand& operator=(const MachineCommand&) = delete;

    /// No command may be running.
    Result<void> start(const std::vector<std::string>& words, const Environment& environment, int64_t now_ms);
    /// Returns `failed` once if the command exited with an error, or exceeded `timeout_ms` and was killed
    /// with its children.
    State look(int64_t timeout_ms, int64_t now_ms);

  private:
    pid_t process_ = -1;
    int64_t since_ms_ = 0;
};

}  // namespace torc
