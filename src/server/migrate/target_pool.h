// Connections to the targets of MIGRATE. An idle one is kept for ten seconds, since a connection per key
// would use up the local ports.
//
// Thread rule: any thread. open() waits for the network.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/command_pipe.h"
#include "commands/keys/migrate.h"

namespace torc {

class NodeView;

struct TargetConnection {
    CommandPipe commands;
    std::string host;
    int port = 0;
    std::vector<std::string> login;
    bool has_own_data = false;  // the target is this server, or a node of its cluster
    std::chrono::steady_clock::time_point idle_since = {};
};

/// The error replies of MIGRATE for a link that has failed, and for an error reply of the target.
std::string link_error(const CommandPipe::Answers& answers);
std::string target_error(const ReplyTree& reply);

class TargetPool {
  public:
    using Tls = std::function<std::shared_ptr<const TlsContext>()>;  // returns null for plain TCP

    /// `idle_count` is kept at the number of idle connections. `stop` ends all waits.
    TargetPool(NodeView& node, Tls tls, Alarm& stop, std::atomic<uint64_t>& idle_count)
        : node_(node), tls_(std::move(tls)), stop_(stop), idle_count_(idle_count) {}

    /// Returns a connection that has logged in and selected the database, or the error reply.
    std::expected<TargetConnection, std::string> open(const MigrateRequest& request);
    /// Takes back a connection that hasn't failed.
    void keep(TargetConnection link);
    void close_unused();

  private:
    std::optional<TargetConnection> take_idle(const MigrateRequest& request);
    std::expected<TargetConnection, std::string> connect(const MigrateRequest& request);

    NodeView& node_;
    const Tls tls_;
    Alarm& stop_;
    std::atomic<uint64_t>& idle_count_;
    std::mutex mutex_;
    std::list<TargetConnection> idle_;  // the one used last comes first
};

}  // namespace torc
