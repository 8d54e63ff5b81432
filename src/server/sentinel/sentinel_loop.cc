#include "server/sentinel/sentinel_loop.h"

#include <sys/socket.h>

#include <utility>

#include "base/config/config.h"
#include "base/io/log.h"
#include "commands/connection/client_name.h"
#include "server/io/socket_facts.h"
#include "server/io/thread_name.h"
#include "server/sentinel/sentinel_connection.h"

namespace torc {
namespace {

std::string own_end_of(int fd) {
    sockaddr_storage address{};
    socklen_t length = sizeof address;
    return ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) == 0 ? host_text(address) : "";
}

}  // namespace

SentinelLoop::SentinelLoop(NodeView& node, const TlsContexts& tls, std::function<int64_t()> places_left)
    : node_(node),
      tls_(tls),
      places_left_(std::move(places_left)),
      sentinel_(node),
      stranded_(node.clock()),
      listener_(
          context_, [this](int fd, std::unique_ptr<ClientState> state) { accept(fd, *state); },
          [&node] { return static_cast<int>(node.config().live.tcp_keepalive_seconds.load()); }),
      timer_(context_.get_executor()) {}

SentinelLoop::~SentinelLoop() {
    stop();
}

Result<void> SentinelLoop::open(Listener::Options options) {
    const Config& config = node_.config();
    const std::string name = config.text("sentinel-master-name");
    // Clients split the messages of +switch-master at spaces.
    if (name.empty() || !client_name_is_valid(name))
        return fail(ErrorKind::invalid, "sentinel-master-name must be one word of printable ASCII");
    options.port_directive = "sentinel-port";
    options.port = std::stoi(config.text("sentinel-port"));
    options.unix_path.clear();
    options.may_be_none = false;
    if (auto opened = listener_.open(options); !opened) return opened;
    log_notice("Answering as Sentinel for '{}' on port {} ({})", name, options.port, config.text("bind"));
    return {};
}

void SentinelLoop::start() {
    thread_ = std::thread([this] {
        name_this_thread("torc-sentinel");
        listener_.start();
        tick();
        context_.run();
    });
}

void SentinelLoop::stop() {
    context_.stop();
    if (thread_.joinable()) thread_.join();
    listener_.close();
    for (const Accepted& one : std::exchange(accepted_, {}))
        if (const auto connection = one.connection.lock()) connection->close();
}

/// Returns the reason for refusing the client, or an empty text.
std::string_view SentinelLoop::refusal_of(const ClientState& state) const {
    if (places_left_() <= 0) return "-ERR max number of clients reached\r\n";
    if (!state.local && node_.config().live.protected_mode.load() && sentinel_.password().empty() &&
        !sentinel_.data_needs_password())
        return "-DENIED Torc runs in protected mode and has no password: only connections from this machine "
               "are "
               "accepted. Set requirepass or sentinel-password, or, if the network is trusted, "
               "protected-mode "
               "no.\r\n";
    return {};
}

void SentinelLoop::accept(int fd, const ClientState& state) {
    StreamSocket socket(context_.get_executor(), stream_protocol_of(fd), fd);
    const bool needs_tls = node_.config().text("port") == "0";
    if (const std::string_view refusal = refusal_of(state); !refusal.empty()) {
        if (!needs_tls) (void)::send(fd, refusal.data(), refusal.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
        return;
    }
    std::unique_ptr<TlsChannel> tls;
    if (needs_tls) {
        auto context = tls_.for_accepting();
        if (context == nullptr) return;  // the server has a unix socket only
        tls = std::make_unique<TlsChannel>(std::move(context));
    }
    SentinelClient client;
    client.id = ++last_client_id_;
    client.own_host = own_end_of(fd);
    client.is_local = state.local;
    const auto connection = std::make_shared<SentinelConnection>(std::move(socket), std::move(tls), sentinel_,
                                                                 std::move(client), living_);
    accepted_.push_back({connection, std::chrono::steady_clock::now()});
    connection->start();
}

void SentinelLoop::tick() {
    for (const SentinelEvent& event : events_.advance(sentinel_.view())) {
        log_notice("Sentinel: {} {}", event.channel, event.message);
        for (const Accepted& one : accepted_)
            if (const auto connection = one.connection.lock()) connection->publish(event);
    }
    if (const Time now = std::chrono::steady_clock::now(); now >= next_sweep_) sweep(now);
    timer_.expires_after(kTick);
    timer_.async_wait([this](const IoError& error) {
        if (!error) tick();
    });
}

void SentinelLoop::sweep(Time now) {
    next_sweep_ = now + kSweepInterval;
    std::erase_if(accepted_, [now](const Accepted& one) {
        const auto connection = one.connection.lock();
        if (connection && !connection->is_admitted() && now - one.when > kLoginTimeout) connection->close();
        return connection == nullptr;
    });
    if (sentinel_.disconnect_stranded_clients() != 0)
        stranded_.say(
            "This node reaches no quorum, and disconnects its clients so that they look for the primary");
}

}  // namespace torc
