// Takes SCRIPT KILL and FUNCTION KILL to the other nodes. They travel on the control lane, because a thread
// that runs a script serves no peer (docs/internals/busy-nodes.md).
//
// Thread rule: any thread. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/gossip/membership.h"
#include "commands/scripts.h"

namespace torc {

class ScriptKills {
  public:
    /// A request is forgotten this long after it was sent.
    static constexpr int64_t kLifetimeMs = 10'000;

    /// Kills this node's script for a peer. It must be set before the control thread starts.
    std::function<Scripts::Kill(Scripts::Kind)> kill_here = [](Scripts::Kind) {
        return Scripts::Kill::nothing_runs;
    };

    /// Returns the request's number.
    uint64_t request(Scripts::Kind kind);
    /// Returns nothing until a peer has killed its script, or all live peers have answered.
    std::optional<Scripts::Kill> outcome(uint64_t number) const;

    // ---- for the control thread
    bool has_requests() const;
    /// Returns the messages to send. `peers` are the live nodes that understand them.
    std::vector<Outgoing> on_tick(const std::vector<NodeId>& peers, int64_t now_ms);
    /// Returns the answer to a request. Ignores a malformed message.
    std::optional<std::string> on_message(NodeId from, std::string_view payload);

  private:
    struct Request {
        Scripts::Kind kind = Scripts::Kind::script;
        Scripts::Kill outcome = Scripts::Kill::nothing_runs;
        int64_t expires_ms = 0;  // 0 until it is sent
        std::vector<NodeId> awaited = {};
    };

    mutable std::mutex mutex_;
    std::map<uint64_t, Request> requests_;
    uint64_t last_number_ = 0;
};

}  // namespace torc
