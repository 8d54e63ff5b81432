#include "server/server.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>

#include <sys/socket.h>
#include <unistd.h>

#include "base/config/config.h"
#include "base/config/config_remarks.h"
#include "base/config/file_paths.h"
#include "base/io/disk.h"
#include "base/io/file_cache.h"
#include "base/io/log.h"
#include "base/io/source_address.h"
#include "base/io/thread_scheduling.h"
#include "base/random/secure_random.h"
#include "base/text/split.h"
#include "base/time.h"
#include "base/version.h"
#include "commands/cluster/port_view.h"
#include "commands/node_view.h"
#include "node/local/core/node_core.h"
#include "node/node.h"
#include "node/node_parts.h"
#include "server/background.h"
#include "server/bus/bus_admission.h"
#include "server/bus/control_loop.h"
#include "server/clients/event_loop.h"
#include "server/clients/http_loop.h"
#include "server/clients/tls_greeter.h"
#include "server/io/disk_pool.h"
#include "server/io/listener.h"
#include "server/migrate/migrator.h"
#include "server/process.h"
#include "server/replicaof/cluster_follower.h"
#include "server/replicaof/cluster_rdb.h"
#include "server/replicaof/first_import.h"
#include "server/replicaof/follower.h"
#include "server/secret_files.h"
#include "server/sentinel/sentinel_loop.h"
#include "server/tls_reloader.h"

namespace torc {
namespace {

/// Cold reads that may be under way at once.
unsigned disk_threads_for(int64_t io_threads) {
    return static_cast<unsigned>(std::clamp<int64_t>(4 * io_threads, 8, 128));
}
/// A few slow queries must leave a thread for the quick ones.
unsigned search_threads_for(int64_t io_threads) {
    return static_cast<unsigned>(std::clamp<int64_t>(2 * io_threads, 4, 64));
}
void schedule_search_thread() {
    schedule_behind_clients();
    spare_one_processor();
}
constexpr std::chrono::milliseconds kDoorsWait{20};
/// For the main thread to move them. It only accepts connections, unless the server is ending.
constexpr std::chrono::seconds kDoorsPatience{2};
/// Who comes while little data loads waits for it, and isn't told of it (-LOADING).
constexpr int64_t kShortLoadNs = 300'000'000;
constexpr std::chrono::milliseconds kShortLoadWait{1};
/// This covers TcpBusDialer::kClosedPortWait, the founding, and two handshakes.
constexpr int64_t kRecallWaitNs = 250'000'000;
/// Where the bus port is unless `cluster-port` says otherwise, as with Redis Cluster.
constexpr int kBusPortOffset = 10000;

Listener::Options listener_options(const Config& config) {
    Listener::Options options;
    options.bind = words_in(config.text("bind"));
    options.port = std::atoi(config.text("port").c_str());
    options.backlog = std::atoi(config.text("tcp-backlog").c_str());
    options.unix_path = file_to_create(config, "unixsocket");
    options.unix_group = config.text("unixsocketgroup");
    options.unix_permissions =
        static_cast<unsigned>(std::strtoul(config.text("unixsocketperm").c_str(), nullptr, 8));
    options.may_be_none = config.text("tls-port") != "0";
    return options;
}

Listener::Options tls_listener_options(const Config& config) {
    Listener::Options options = listener_options(config);
    options.may_be_none = options.port != 0 || !options.unix_path.empty();
    options.port = std::atoi(config.text("tls-port").c_str());
    options.port_directive = "tls-port";
    options.unix_path.clear();
    return options;
}

Listener::Options cluster_client_options(const Config& config) {
    Listener::Options options = listener_options(config);
    options.may_be_none = true;
    options.port = config.live.cluster_enabled.load() ? static_cast<int>(config.live.cluster_client_port.load()) : 0;
    options.port_directive = "cluster-client-port";
    options.unix_path.clear();
    return options;
}

/// The port never lets plain connections into a node that otherwise takes only TLS.
bool cluster_clients_use_tls(const Config& config) {
    return config.text("tls-port") != "0" && (config.text("port") == "0" || config.text("tls-cluster") == "yes");
}

/// On the addresses that clients use too.
Result<Listener::Options> bus_options(const Config& config) {
    Listener::Options options;
    options.bind = words_in(config.text("bind"));
    options.backlog = std::atoi(config.text("tcp-backlog").c_str());
    options.port_directive = "cluster-port";
    options.port = std::atoi(config.text("cluster-port").c_str());
    const char* const port = config.text("port") != "0" ? "port" : "tls-port";
    const int client_port = std::atoi(config.text(port).c_str());
    if (options.port == 0 && client_port != 0) options.port = client_port + kBusPortOffset;
    if (options.port == 0 || options.port > 65535)
        return fail(ErrorKind::invalid, fmt::format("cluster-enabled needs a port for the bus, and `port` + "
                                                    "{} is not a valid one. Set `cluster-port`",
                                                    kBusPortOffset));
    return options;
}

}  // namespace

Server::Server(Config& config, Disk& disk)
    : config_(config),
      disk_(disk),
      service_manager_(config),
      context_(1),
      signals_(context_),
      doors_timer_(context_.get_executor()),
      ready_timer_(context_.get_executor()),
      tls_contexts_(config) {}

Server::~Server() = default;

Result<void> Server::open() {
    log_notice("Torc {} starting: pid {}, {} I/O threads, configuration {}", kTorcVersion, ::getpid(),
               config_.live.io_threads.load(),
               config_.file_path().empty() ? "without a file" : config_.file_path());
    for (const std::string& remark : config_remarks(config_)) log_warning("{}", remark);
    // run() hears of a signal, so the files and sockets that are taken until then are given back.
    if (auto started = signals_.start([this](int signal) { on_signal(signal); }); !started) return started;
    fit_open_files();
    const auto choose_source_address = [this] { return set_source_address(config_.text("bind-source-addr")); };
    if (auto chosen = choose_source_address(); !chosen) return chosen;
    config_.on_change("bind-source-addr", choose_source_address);
    node_ = std::make_unique<Node>(
        config_, Node::Environment{disk_, system_clock(), secure_random_seed(), [this] { request_stop(); },
                                   allocator_use, [this] { leave(); }});
    if (auto opened = node_->open(); !opened) return opened;
    log_notice("Data directory {}", config_.text("dir"));
    for (const std::string& warning : protect_secret_files(config_)) log_warning("{}", warning);
    if (auto made = tls_contexts_.open(); !made) return made;
    node_->core().tls_facts = [this] { return tls_contexts_.facts(); };
    const auto keepalive = [this] {
        return static_cast<int>(config_.live.tcp_keepalive_seconds.load(std::memory_order_relaxed));
    };
    listener_ = std::make_unique<Listener>(
        context_, [this](int fd, std::unique_ptr<ClientState> state) { accept(fd, std::move(state), nullptr); },
        keepalive);
    tls_listener_ = std::make_unique<Listener>(
        context_, [this](int fd, std::unique_ptr<ClientState> state) { greet(fd, std::move(state)); }, keepalive);
    cluster_listener_ = std::make_unique<Listener>(
        context_,
        [this, uses_tls = cluster_clients_use_tls(config_)](int fd, std::unique_ptr<ClientState> state) {
            state->port_view = PortView::cluster_node;
            uses_tls ? greet(fd, std::move(state)) : accept(fd, std::move(state), nullptr);
        },
        keepalive);
    if (config_.text("sentinel-port") != "0")
        sentinel_loop_ = std::make_unique<SentinelLoop>(node_->view(), tls_contexts_, [this] { return places_left(); });
    if (node_->serves_clients()) {
        if (auto opened = open_doors(); !opened) return opened;
    } else {
        log_notice("Clients are served once the data is loaded and other nodes of the cluster have answered");
    }
    pid_file_ = std::make_unique<PidFile>(file_to_create(config_, "pidfile"));
    disk_pool_ = std::make_unique<DiskPool>(disk_threads_for(config_.live.io_threads.load()));
    search_pool_ = std::make_unique<DiskPool>(search_threads_for(config_.live.io_threads.load()), "torc-search",
                                              schedule_search_thread);
    if (auto opened = open_bus(); !opened) return opened;
    if (auto opened = open_http(); !opened) return opened;
    return watch_directives();
}

Result<void> Server::open_doors() {
    const Listener::Options options = listener_options(config_);
    const Listener::Options tls_options = tls_listener_options(config_);
    const Listener::Options cluster_options = cluster_client_options(config_);
    if (auto opened = listener_->open(options); !opened) return opened;
    if (auto opened = tls_listener_->open(tls_options); !opened) return opened;
    if (auto opened = cluster_listener_->open(cluster_options); !opened) return opened;
    if (auto opened = sentinel_loop_ ? sentinel_loop_->open(options) : Result<void>(); !opened) return opened;
    doors_open_ = true;
    if (options.port != 0) log_notice("Listening on port {} ({})", options.port, config_.text("bind"));
    if (tls_options.port != 0)
        log_notice("Listening for TLS on port {} ({})", tls_options.port, config_.text("bind"));
    if (cluster_options.port != 0)
        log_notice("Listening for cluster clients on port {}, {} TLS", cluster_options.port,
                   cluster_clients_use_tls(config_) ? "with" : "without");
    if (!options.unix_path.empty()) log_notice("Listening on {}", options.unix_path);
    return {};
}

/// Once both are true; a node of a cluster may be loaded before it lets clients in.
void Server::say_ready() {
    if (!is_loaded_ || !doors_open_) return;
    if (node_->looks_for_peers()) {
        ready_timer_.expires_after(kDoorsWait);
        return ready_timer_.async_wait([this](const IoError& error) {
            if (!error) say_ready();
        });
    }
    log_notice("Ready to accept connections");
    service_manager_.tell("STATUS=Ready to accept connections\nREADY=1");
}

/// A new node without seeds may be a member that has lost its directory. Clients wait in the listen queue
/// while its former peers get a chance to recall it.
bool Server::awaits_recall() {
    if (!control_loop_ || node_->loading() || !node_->parts().cluster_data_is_new ||
        !config_.text("cluster-seeds").empty())
        return false;
    const int64_t now_ns = system_clock().monotonic_ns();
    if (recall_wait_ends_ns_ == 0) recall_wait_ends_ns_ = now_ns + kRecallWaitNs;
    return now_ns < recall_wait_ends_ns_;
}

/// Looks again and again until clients may come in. What the node waits for has an end of its own.
void Server::await_doors() {
    if (!doors_open_ && node_->serves_clients()) {
        if (const auto opened = open_doors(); !opened) {
            log_warning("{}", opened.error().message);
            failed_ = !stop_signal_is_pending();  // which interrupts a name lookup
            return request_stop();
        }
        say_ready();
    }
    const bool may_load_soon = node_->loading() && !load_failed_ &&
                               system_clock().monotonic_ns() - load_began_ns_ < kShortLoadNs;
    if (doors_open_ && !may_load_soon && !awaits_recall()) {
        std::vector<const Poller*> pollers;
        for (const auto& loop : loops_) pollers.push_back(&loop->poller());
        listener_->accept_on(std::move(pollers));
        listener_->start();
        cluster_listener_->start();
        if (sentinel_loop_) sentinel_loop_->start();
        return tls_listener_->start();
    }
    doors_timer_.expires_after(doors_open_ ? kShortLoadWait : kDoorsWait);
    doors_timer_.async_wait([this](const IoError& error) {
        if (!error) await_doors();
    });
}

Result<void> Server::open_bus() {
    BusControl* control = node_->bus_control();
    if (control == nullptr) return {};
    const auto options = bus_options(config_);
    if (!options) return fail(options.error());
    BusKey fresh_key;
    fill_secure_random(std::as_writable_bytes(std::span(fresh_key)));
    auto keys = MemberKeys::open(posix_disk(), config_.text("dir"), control->members(), fresh_key);
    if (!keys) return fail(keys.error());
    bus_admission_ = std::make_unique<BusAdmission>(config_, node_->view().users(), system_clock(), *disk_pool_,
                                                    std::move(*keys), [control] { return control->members(); });
    control->set_gate(*bus_admission_);
    control_loop_ =
        std::make_unique<ControlLoop>(*control, *disk_pool_, [this](unsigned lane, BusConnection connection) {
            loops_[lane % loops_.size()]->adopt_link(std::move(connection));
        }, system_clock(), bus_tls());
    if (auto opened = control_loop_->open(*options); !opened) return opened;
    log_notice("Cluster bus on port {}", options->port);
    return {};
}

const TlsContexts* Server::bus_tls() const {
    return config_.text("tls-cluster") == "yes" ? &tls_contexts_ : nullptr;
}

Result<void> Server::open_http() {
    Listener::Options options;
    options.port_directive = "http-port";
    options.bind_directive = "http-bind";
    options.port = std::atoi(config_.text("http-port").c_str());
    options.bind = words_in(config_.text("http-bind"));
    if (options.port == 0) return {};
    http_loop_ = std::make_unique<HttpLoop>(*node_, [this](int fd, std::unique_ptr<ClientState> client) {
        least_busy_loop().adopt(fd, std::move(client));
    });
    if (auto opened = http_loop_->open(options); !opened) return opened;
    log_notice("HTTP on port {} ({})", options.port, config_.text("http-bind"));
    return {};
}

/// Both or none.
Result<void> Server::move_listeners() {
    const Listener::Options before = listener_->opened();
    if (auto moved = listener_->move(listener_options(config_)); !moved) return moved;
    const Result<void> moved = tls_listener_->move(tls_listener_options(config_));
    if (!moved) (void)listener_->move(before);
    return moved;
}

/// Called by CONFIG SET on an I/O thread; the doors are the main thread's.
Result<void> Server::move_doors(std::string_view complaint) {
    if (control_loop_)
        return fail(
            ErrorKind::refused,
            "other nodes know this node by its addresses. Change the configuration file and restart it");
    auto move = std::make_shared<std::packaged_task<Result<void>()>>([this]() -> Result<void> {
        return doors_open_ ? move_listeners() : Result<void>();
    });
    std::future<Result<void>> moved = move->get_future();
    asio::post(context_, [move] { (*move)(); });
    if (moved.wait_for(kDoorsPatience) != std::future_status::ready)
        return fail(ErrorKind::busy, "the server is shutting down");
    const Result<void> done = moved.get();
    if (done) return {};
    log_warning("{}", done.error().message);
    return fail(ErrorKind::refused, std::string(complaint));
}

Result<void> Server::watch_directives() {
    config_.on_change("port",
                      [this] { return move_doors("Unable to listen on this port. Check server logs."); });
    tls_contexts_.watch_directives();
    config_.on_change("tls-port", [this]() -> Result<void> {
        return tls_contexts_.renew_for(
            [this] { return move_doors("Unable to listen on this port. Check server logs."); });
    });
    config_.on_change("tls-replication", [this] { return tls_contexts_.renew(); });
    config_.on_change("bind", [this] { return move_doors("Failed to bind to specified addresses."); });
    config_.on_change("loglevel", [this]() -> Result<void> {
        set_log_level(log_level_named(config_.text("loglevel")).value_or(LogLevel::notice));
        return {};
    });
    config_.on_change("maxclients", [this]() -> Result<void> {
        const int64_t wanted = config_.live.maxclients.load();
        const auto [possible, data_files] = make_room_for_files(wanted);
        if (possible >= wanted) {
            posix_file_cache().set_limit(data_files);
            return {};
        }
        return fail(
            ErrorKind::refused,
            fmt::format("The operating system is not able to handle the specified number of clients, try "
                        "with {}",
                        possible));
    });
    return {};
}

void Server::fit_open_files() {
    const int64_t wanted = config_.live.maxclients.load();
    const auto [possible, data_files] = make_room_for_files(wanted);
    posix_file_cache().set_limit(data_files);
    if (possible >= wanted) return;
    config_.note("maxclients", std::to_string(possible));
    log_warning(
        "maxclients lowered from {} to {}: the limit on open files is too low. Raise it (ulimit -n, "
        "LimitNOFILE) or set maxclients",
        wanted, possible);
}

int Server::run() {
    const auto loops = static_cast<unsigned>(config_.live.io_threads.load());
    for (unsigned i = 0; i < loops; ++i) {
        loops_.push_back(std::make_unique<EventLoop>(*node_, *disk_pool_, i, loops, node_->bus_control(), bus_tls()));
        loops_.back()->search_on(*search_pool_);
    }
    const auto source_tls = [this] {
        return config_.text("tls-replication") == "yes" ? tls_contexts_.for_connecting() : nullptr;
    };
    if (control_loop_)
        cluster_follower_ = std::make_unique<ClusterFollower>(*node_, *loops_.front(), source_tls);
    else
        follower_ = std::make_unique<Follower>(*node_, *loops_.front(), source_tls);
    if (control_loop_) {
        cluster_rdb_ = std::make_unique<ClusterRdb>(*node_, *loops_.front());
        node_->parts().faces.backup_access()->set_rdb_sender(
            [this](ClientState& client) { return cluster_rdb_->begin(client); });
    }
    node_->parts().faces.backups().folders().watch_for_readers();
    migrator_ = std::make_unique<Migrator>(node_->core(), *loops_.front(), [this] {
        return bus_tls() != nullptr ? tls_contexts_.for_connecting() : nullptr;
    });
    const TlsReloader tls_reloader(tls_contexts_);
    node_->core().start_migration = [this](std::shared_ptr<MigrationJob> job) { migrator_->start(std::move(job)); };
    background_ =
        std::make_unique<Background>(*node_, [this](const Result<void>& result) { on_loaded(result); });
    for (const auto& loop : loops_) threads_.emplace_back([&loop = *loop] { loop.run(); });
    if (control_loop_) control_thread_ = std::thread([this] { control_loop_->run(); });
    if (http_loop_) http_thread_ = std::thread([this] { http_loop_->run(); });
    load_began_ns_ = system_clock().monotonic_ns();
    background_->start(threads_);
    await_doors();
    context_.run();
    return stop();
}

void Server::on_loaded(const Result<void>& loaded) {
    Result<void> result = loaded;
    if (loaded && node_->must_import()) result = import_redis_data(*node_, *loops_.front());
    if (result && follower_) follower_->start();
    if (result && cluster_follower_) cluster_follower_->start();
    if (result) {
        log_notice("Loaded in {:.3f} seconds",
                   static_cast<double>(system_clock().monotonic_ns() - load_began_ns_) / 1e9);
        asio::post(context_, [this] {
            is_loaded_ = true;
            say_ready();
        });
    } else {
        log_warning("Loading failed: {}", result.error().message);
        load_failed_ = true;
        request_stop();
    }
}

void Server::on_signal(int signal) {
    if (signal == SIGHUP) return reopen_log();
    log_notice("{} received, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
    node_->shut_down_by_signal(signal == SIGTERM ? "shutdown-on-sigterm" : "shutdown-on-sigint");
}

void Server::request_stop() {
    asio::post(context_, [this] { context_.stop(); });
}

EventLoop& Server::least_busy_loop() {
    return **std::ranges::min_element(loops_, {}, [](const auto& loop) { return loop->sessions(); });
}

/// How many more connections maxclients allows.
int64_t Server::places_left() const {
    int64_t left = config_.live.maxclients.load(std::memory_order_relaxed);
    for (const auto& loop : loops_) left -= static_cast<int64_t>(loop->sessions());
    return left - (sentinel_loop_ ? sentinel_loop_->connections() : 0);
}

/// By TLS: accept() comes after the handshake.
void Server::greet(int fd, std::unique_ptr<ClientState> state) {
    if (!tls_greeter_)
        tls_greeter_ = std::make_unique<TlsGreeter>(TlsGreeter::Place{
            [this] { return tls_contexts_.for_accepting(); }, [this] { return places_left(); },
            [this](int welcome, std::unique_ptr<ClientState> client, std::unique_ptr<TlsChannel> tls) {
                asio::post(context_, [this, socket = OwnedFd(welcome), client = std::move(client),
                                      tls = std::move(tls)]() mutable {
                    accept(socket.release(), std::move(client), std::move(tls));
                });
            },
            [this] { node_->count_rejected_connection(); }});
    tls_greeter_->greet(fd, std::move(state));
}

void Server::accept(int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls) {
    if (state->port_view != PortView::cluster_node) state->port_view = usual_port_view(config_.live);
    std::string refusal;
    bool welcome = node_->may_connect(state->local, refusal);
    // The node counts clients when a loop has taken them over; of a burst some are still on their way.
    if (welcome && places_left() <= 0) {
        welcome = false;
        refusal = "-ERR max number of clients reached";
        node_->count_rejected_connection();
    }
    if (welcome) return least_busy_loop().adopt(fd, std::move(state), std::move(tls));
    if (!refusal.ends_with("\r\n")) refusal += "\r\n";
    if (tls) {
        tls->seal(refusal);
        tls->say_goodbye();
        refusal = tls->outgoing().view();
    }
    (void)::send(fd, refusal.data(), refusal.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    ::close(fd);
}

/// From any thread, while stop() waits for the loops.
void Server::leave() {
    pid_file_->remove();
    drain_log();
    std::_Exit(0);
}

int Server::stop() {
    service_manager_.tell("STOPPING=1");
    let_interrupt_end_process();
    listener_->close();
    tls_listener_->close();
    cluster_listener_->close();
    tls_greeter_.reset();
    if (sentinel_loop_) sentinel_loop_->stop();
    if ((node_->loading() || node_->must_import()) && !load_failed_) {
        // Nothing was acknowledged yet, and loading can't be cut short: leaving now is a clean end.
        log_notice("Stopped while loading");
        pid_file_->remove();
        drain_log();
        std::_Exit(failed_ ? 1 : 0);
    }
    if (http_loop_) {
        http_loop_->stop();
        http_thread_.join();
        http_loop_.reset();
    }
    migrator_->stop();
    if (cluster_rdb_) cluster_rdb_->stop();
    if (cluster_follower_) cluster_follower_->stop();
    if (control_loop_) {
        control_loop_->stop();
        control_thread_.join();
        control_loop_->close();
    }
    if (follower_) follower_->stop();
    for (const auto& loop : loops_) loop->stop();
    for (std::thread& thread : threads_) thread.join();
    node_->stop_searching();
    search_pool_->stop();
    disk_pool_->stop();
    background_->stop();
    for (const auto& loop : loops_) loop->close_sessions();
    loops_.clear();
    if (load_failed_ || failed_) return 1;
    const Result<void> ended = node_->shutdown();
    if (!ended) {
        log_warning("The shutdown wasn't clean: {}", ended.error().message);
        return 1;
    }
    if (follower_ && node_->has_kept_all()) follower_->keep_position();
    if (const int code = node_->core().exit_code.load(); code != 0) return code;
    log_notice("Torc is now ready to exit, bye bye...");
    return 0;
}

}  // namespace torc
