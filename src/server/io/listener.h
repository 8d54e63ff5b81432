// The listening sockets. The thread that accepts a connection gives it to the loop that has the fewest.
//
// Refused: SO_REUSEPORT with a socket per loop. The kernel then spreads connections by a hash of their
// addresses, so that a few dozen busy ones often share one thread while another idles; unix sockets have no
// such thing; and accepting is nowhere near a bottleneck.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/result.h"
#include "commands/client_state.h"
#include "server/io/asio.h"

struct addrinfo;
struct sockaddr_storage;

namespace torc {

class NameLookup;
class Poller;

class Listener {
  public:
    struct Options {
        /// As `bind`: addresses, "*", "::*", names with all their addresses; a leading '-' means that the
        /// address may be missing here. IPv6 may be missing anyway.
        std::vector<std::string> bind;
        int port = 6379;                      // 0: no TCP
        std::string port_directive = "port";  // which sets it, for messages
        std::string bind_directive = "bind";  // likewise
        bool may_be_none = false;               // clients have another way in
        int backlog = 511;
        std::string unix_path;          // "": none
        std::string unix_group;         // "": the process' own
        unsigned unix_permissions = 0;  // 0: as umask leaves it
    };
    /// A connected socket, non-blocking, and the facts about it. The receiver owns both.
    using Accepted = std::function<void(int fd, std::unique_ptr<ClientState> state)>;

    /// Handlers run on `context`'s thread. `keepalive_seconds` is asked for each connection.
    Listener(asio::io_context& context, Accepted accepted, std::function<int()> keepalive_seconds);
    ~Listener();

    /// Binds everything. The error names the address and what to do. This and move() wait for the lookup of
    /// names, and fail if SIGTERM or SIGINT arrives meanwhile.
    Result<void> open(const Options& options);
    void start();
    /// Makes the threads of these pollers accept the connections, which saves waking the context's thread for
    /// each. `accepted` is then called on any of them, one at a time. Call it before start().
    void accept_on(std::vector<const Poller*> pollers) { pollers_ = std::move(pollers); }
    /// Other addresses or another port for TCP; with an error the old ones are open again. Connections that
    /// were accepted stay.
    Result<void> move(const Options& options);
    /// What is open now.
    const Options& opened() const { return opened_; }
    /// Stops accepting and removes the unix socket's file.
    void close();

  private:
    struct Door;
    /// One finished lookup for each entry of Options::bind, or none without TCP.
    using Lookups = std::vector<std::shared_ptr<const NameLookup>>;

    static Result<Lookups> look_up(const Options& options);
    Result<void> open_all_tcp(const Options& options, const Lookups& lookups);
    Result<void> open_tcp(const std::string& address, const NameLookup& lookup, const Options& options);
    Result<void> open_tcp_address(const addrinfo& address, bool optional, const Options& options);
    void close_tcp();
    bool has_open_doors() const;
    Result<void> open_unix(const Options& options);
    void await(Door& door);
    enum class Backlog : uint8_t { empty, has_more, needs_rest };
    Backlog accept_some(Door& door);
    void accept_all(Door& door);
    void greet(Door& door, int fd, const sockaddr_storage& peer);

    asio::io_context& context_;
    Accepted accepted_;
    std::function<int()> keepalive_seconds_;
    std::vector<const Poller*> pollers_;
    std::mutex mutex_;  // held while accepting, and while closing a socket
    std::list<Door> doors_;
    Options opened_;
    Lookups lookups_;  // of opened_
    bool started_ = false;
};

}  // namespace torc
