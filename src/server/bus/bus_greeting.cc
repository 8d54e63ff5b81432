#include "server/bus/bus_greeting.h"

#include <fmt/format.h>
#include <netdb.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "base/io/source_address.h"
#include "base/random/secure_random.h"
#include "client/name_lookup.h"
#include "server/io/lookup_wait.h"
#include "server/io/socket_facts.h"

namespace torc {
namespace {

/// In a partition, only the end with data to send gives a link up. The other end must learn that soon: until it
/// dials again, its peer gets no answer from that thread, and so can't catch up (node/peers/source_probe.h).
constexpr int kKeepaliveSeconds = 2;
constexpr int kPatienceSeconds = 5;

constexpr std::string_view kNoAnswer = "the handshake: no answer in time";
constexpr std::string_view kNotABus =
    "the handshake: no answer in time. Is this its bus port (cluster-port), and not its client port?";

/// Why no connection came about, with what to look at where that is clear.
std::string why_unconnected(const IoError& error) {
    if (error == asio::error::operation_aborted) return "connecting: no answer in time";
    if (error != asio::error::connection_refused) return fmt::format("connecting: {}", error.message());
    return fmt::format("connecting: {}. Is that node up, and is this its bus port?", error.message());
}

BusNonce fresh_nonce() {
    BusNonce nonce;
    fill_secure_random(std::as_writable_bytes(std::span(nonce)));
    return nonce;
}

std::string address_of(const Endpoint& bus) {
    return bus.host.find(':') == std::string::npos ? fmt::format("{}:{}", bus.host, bus.port)
                                                   : fmt::format("[{}]:{}", bus.host, bus.port);
}

}  // namespace

BusGreeting::BusGreeting(BusLoop& loop, BusRole role, std::string address, BusIdentitySource identity,
                         BusLane lane, NodeId expected, Done done)
    : loop_(loop),
      role_(role),
      address_(std::move(address)),
      identity_(std::move(identity)),
      lane_(lane),
      expected_(expected),
      done_(std::move(done)),
      socket_(loop.context().get_executor()),
      lookup_done_(loop.context().get_executor()),
      deadline_(loop.context().get_executor()) {}

std::shared_ptr<BusGreeting> BusGreeting::answer(BusLoop& loop, OwnedFd fd, std::string address,
                                                 BusIdentitySource identity, Done done) {
    auto greeting = std::make_shared<BusGreeting>(loop, BusRole::acceptor, std::move(address),
                                                  std::move(identity), kControlLane, 0, std::move(done));
    IoError error;  // then the first read fails
    greeting->socket_.assign(stream_protocol_of(fd.get()), fd.get(), error);
    if (!error) fd.release();
    // From the loop, and not from in here: done() may be called.
    asio::post(loop.context(), [greeting] {
        greeting->loop_.enter_turn();
        if (greeting->done_) greeting->shake_hands();
    });
    return greeting;
}

std::shared_ptr<BusGreeting> BusGreeting::call(BusLoop& loop, const Endpoint& bus, NodeId expected,
                                               BusLane lane, BusIdentitySource identity, Done done) {
    auto greeting = std::make_shared<BusGreeting>(loop, BusRole::dialler, address_of(bus),
                                                  std::move(identity), lane, expected, std::move(done));
    asio::post(loop.context(), [greeting, bus] {
        greeting->loop_.enter_turn();
        if (greeting->done_) greeting->resolve(bus);
    });
    return greeting;
}

void BusGreeting::cancel() {
    done_ = nullptr;
    IoError ignored;
    socket_.close(ignored);
    lookup_done_.close(ignored);
    deadline_.cancel();
}

void BusGreeting::resolve(const Endpoint& bus) {
    IoError error;
    if (const auto address = asio::ip::make_address(bus.host, error); !error) {
        addresses_.emplace_back(address, bus.port);
        return connect();
    }
    const auto lookup = NameLookup::start(bus.host, std::to_string(bus.port));
    if (lookup->is_done()) return on_resolved(*lookup);
    if (const auto watched = watch_lookup(*lookup, lookup_done_); !watched)
        return fail("its name could not be resolved: " + watched.error().message);
    lookup_done_.async_wait(Descriptor::wait_read,
                            [self = shared_from_this(), lookup](const IoError& failed) {
                                self->loop_.enter_turn();
                                if (!self->done_) return;
                                if (failed)
                                    return self->fail("its name could not be resolved: " + failed.message());
                                self->on_resolved(*lookup);
                            });
}

void BusGreeting::on_resolved(const NameLookup& lookup) {
    const auto found = lookup.addresses();
    if (!found) return fail("its name could not be resolved: " + found.error().message);
    for (const addrinfo* each = *found; each != nullptr; each = each->ai_next)
        std::memcpy(addresses_.emplace_back().data(), each->ai_addr, each->ai_addrlen);
    connect();
}

/// To the first of its addresses that takes the connection.
void BusGreeting::connect() {
    const Tcp::endpoint endpoint = addresses_.front();
    addresses_.pop_front();
    deadline_.expires_after(kConnectTime);
    deadline_.async_wait([self = shared_from_this()](const IoError& error) {
        IoError ignored;
        if (!error && !self->handshake_) self->socket_.close(ignored);
    });
    const auto connected = [self = shared_from_this()](const IoError& error) {
        self->loop_.enter_turn();
        if (!self->done_) return;
        if (!error) return self->shake_hands();
        IoError ignored;
        self->socket_.close(ignored);
        if (!self->addresses_.empty()) return self->connect();
        Outcome outcome;
        outcome.failure = why_unconnected(error);
        outcome.is_port_closed = error == asio::error::connection_refused;
        self->finish(std::move(outcome));
    };
    const asio::generic::stream_protocol::endpoint peer(endpoint);
    IoError error;
    socket_.open(peer.protocol(), error);
    if (!error && !bind_to_source_address(socket_.native_handle()))
        error.assign(errno, asio::error::get_system_category());
    if (error) return asio::post(socket_.get_executor(), [connected, error] { connected(error); });
    socket_.async_connect(peer, connected);
}

void BusGreeting::shake_hands() {
    IoError ignored;
    socket_.non_blocking(true, ignored);
    set_connection_options(socket_.native_handle(), kKeepaliveSeconds);
    set_patience(socket_.native_handle(), kPatienceSeconds);
    expire_after(kHandshakeTime, role_ == BusRole::dialler ? kNotABus : kNoAnswer);
    const BusIdentity identity = identity_();
    BusHello self;
    self.node = identity.id;
    self.cluster_id = identity.cluster_id;
    self.lane = lane_;
    self.nonce = fresh_nonce();
    handshake_.emplace(role_, self, identity.secret, expected_, identity.gate,
                       peer_is_on_this_machine(socket_.native_handle()));
    const TlsContexts* const tls = loop_.bus_tls();
    if (tls == nullptr) return step();
    tls_ = std::make_unique<TlsChannel>(role_ == BusRole::dialler ? tls->for_connecting() : tls->for_accepting_peers());
    step_tls();
}

/// Until TLS stands; the bus' own handshake goes through it.
void BusGreeting::step_tls() {
    const TlsChannel::State state = tls_->shake_hands();
    const bool sent = send(tls_->outgoing());
    if (state == TlsChannel::State::broken) return fail(fmt::format("the TLS handshake: {}", tls_->failure()));
    if (!sent) return fail("the TLS handshake: the peer is not reading, or has disconnected");
    if (state == TlsChannel::State::handshake && bytes_read_ < kMaxTlsBytes) return read();
    if (state == TlsChannel::State::handshake) return fail("the TLS handshake: too many bytes");
    bytes_read_ = 0;
    tls_->open(input_);
    step();
}

void BusGreeting::step() {
    const BusHandshake::State state = handshake_->step(input_, output_);
    const bool sent = send_output();
    if (state == BusHandshake::State::failed) return fail(handshake_->failure(), handshake_->reason());
    if (!sent) return fail("the handshake: the peer is not reading, or has disconnected");
    if (state == BusHandshake::State::done) return succeed();
    if (bytes_read_ >= kMaxBytes) return fail("the handshake: too many bytes", BusRefusal::malformed);
    read();
}

void BusGreeting::read() {
    const bool is_tls_coming = tls_ && tls_->state() == TlsChannel::State::handshake;
    const size_t bytes = (is_tls_coming ? kMaxTlsBytes : kMaxBytes) - bytes_read_;
    Buffer& into = tls_ ? tls_->incoming() : input_;
    socket_.async_read_some(
        asio::buffer(into.prepare(bytes), bytes),
        [self = shared_from_this()](const IoError& error, size_t read) { self->on_read(error, read); });
}

void BusGreeting::on_read(const IoError& error, size_t bytes) {
    loop_.enter_turn();
    if (!done_) return;
    if (error)
        return fail(error == asio::error::eof ? "the handshake: the peer closed the connection"
                                              : fmt::format("the handshake: {}", error.message()));
    bytes_read_ += bytes;
    read_ns_ = loop_.clock().monotonic_ns();
    if (!tls_) {
        input_.commit(bytes);
        return step();
    }
    tls_->incoming().commit(bytes);
    if (tls_->state() == TlsChannel::State::handshake) return step_tls();
    if (tls_->open(input_) == TlsChannel::State::open) return step();
    // Also where the other end refuses this one's certificate, which it tells behind its own handshake.
    fail(tls_->failure().empty() ? "the handshake: the peer closed the connection"
                                 : fmt::format("the TLS handshake: {}", tls_->failure()));
}

// A few hundred bytes into a fresh connection: they fit the kernel's buffer, or something is wrong with it.
bool BusGreeting::send_output() {
    if (!tls_) return send(output_);
    tls_->seal(output_.view());
    output_.clear();
    return send(tls_->outgoing());
}

bool BusGreeting::send(Buffer& bytes) {
    if (bytes.empty()) return true;
    IoError error;
    const size_t taken = socket_.send(asio::buffer(bytes.data(), bytes.size()), 0, error);
    const bool all = !error && taken == bytes.size();
    bytes.clear();
    return all;
}

void BusGreeting::expire_after(std::chrono::milliseconds time, std::string_view failure) {
    deadline_.expires_after(time);
    deadline_.async_wait([self = shared_from_this(), failure](const IoError& error) {
        if (error || !self->done_) return;
        self->loop_.enter_turn();
        if (self->done_) self->fail(std::string(failure));
    });
}

void BusGreeting::succeed() {
    if (loop_.is_held()) {
        return loop_.after_hold([self = shared_from_this()] {
            if (self->done_) self->succeed();
        });
    }
    Outcome outcome;
    BusConnection& connection = outcome.connection.emplace();
    IoError error;
    connection.fd = OwnedFd(socket_.release(error));
    if (error) return fail(error.message());
    connection.tls = std::move(tls_);
    connection.peer = handshake_->peer().node;
    connection.lane = handshake_->peer().lane;
    connection.dialled = role_ == BusRole::dialler;
    connection.version = handshake_->version();
    connection.input = std::move(input_);
    connection.read_ns = read_ns_;
    connection.address = address_;
    finish(std::move(outcome));
}

void BusGreeting::fail(std::string failure, BusRefusal refusal) {
    Outcome outcome;
    outcome.failure = std::move(failure);
    outcome.refusal = refusal;
    if (refusal == BusRefusal::stranger) {
        const BusHello& peer = handshake_->peer();
        if (peer.cluster_id != 0 && peer.cluster_id != identity_().cluster_id) outcome.stranger = peer.node;
    }
    finish(std::move(outcome));
}

void BusGreeting::finish(Outcome outcome) {
    const Done done = std::exchange(done_, nullptr);
    cancel();
    done(std::move(outcome));
}

}  // namespace torc
