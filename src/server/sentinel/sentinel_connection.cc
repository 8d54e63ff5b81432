#include "server/sentinel/sentinel_connection.h"

#include <utility>

namespace torc {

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

}  // namespace torc
