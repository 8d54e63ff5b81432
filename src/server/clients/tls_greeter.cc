#include "server/clients/tls_greeter.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "base/time.h"
#include "server/io/thread_name.h"

namespace torc {
namespace {

constexpr size_t kHandshakeRead = 4096;
constexpr std::chrono::seconds kLookEvery{1};

}  // namespace

/// One handshake. It lives as long as a handler of its own is under way.
class TlsGreeter::Greeting : public std::enable_shared_from_this<Greeting> {
  public:
    Greeting(TlsGreeter& greeter, int fd, std::unique_ptr<ClientState> client)
        : greeter_(greeter),
          socket_(greeter.context_.get_executor(), stream_protocol_of(fd), fd),
          client_(std::move(client)),
          began_ns_(system_clock().monotonic_ns()) {}

    void start(Greetings::iterator place) {
        place_ = place;
        // The TLS state is allocated only once the peer sends something.
        socket_.async_wait(StreamSocket::wait_read, [self = shared_from_this()](const IoError& error) {
            if (self->ended_) return;
            if (error) return self->fail(error.message());
            self->channel_ = std::make_unique<TlsChannel>(self->greeter_.place_.context());
            self->read();
        });
    }
    int64_t began_ns() const { return began_ns_; }
    void drop() {
        if (std::exchange(ended_, true)) return;
        IoError ignored;
        (void)socket_.close(ignored);
    }

  private:
    void read() {
        socket_.async_read_some(asio::buffer(channel_->incoming().prepare(kHandshakeRead), kHandshakeRead),
                                [self = shared_from_this()](const IoError& error, size_t bytes) {
                                    if (self->ended_) return;
                                    if (error == asio::error::eof)
                                        return self->fail("it closed the connection");
                                    if (error) return self->fail(error.message());
                                    self->on_read(bytes);
                                });
    }

    void on_read(size_t bytes) {
        channel_->incoming().commit(bytes);
        bytes_ += bytes;
        const TlsChannel::State state = channel_->shake_hands();
        if (state == TlsChannel::State::handshake && bytes_ > kMaxBytes) return fail("too many bytes");
        Buffer& answer = channel_->outgoing();
        asio::async_write(socket_, asio::buffer(answer.data(), answer.size()),
                          [self = shared_from_this(), state](const IoError& error, size_t sent) {
                              if (self->ended_) return;
                              self->channel_->outgoing().consume(sent);
                              if (state == TlsChannel::State::broken) return self->refuse();
                              if (error) return self->fail(error.message());
                              if (state == TlsChannel::State::handshake) return self->read();
                              self->succeed();
                          });
    }

    /// The peer has been sent an alert. Its input is discarded for a while, because closing at once would
    /// reset the connection and lose the alert.
    void refuse() {
        greeter_.say_failed(client_->address, channel_->failure());
        IoError ignored;
        (void)socket_.shutdown(StreamSocket::shutdown_send, ignored);
        drop_rest();
    }
    void drop_rest() {
        socket_.async_read_some(asio::buffer(channel_->incoming().prepare(kHandshakeRead), kHandshakeRead),
                                [self = shared_from_this()](const IoError& error, size_t bytes) {
                                    if (self->ended_) return;
                                    self->bytes_ += bytes;
                                    if (!error && self->bytes_ <= kMaxBytes) return self->drop_rest();
                                    self->end();
                                });
    }

    void succeed() {
        IoError error;
        const int fd = socket_.release(error);
        if (error) return fail(error.message());
        ended_ = true;
        greeter_.place_.welcome(fd, std::move(client_), std::move(channel_));
        greeter_.greetings_.erase(place_);
    }

    void fail(const std::string& why) {
        greeter_.say_failed(client_->address, why);
        end();
    }
    void end() {
        drop();
        greeter_.greetings_.erase(place_);
    }

    TlsGreeter& greeter_;
    StreamSocket socket_;
    std::unique_ptr<ClientState> client_;
    std::unique_ptr<TlsChannel> channel_;
    const int64_t began_ns_;
    Greetings::iterator place_;
    size_t bytes_ = 0;
    bool ended_ = false;
};

TlsGreeter::TlsGreeter(Place place)
    : place_(std::move(place)),
      work_(context_.get_executor()),
      timer_(context_.get_executor()),
      trouble_(system_clock()),
      thread_([this] {
          name_this_thread("torc-tls");
          on_timer();
          context_.run();
      }) {}

TlsGreeter::~TlsGreeter() {
    stop();
}

void TlsGreeter::stop() {
    if (!thread_.joinable()) return;
    context_.stop();
    thread_.join();
    for (const auto& greeting : greetings_) greeting->drop();
    greetings_.clear();
}

void TlsGreeter::greet(int fd, std::unique_ptr<ClientState> client) {
    asio::post(context_, [this, socket = OwnedFd(fd), client = std::move(client)]() mutable {
        take(socket.release(), std::move(client));
    });
}

void TlsGreeter::take(int fd, std::unique_ptr<ClientState> client) {
    const int64_t room = place_.room();
    if (room <= 0) {
        ::close(fd);
        return place_.turned_away();
    }
    make_room(room - 1);
    greetings_.push_back(std::make_shared<Greeting>(*this, fd, std::move(client)));
    greetings_.back()->start(std::prev(greetings_.end()));
}

void TlsGreeter::make_room(int64_t room) {
    while (std::cmp_greater(greetings_.size(), std::max<int64_t>(room, 0))) {
        greetings_.front()->drop();
        greetings_.pop_front();
        place_.turned_away();
    }
}

void TlsGreeter::on_timer() {
    const int64_t timeout_ns = std::chrono::nanoseconds(kTimeout).count();
    while (!greetings_.empty() &&
           system_clock().monotonic_ns() - greetings_.front()->began_ns() > timeout_ns) {
        greetings_.front()->drop();
        greetings_.pop_front();
    }
    make_room(place_.room());  // clients may have connected to other ports
    timer_.expires_after(kLookEvery);
    timer_.async_wait([this](const IoError& error) {
        if (!error) on_timer();
    });
}

void TlsGreeter::say_failed(const std::string& address, const std::string& why) {
    trouble_.say(fmt::format("The TLS handshake with {} failed: {}", address, why));
}

}  // namespace torc
