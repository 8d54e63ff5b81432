// The thread that answers HTTP ("torc-http"), for metrics, probes and the admin page. It runs no commands
// itself (http_command_run.h) and no command waits for it.
//
// Bounds: kMaxConnections at once, a request of kMaxHeaderBytes and kMaxBodyBytes, and kTimeout to send
// it or to take the answer. A connection beyond the bound takes the place of one that keeps the server
// waiting, so idle and slow peers can't keep a probe out. At most kMaxCommandRuns requests run commands at
// once; their connections stay.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <memory>

#include "base/result.h"
#include "http/site.h"
#include "server/clients/http_command_run.h"
#include "server/io/asio.h"
#include "server/io/listener.h"

namespace torc {

class Node;

class HttpLoop {
  public:
    static constexpr size_t kMaxConnections = 128;
    static constexpr size_t kMaxCommandRuns = 64;
    static_assert(kMaxCommandRuns < kMaxConnections);
    static constexpr uint32_t kMaxHeaderBytes = 16 << 10;
    static constexpr uint64_t kMaxBodyBytes = 16 << 10;
    static constexpr std::chrono::seconds kTimeout{20};

    /// `adopt`: for the commands that the admin page needs.
    HttpLoop(Node& node, HttpCommandRun::Adopt adopt);
    ~HttpLoop();

    /// Binds the port.
    Result<void> open(const Listener::Options& options);
    /// Serves until stop().
    void run();
    /// Any thread.
    void stop();

  private:
    class Visit;

    void accept(int fd, std::unique_ptr<ClientState> client);
    void close_one_waiting();

    // Connections end with the context at the latest, so these two outlive it.
    std::list<Visit*> waiting_;  // for their peer to send or to read; the longest wait first
    size_t command_runs_ = 0;    // the other connections, which wait for commands
    asio::io_context context_{1};
    HttpSite site_;
    HttpCommandRun::Adopt adopt_;
    Listener listener_;
};

}  // namespace torc
