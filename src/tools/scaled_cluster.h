// What the autoscaler asks a cluster, and has it do. Any node answers for all.
#pragma once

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

    /// Whether this process decides: one of all that run, by a key that expires unless it's renewed.
    Result<bool> hold_lead(int64_t for_ms);
    /// An error when a node that is alive doesn't say how it is: then nothing is known for certain.
    Result<ClusterFacts> facts();

    /// False: somebody has begun another step.
    Result<bool> note(const ScalingNote& note);
    Result<void> erase_note();
    Result<void> drain(const std::string& node);
    /// By all others.
    Result<void> forget(const std::string& node, const ClusterFacts& facts);
    /// Bus addresses of some that are alive: seeds for a new node.
    const std::string& seeds() const { return seeds_; }

  private:
    /// An error reply is an error. After any other the connection is made anew, to the next address.
    Result<ReplyTree> ask(const CommandPipe::Words& words);
    Result<void> connect();
    Result<void> ask_node(ScalingNode& node);

    std::vector<std::string> configured_, known_;
    std::string user_, own_mark_, seeds_;
    size_t next_ = 0;
    ServerOptions options_;
    std::unique_ptr<CommandPipe> pipe_;
};

}  // namespace torc
