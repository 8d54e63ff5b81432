#include "server/clients/session.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/time.h"
#include "commands/acl/login.h"
#include "node/local/clients/output_bounds.h"
#include "node/node.h"
#include "server/clients/event_loop.h"

namespace torc {
namespace {

/// Sealed at once: a few records, and as much as a socket may take.
constexpr size_t kSealedPiece = 64 << 10;
/// What an idle connection's buffer of sealed bytes may keep.
constexpr size_t kKeptSealed = 4 << 10;
/// And its buffer of requests, which can't go while a read is under way.
constexpr size_t kKeptInput = 1 << 20;

void shrink_sealed(Buffer& sealed) {
    if (sealed.empty() && sealed.capacity() > kKeptSealed) sealed.release();
}

void apply_certificate(Node& node, const TlsChannel& tls, ClientState& client) {
    const std::string field = node.config().text("tls-auth-clients-user");
    if (field == "off") return;
    using enum TlsChannel::NameField;
    login_by_certificate(node.view(), client, tls.peer_names(field == "URI" ? uri : common_name), client.created_ms);
}

}  // namespace

Session::Session(EventLoop& loop, int fd, std::unique_ptr<ClientState> state, std::unique_ptr<TlsChannel> tls)
    : loop_(loop), socket_(loop.poller(), fd, *this), tls_(std::move(tls)), open_fd_(fd) {
    // Last, when every member stands: from here on other threads may wake us.
    client_ = std::make_unique<Client>(loop.worker(), *this, std::move(state));
    if (tls_) apply_certificate(loop.node(), *tls_, client_->state());
}

Session::~Session() = default;

void Session::start() {
    if (!socket_.watch()) {
        log_warning("Closing client {} ({}): epoll can't watch it: {}", client_->state().id,
                    client_->state().address, std::strerror(errno));
        return close(true);
    }
    if (!tls_ || tls_->incoming().empty()) return arm_read();
    // Commands came with the end of the handshake.
    if (!open_sealed(0)) return;
    client_->on_input();
    after_commands();
}

void Session::arm_read() {
    if (reading_ || awaiting_turn_end_ || ended_ || closing_) return;
    // A wake-up is about to close this connection, so its buffer must not grow again.
    if (client_->state().closed_for.load(std::memory_order_relaxed) == Excess::client_memory) return;
    const bool input_ended = peer_ended_ || (tls_ && tls_->state() == TlsChannel::State::ended);
    if (client_->paused()) return input_ended ? void() : arm_read_ahead();
    if (input_ended) return on_end_of_input();
    reading_ = true;
    if (Buffer& input = client_->input(); input.empty() && input.capacity() > kKeptInput) input.release();
    try {
        socket_.read(prepare_input());
    } catch (const std::bad_alloc&) {
        reading_ = false;
        client_->close_for(Excess::client_memory);
    }
}

std::span<char> Session::prepare_input() {
    const size_t bytes = client_->read_size();
    return {(tls_ ? tls_->incoming() : client_->input()).prepare(bytes), bytes};
}

void Session::arm_read_ahead() {
    if (!client_->waits_for_reader() || !awaiting_writable_ || reader_seen_ != 0) return;
    reading_ = true;
    socket_.await_readable();
}

void Session::on_readable() {
    reading_ = false;
    if (closing_ || !client_->waits_for_reader()) return arm_read();
    const ssize_t taken = socket_.read_now(prepare_input());
    if (taken > 0) return on_read(taken);
    if (taken < 0 && taken != -EAGAIN && taken != -EINTR) return close(true);
    peer_ended_ = taken == 0;
    arm_read();
}

/// False: that was the end of the connection.
bool Session::open_sealed(size_t bytes) {
    tls_->incoming().commit(bytes);
    const bool is_broken = tls_->open(client_->input()) == TlsChannel::State::broken;
    shrink_sealed(tls_->incoming());
    if (is_broken) {
        log_at(LogLevel::verbose, "Closing client {} ({}): TLS: {}", client_->state().id, client_->state().address,
               tls_->failure());
        close(true);
    } else if (!tls_->outgoing().empty() && !awaiting_writable_ && !write_sealed()) {  // the protocol's own answers
        close(true);
    }
    return !ended_;
}

void Session::preview(std::string_view bytes) {
    if (!tls_) client_->preview(bytes);
}

void Session::on_read(ssize_t result) {
    reading_ = false;
    if (result < 0 && !client_->owes_replies()) return close(true);
    if (result <= 0) return on_end_of_input();
    const auto bytes = static_cast<size_t>(result);
    if (!tls_)
        client_->input().commit(bytes);
    else if (!open_sealed(bytes))
        return;
    const auto limit =
        loop_.node().config().live.client_query_buffer_limit_bytes.load(std::memory_order_relaxed);
    if (client_->input().size() > static_cast<size_t>(limit)) {
        client_->close_for(Excess::query_limit);
        return close(true);
    }
    client_->on_input();
    after_commands();
}

// The peer sends no more, but may still read what it asked for (`... | nc`).
void Session::on_end_of_input() {
    closing_ = true;
    if (is_answered()) close(true);
}

/// Everything is sent, and no other node is waited for.
bool Session::is_answered() const {
    return !has_unsent() && !client_->owes_replies();
}

bool Session::has_unsent() const {
    return !client_->output().empty() || (tls_ && !tls_->outgoing().empty());
}

void Session::after_commands() {
    if (ended_) return;
    if (over_output_limit()) return close(true);
    if (!awaiting_turn_end_) {
        awaiting_turn_end_ = true;
        loop_.read_after_turn(*this);
    }
}

void Session::read_on() {
    awaiting_turn_end_ = false;
    arm_read();
}

void Session::wake() {
    if (!wake_under_way_.exchange(true, std::memory_order_acq_rel)) loop_.submit(*this);
}

void Session::run() {
    // Lowered first: a wake that comes while resume() runs is about something it may not see any more.
    // An exchange, so that resume() sees the work of every thread that found the flag raised.
    wake_under_way_.exchange(false, std::memory_order_acq_rel);
    if (ended_) return retire_once();
    client_->resume();
    after_commands();
}

void Session::send() {
    if (ended_) return;
    if (over_output_limit()) return close(true);
    // A pause may have ended without a wake, at a deadline or with the log's progress.
    awaiting_writable_ ? arm_read() : write_some();
}

void Session::write_some() {
    if (!tls_ && client_->sendable() != 0) return socket_.send_soon();
    if (tls_ && !write_sealed()) return on_send_failure();
    after_write();
}

std::string_view Session::bytes_to_send() {
    return {client_->output().data(), client_->sendable()};
}

void Session::on_sent(ssize_t result, size_t offered) {
    if (result < 0) return on_send_failure();
    const auto taken = static_cast<size_t>(result);
    client_->sent(taken);
    if (taken < offered) await_writable();  // the kernel's buffer is full: trying again would only say so
    after_write();
}

/// Redis runs a whole pipeline before it sends a reply. Here a part may still be unread, or wait for the disk or
/// for other nodes. It runs although the peer has left.
void Session::on_send_failure() {
    if (client_->waits_for_reader() || client_->state().follows) return close(true);
    ::shutdown(fd(), SHUT_RDWR);  // the input ends behind what has arrived
    if (tls_) tls_->outgoing().consume(tls_->outgoing().size());
    client_->sent(client_->sendable());
    after_write();
}

void Session::after_write() {
    if (closing_ && is_answered()) return close(true);
    arm_read();
}

/// Sends as much as the socket takes. False: it's broken.
bool Session::write_sealed() {
    Buffer& sealed = tls_->outgoing();
    while (true) {
        if (sealed.empty()) {
            const size_t bytes = std::min(client_->sendable(), kSealedPiece);
            if (bytes == 0) break;
            tls_->seal({client_->output().data(), bytes});
            client_->sent(bytes);
        }
        const ssize_t taken = ::send(fd(), sealed.data(), sealed.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        if (taken > 0) sealed.consume(static_cast<size_t>(taken));
        if (taken < 0 && errno != EAGAIN && errno != EINTR) return false;
        if (!sealed.empty()) {
            await_writable();
            return true;
        }
    }
    shrink_sealed(sealed);
    return true;
}

void Session::await_writable() {
    awaiting_writable_ = true;
    socket_.await_writable();
}

void Session::on_writable() {
    awaiting_writable_ = false;
    if (client_->waits_for_reader()) reader_seen_ = 2;  // at least one whole second
    write_some();
}

bool Session::over_output_limit() {
    const OutputLimit& live = output_limit_of(loop_.node().config().live, client_->state());
    const OutputLimitWatch::Limits limits{live.hard_bytes.load(std::memory_order_relaxed),
                                          live.soft_bytes.load(std::memory_order_relaxed),
                                          live.soft_seconds.load(std::memory_order_relaxed)};
    if (limits.hard_bytes == 0 && limits.soft_bytes == 0) return false;
    const size_t unsent = client_->output().size();
    const size_t bytes = unsent - std::min(unsent, OutputBounds::kUncounted);
    const bool needs_time = limits.soft_bytes != 0 && std::cmp_greater_equal(bytes, limits.soft_bytes);
    const int64_t now_ms = needs_time ? system_clock().monotonic_ns() / 1'000'000 : 0;
    if (!output_watch_.exceeded(bytes, limits, now_ms)) return false;
    client_->close_for(Excess::output_limit);
    return true;
}

void Session::check_limits() {
    if (ended_) return;
    if (over_output_limit()) return close(true);
    if (reader_seen_ != 0 && --reader_seen_ == 0) arm_read();
    if (ended_) return;
    const int64_t timeout = loop_.node().config().live.timeout_seconds.load(std::memory_order_relaxed);
    const ClientState& state = client_->state();
    if (timeout <= 0 || state.source_epoch != 0) return;  // the followed server has nothing to say
    const int64_t now_ms = loop_.node().clock().wall_ms();
    const bool listens = state.follows || state.monitor || state.channels + state.patterns + state.shard_channels != 0;
    const bool waits_for_us = client_->paused() && !client_->waits_for_reader();
    if (listens || waits_for_us || client_->waits_elsewhere()) waited_ms_ = now_ms;
    const int64_t used_ms = std::max(waited_ms_, state.last_used_ms.load(std::memory_order_relaxed));
    if (now_ms - used_ms <= timeout * 1000) return;
    log_at(LogLevel::verbose, "Closing idle client {} ({})", client_->state().id, client_->state().address);
    close(true);
}

void Session::close(bool now) {
    if (ended_) return;
    closing_ = true;
    if (!now && has_unsent()) return;
    ended_ = true;
    open_fd_.store(-1, std::memory_order_relaxed);
    if (tls_) {
        tls_->say_goodbye();
        const Buffer& sealed = tls_->outgoing();
        (void)::send(fd(), sealed.data(), sealed.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    socket_.close();
    retire_once();
}

bool Session::peer_left() const {
    pollfd peer{open_fd_.load(std::memory_order_relaxed), POLLRDHUP, 0};
    return peer.fd < 0 || (::poll(&peer, 1, 0) > 0 && peer.revents != 0);
}

void Session::retire_once() {
    if (retired_) return;
    retired_ = true;
    loop_.retire(*this);
}

bool Session::let_go() {
    retired_ = false;
    client_.reset();  // from here on nobody wakes it
    return !wake_under_way_.load(std::memory_order_acquire);
}

}  // namespace torc
