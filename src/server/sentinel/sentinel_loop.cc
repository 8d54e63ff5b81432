#include "server/sentinel/sentinel_loop.h"

#include <sys/socket.h>

#include <array>
#include <atomic>
#include <memory>
#include <utility>

#include "base/config/config.h"
#include "base/io/log.h"
#include "commands/connection/client_name.h"
#include "sentinel/sentinel_session.h"
#include "server/io/asio.h"
#include "server/io/socket_facts.h"
#include "server/io/thread_name.h"
#include "tls/tls_channel.h"

namespace torc {
namespace {

std::string own_end_of(int fd) {
    sockaddr_storage address{};
    socklen_t length = sizeof address;
    return ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) == 0 ? host_text(address) : "";
}

}  // namespace

/// The socket of one Sentinel connection, plain or TLS. It lives as long as a read or a write is under way.
///
/// It doesn't read while it writes, so a client that takes no replies can't make it buffer more than those of
/// one read. A subscriber with kMaxUnsentBytes of messages waiting is disconnected.
///
/// Thread rule: the Sentinel loop's thread.
class SentinelConnection : public std::enable_shared_from_this<SentinelConnection> {
  public:
    static constexpr size_t kMaxUnsentBytes = 1 << 20;

    /// `tls`: null for a plain connection. It counts itself in `living`, which must outlive it.
    SentinelConnection(StreamSocket socket, std::unique_ptr<TlsChannel> tls, SentinelHost& host,
                       SentinelClient client, std::atomic<int64_t>& living);
    ~SentinelConnection() { --living_; }

    void start() { read(); }
    void publish(const SentinelEvent& event);
    void close();
    /// The client has finished the TLS handshake and given the password, where those are needed.
    bool is_admitted() const;

  private:
    void read();
    void on_input(std::string_view bytes);
    void proceed();

    StreamSocket socket_;
    const std::unique_ptr<TlsChannel> tls_;
    SentinelSession session_;
    std::atomic<int64_t>& living_;
    Buffer input_, sending_;
    std::array<char, 2048> chunk_{};
    bool is_reading_ = false;
};

SentinelConnection::SentinelConnection(StreamSocket socket, std::unique_ptr<TlsChannel> tls,
                                       SentinelHost& host, SentinelClient client,
                                       std::atomic<int64_t>& living)
    : socket_(std::move(socket)), tls_(std::move(tls)), session_(host, std::move(client)), living_(living) {
    ++living_;
}

bool SentinelConnection::is_admitted() const {
    return session_.is_authenticated() && (!tls_ || tls_->state() != TlsChannel::State::handshake);
}

void SentinelConnection::close() {
    IoError ignored;
    (void)socket_.close(ignored);
}

void SentinelConnection::publish(const SentinelEvent& event) {
    session_.publish(event);
    if (session_.output().size() > kMaxUnsentBytes) return close();
    proceed();
}

void SentinelConnection::read() {
    is_reading_ = true;
    socket_.async_read_some(asio::buffer(chunk_),
                            [self = shared_from_this()](const IoError& error, size_t bytes) {
                                self->is_reading_ = false;
                                if (error) return self->close();
                                self->on_input({self->chunk_.data(), bytes});
                            });
}

void SentinelConnection::on_input(std::string_view bytes) {
    (tls_ ? tls_->incoming() : input_).append(bytes);
    if (tls_ && tls_->shake_hands() == TlsChannel::State::open) tls_->open(input_);
    session_.receive(input_);
    proceed();
}

/// Sends what is waiting, and then reads on or closes.
void SentinelConnection::proceed() {
    if (!sending_.empty() || !socket_.is_open()) return;
    Buffer& output = session_.output();
    if (tls_ && !output.empty()) {
        tls_->seal(output.view());
        output.clear();
    }
    sending_.swap(tls_ ? tls_->outgoing() : output);
    if (!sending_.empty()) {
        asio::async_write(socket_, asio::buffer(sending_.data(), sending_.size()),
                          [self = shared_from_this()](const IoError& error, size_t) {
                              self->sending_.release();
                              if (error) return self->close();
                              self->proceed();
                          });
        return;
    }
    const bool tls_is_over =
        tls_ && (tls_->state() == TlsChannel::State::ended || tls_->state() == TlsChannel::State::broken);
    if (session_.is_closing() || tls_is_over) return close();
    if (!is_reading_) read();
}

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
