// A server that an import sends commands to, and connects to anew when the connection is lost.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/command_pipe.h"
#include "client/connect.h"

namespace torc {

struct Login {
    std::string user, password;  // without a password there's no AUTH
};

/// How to get at a server. The functions are called for each connection.
struct ServerAccess {
    std::string name;  // for messages
    std::function<Result<ServerConnection>()> connect;
    std::function<Login()> login = [] { return Login(); };
    int silence_seconds = 0;  // after which a connection counts as lost; 0: never
};

/// For a link that nobody stops.
inline const std::atomic<bool> kNeverStops{false};

class ServerLink {
  public:
    /// `stop`: ends attempts to connect, and waits. `warn`: is told what it waits for.
    ServerLink(ServerAccess access, const std::atomic<bool>& stop,
               std::function<void(const std::string&)> warn);

    Result<void> connect();
    /// Again and again until it's there; an error only when it's told to stop.
    Result<void> reconnect();
    CommandPipe& pipe() { return *pipe_; }
    /// As CommandPipe has it; kept over connections.
    void on_refusal(std::function<void(std::string_view)> told) {
        told_ = std::move(told);
        if (pipe_) pipe_->on_refusal(told_);
    }

    /// Chooses the database for what follows. refused: the server doesn't have it.
    Result<void> choose(unsigned db);
    /// One command, and its reply, as often as it takes: the connection may break, and the server may be
    /// unable for a while. For commands that may be repeated.
    Result<std::string> insist(unsigned db, const std::vector<std::string_view>& words);
    /// Several as one transaction; the reply is EXEC's.
    Result<std::string> insist_together(unsigned db,
                                        const std::vector<std::vector<std::string_view>>& commands);
    /// The same for whatever `ask` does with pipe(); it returns the reply that counts.
    Result<std::string> insist(unsigned db, const std::function<Result<std::string>()>& ask);

  private:
    bool has_to_stop();
    void say(const std::string& trouble);

    const ServerAccess access_;
    const std::atomic<bool>& stop_;
    const std::function<void(const std::string&)> warn_;
    std::function<void(std::string_view)> told_;
    std::optional<ServerConnection> connection_;
    std::optional<CommandPipe> pipe_;
    unsigned db_ = 0;
    std::string said_;  // of what it waits for
    std::optional<std::chrono::steady_clock::time_point> last_try_;
};

/// An error reply that says nothing about the command: the server couldn't do it now, or doesn't know whether
/// it has.
bool is_passing(std::string_view error);

}  // namespace torc
