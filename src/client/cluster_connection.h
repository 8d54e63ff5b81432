// A client of a cluster or a single server. It connects to nodes as it needs them, follows MOVED, and repeats
// commands that can't run for now (-LOADING, -NOREPLICAS, -INDOUBT and the like). Commands must therefore be
// safe to repeat and to reorder, unless a function says otherwise.
//
// Thread rule: one thread at a time, which blocks on the network.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/command_pipe.h"

namespace torc {

inline const std::atomic<bool> kNeverStops{false};

struct RetryPolicy {
    /// A call fails after repeating a command for this long. With 0, transient errors are ordinary replies.
    ServerSocket::Time timeout{0};
    ServerSocket::Time pause{100};
    bool follows_moved = true;
    bool reconnects = false;  // commands are also repeated if the connection is lost or can't be made
    /// Once this is set, retries end after 2 s, and a wait for a silent node after 5 s.
    const std::atomic<bool>* stop = &kNeverStops;
    /// Receives the reason for a retry, unless the previous retry had the same one.
    std::function<void(const std::string&)> warn = [](const std::string&) {};
    const Clock* clock = &system_clock();
};

/// Says how to reach a server. The functions are called for each new connection.
struct ServerAccess {
    std::string name;  // of the first node, usually HOST:PORT
    std::function<Result<ServerSocket>(const std::string& node)> connect;
    std::function<Login()> login = [] { return Login(); };
    ServerSocket::Time timeout = ServerSocket::kNoTimeout;  // of the sockets
    RetryPolicy retry = {};
    bool is_tool = false;  // see CommandPipe::introduce_tool()
};

/// The other nodes get the same TLS settings and login.
ServerAccess access_to(const ServerAddress& address, const Login& login, ServerSocket::Time timeout);

class ClusterConnection {
  public:
    using Words = CommandPipe::Words;

    explicit ClusterConnection(ServerAccess access) : access_(std::move(access)) {}

    /// Connects to the first node and logs in, without retries. Other calls connect by themselves.
    Result<void> connect();
    /// Frees the connections and their buffers.
    void disconnect() { pipes_.clear(); }

    /// Returns the encoded replies, including error replies. Fails if the database is refused or the retries
    /// end. `node` is the HOST:PORT to ask, or empty for the first node.
    Result<std::vector<std::string>> ask_all(unsigned db, const std::vector<Words>& commands,
                                             const std::string& node = {});
    Result<std::string> ask(unsigned db, const Words& words);
    /// Returns the parsed reply. An error reply is ErrorKind::refused.
    Result<ReplyTree> call(unsigned db, const Words& words, const std::string& node = {});
    /// Like call(), for a command that must not run twice. It fails at -INDOUBT or a lost connection.
    Result<void> run_once(unsigned db, const Words& words);
    /// Sends the commands to the first node, and neither repeats nor redirects them.
    Result<std::vector<ReplyTree>> ask_once(unsigned db, const std::vector<Words>& commands);
    /// Like ask(), for commands that must be repeated together. `attempt` returns the reply that decides.
    Result<std::string> retry(unsigned db, const std::function<Result<std::string>(CommandPipe&)>& attempt);
    /// Returns the connection to the first node, which is valid until the next call. If it fails,
    /// disconnect().
    Result<CommandPipe*> pipe(unsigned db);
    /// Returns the number of databases that SELECT accepts, up to 256.
    Result<unsigned> databases();

  private:
    using Indexes = std::vector<size_t>;
    /// Sends the commands with these indexes, and returns their replies.
    using Attempt = std::function<Result<std::vector<std::string>>(CommandPipe&, const Indexes&)>;
    struct Request;

    Result<CommandPipe*> pipe_to(const std::string& node);
    Result<std::vector<std::string>> run(Request request, size_t commands);
    Result<void> try_node(Request& request, const std::string& node, const Indexes& indexes);
    std::string next_node(const Request& request, std::string_view reply) const;
    ServerSocket::Time now() const;
    bool must_stop();

    const ServerAccess access_;
    std::map<std::string, CommandPipe> pipes_;  // by node
    std::optional<ServerSocket::Time> stopped_at_;
};

/// Returns the HOST:PORT of a node in a reply to CLUSTER SLOTS. `node` must have at least two items.
std::string address_in_slot_map(const ReplyTree& node);

/// True if the error says nothing about the command: the server can't run it now, or doesn't know whether it
/// has.
bool is_transient_error(std::string_view error);

}  // namespace torc
