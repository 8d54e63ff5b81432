// A temporary torc-server in a temporary directory. It measures the size of values, which spares a second set
// of formulas.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "client/command_pipe.h"

namespace torc {

class TrialServer {
  public:
    /// Starts the server on a Unix socket. With `cluster` it is a cluster of one node, whose values carry
    /// versions. An error includes the end of its log.
    static Result<std::unique_ptr<TrialServer>> start(const std::string& program, bool cluster);
    /// Kills the server and removes its directory.
    ~TrialServer();
    TrialServer(const TrialServer&) = delete;
    TrialServer& operator=(const TrialServer&) = delete;

    CommandPipe& pipe() { return *pipe_; }

    struct Use {
        uint64_t record_bytes = 0, log_bytes = 0, resident_bytes = 0;
    };
    Result<Use> use();

  private:
    explicit TrialServer(std::string directory) : directory_(std::move(directory)) {}
    Result<void> launch(const std::string& program, bool cluster);
    Result<void> connect();
    std::string end_of_log() const;

    std::string directory_;
    pid_t process_ = -1;
    std::unique_ptr<CommandPipe> pipe_;
};

}  // namespace torc
