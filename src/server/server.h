// The whole server: a node, its I/O threads, its background threads and its listening sockets.
//
//   main thread    accepts connections, takes signals
//   torc-io-N      EventLoop: all commands
//   torc-tls       TlsGreeter: handshakes of TLS; only with tls-port
//   torc-tls-files TlsReloader: reloads changed TLS files
//   torc-bus       ControlLoop: the cluster bus' port and control lane; only with cluster-enabled
//   torc-http      HttpLoop: metrics, probes, the admin page; only with http-port
//   torc-sentinel  SentinelLoop: answers as Redis Sentinel; only with sentinel-port
//   torc-loader, torc-sync, torc-maintain, torc-merge, torc-disk    whatever blocks on the disk
//
// The end comes in an order in which nothing calls into what is gone: no new connections, control loop,
// loops, disk pool, background threads, sessions, then Node::shutdown().
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/result.h"
#include "server/io/asio.h"
#include "server/service_manager.h"
#include "server/signals.h"
#include "tls/tls_contexts.h"

namespace torc {

class Background;
class Config;
class BusAdmission;
class ControlLoop;
class Disk;
class DiskPool;
class EventLoop;
class ClusterFollower;
class ClusterRdb;
class Migrator;
class Follower;
class HttpLoop;
class Listener;
class Node;
class PidFile;
class SentinelLoop;
class TlsChannel;
class TlsGreeter;
struct ClientState;

class Server {
  public:
    /// `disk` holds the data directory, and must outlive the server.
    Server(Config& config, Disk& disk);
    ~Server();

    /// Takes the data directory and the sockets.
    Result<void> open();
    /// Loads and serves until SIGTERM, SIGINT, SHUTDOWN or an error. Returns the process' exit code.
    int run();

  private:
    void on_signal(int signal);
    void accept(int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls);
    void greet(int fd, std::unique_ptr<ClientState> state);
    int64_t places_left() const;
    EventLoop& least_busy_loop();
    Result<void> open_bus();
    const TlsContexts* bus_tls() const;
    Result<void> open_http();
    Result<void> open_doors();
    Result<void> move_doors(std::string_view complaint);
    Result<void> move_listeners();
    void await_doors();
    bool awaits_recall();
    void say_ready();
    Result<void> watch_directives();
    /// Divides the limit on open files between clients and data files, and lowers maxclients if need be.
    void fit_open_files();
    void on_loaded(const Result<void>& loaded);
    void request_stop();
    int stop();
    void leave();

    Config& config_;
    Disk& disk_;
    const ServiceManager service_manager_;
    asio::io_context context_;  // the main thread's
    SignalReader signals_;
    LoopTimer doors_timer_, ready_timer_;
    bool doors_open_ = false, is_loaded_ = false;
    std::unique_ptr<Node> node_;
    std::unique_ptr<DiskPool> disk_pool_, search_pool_;
    std::unique_ptr<BusAdmission> bus_admission_;  // null without a cluster
    std::unique_ptr<ControlLoop> control_loop_;  // null without a cluster
    std::unique_ptr<HttpLoop> http_loop_;        // null without http-port
    std::thread http_thread_;
    std::vector<std::unique_ptr<EventLoop>> loops_;
    std::vector<std::thread> threads_;
    std::thread control_thread_;
    std::unique_ptr<Follower> follower_;  // null on a cluster
    std::unique_ptr<ClusterFollower> cluster_follower_;  // null without one
    std::unique_ptr<ClusterRdb> cluster_rdb_;            // likewise
    std::unique_ptr<Migrator> migrator_;
    std::unique_ptr<Background> background_;
    TlsContexts tls_contexts_;
    std::unique_ptr<TlsGreeter> tls_greeter_;  // from the first connection by TLS on
    std::unique_ptr<Listener> listener_, tls_listener_, cluster_listener_;
    std::unique_ptr<SentinelLoop> sentinel_loop_;  // null without sentinel-port
    std::unique_ptr<PidFile> pid_file_;
    int64_t load_began_ns_ = 0;
    int64_t recall_wait_ends_ns_ = 0;  // 0: the wait hasn't begun
    std::atomic<bool> load_failed_{false};
    bool failed_ = false;  // to listen
};

}  // namespace torc
