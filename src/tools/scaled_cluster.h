// The autoscaler's queries and commands to a cluster. Any node answers for all. One thread, which blocks.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/command_pipe.h"
#include "tools/scaling/autoscaler.h"
#include "tools/server_options.h"

namespace torc {

class ScaledCluster {
  public:
    ScaledCluster(std::vector<std::string> addresses, std::string user, ServerOptions options);

    /// Takes or renews the lease that elects one of several autoscalers. Returns false if another holds it.
    Result<bool> hold_lead(int64_t for_ms);
    /// Fails if a live node doesn't report its state.
    Result<ScalingStatus> status();
    /// Adds the slots' shares and rules. The share of the load covers the time since the last call, and needs
    /// cluster-slot-stats-enabled.
    Result<void> measure_slots(ScalingStatus& status);

    /// Records a step. Returns false if another step is already recorded.
    Result<bool> note(const ScalingNote& note);
    Result<void> erase_note();
    Result<void> shard();
    Result<void> drain(const std::string& node);
    /// Makes all other live nodes forget this one.
    Result<void> forget(const std::string& node, const ScalingStatus& status);
    /// Returns the bus addresses of some live members, as seeds for a new node.
    const std::string& seeds() const { return seeds_; }

  private:
    /// An error reply is ErrorKind::refused. After a lost connection, the next call tries the next address.
    Result<ReplyTree> ask(const CommandPipe::Words& words);
    Result<void> connect();
    Result<void> ask_node(ScalingNode& node, ScalingStatus& status);
    /// Returns the commands per second that the node has run for other nodes since the last call.
    double forwarded_rate(const std::string& node, double forwards_received);

    struct Forwards {
        double received = 0;
        std::chrono::steady_clock::time_point at;
    };
    std::map<std::string, Forwards> forwards_;  // by node
    std::vector<double> slot_cpu_us_;

    std::vector<std::string> configured_, known_;
    std::string user_, own_mark_, seeds_;
    size_t next_ = 0;
    ServerOptions options_;
    std::unique_ptr<CommandPipe> pipe_;
};

}  // namespace torc
