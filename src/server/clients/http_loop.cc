#include "server/clients/http_loop.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/beast/core/basic_stream.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <map>
#include <optional>
#include <string_view>

#include "base/config/config.h"
#include "base/random/secure_random.h"
#include "node/node.h"
#include "server/io/thread_name.h"

namespace torc {
namespace {

namespace beast = boost::beast;
namespace http = boost::beast::http;

/// Returns the status for a request that can't be read, or 0 if the connection has ended.
unsigned status_of(const IoError& error) {
    if (error == http::error::end_of_stream || error == http::error::partial_message) return 0;
    if (error == http::error::body_limit) return 413;
    if (error == http::error::header_limit || error == http::error::buffer_overflow) return 431;
    if (error == http::error::bad_version) return 505;
    return error.category() == http::make_error_code(http::error::bad_method).category() ? 400 : 0;
}

std::string text_of(beast::string_view view) {
    return {view.data(), view.size()};
}

HttpRequest plain_request(const http::request<http::string_body>& message) {
    HttpRequest request;
    request.method = message.method() == http::verb::head ? "GET" : text_of(message.method_string());
    request.target = text_of(message.target());
    request.host = text_of(message[http::field::host]);
    request.origin = text_of(message[http::field::origin]);
    request.authorization = text_of(message[http::field::authorization]);
    request.token = text_of(message["X-Torc-Token"]);
    request.body = message.body();
    return request;
}

}  // namespace

/// One connection: requests one after the other. It lives as long as a handler of its own is under way.
class HttpLoop::Visit : public std::enable_shared_from_this<Visit> {
  public:
    Visit(HttpLoop& loop, int fd, std::unique_ptr<ClientState> client)
        : loop_(loop),
          stream_(StreamSocket(loop.context_.get_executor(), stream_protocol_of(fd), fd)),
          input_(kMaxHeaderBytes + kMaxBodyBytes),
          client_(std::move(client)) {}
    ~Visit() { stop_waiting(); }

    /// The peer's address without the port.
    std::string_view host() const {
        return std::string_view(client_->address).substr(0, client_->address.rfind(':'));
    }

    /// The connection must be waiting for its peer.
    void close() {
        stop_waiting();
        is_closed_ = true;
        stream_.close();
    }

    void read() {
        wait_for_peer();
        parser_.emplace();
        parser_->header_limit(kMaxHeaderBytes);
        parser_->body_limit(kMaxBodyBytes);
        stream_.expires_after(kTimeout);
        http::async_read(
            stream_, input_, *parser_,
            [self = shared_from_this()](const IoError& error, size_t) { self->on_request(error); });
    }

  private:
    void wait_for_peer() {
        stop_waiting();
        if (!is_closed_) place_ = loop_.waiting_.insert(loop_.waiting_.end(), this);
    }
    void stop_waiting() {
        if (place_) loop_.waiting_.erase(*place_);
        place_.reset();
    }

    void on_request(const IoError& error) {
        if (is_closed_) return;
        if (error) {
            keeps_alive_ = is_head_ = false;
            const unsigned status = status_of(error);
            if (status != 0) send(plain_answer(status, "The HTTP request is malformed or too large"));
            return;
        }
        keeps_alive_ = parser_->get().keep_alive();
        is_head_ = parser_->get().method() == http::verb::head;
        const HttpRequest request = plain_request(parser_->get());
        HttpOutcome outcome = loop_.site_.answer(request, *client_);
        if (auto* response = std::get_if<HttpResponse>(&outcome)) return send(std::move(*response));
        run_commands(request, std::get<HttpCommands>(std::move(outcome)));
    }

    void run_commands(const HttpRequest& request, HttpCommands batch) {
        if (loop_.command_runs_ >= kMaxCommandRuns)
            return send(plain_answer(503, "Too many requests are under way: try again"));
        stop_waiting();
        ++loop_.command_runs_;
        const auto done = [self = shared_from_this()](HttpResponse response) {
            --self->loop_.command_runs_;
            self->send(std::move(response));
        };
        std::make_shared<HttpCommandRun>(loop_.context_, done)
            ->start(loop_.adopt_, *client_, HttpSite::sign_in(request), std::move(batch));
    }

    void send(HttpResponse answer) {
        wait_for_peer();
        output_ = {};
        output_.result(answer.status);
        output_.set(http::field::content_type, answer.type);
        output_.set(http::field::cache_control, "no-store");
        output_.set("X-Content-Type-Options", "nosniff");
        for (const auto& [name, value] : answer.headers) output_.set(name, value);
        output_.keep_alive(keeps_alive_);
        output_.content_length(answer.body.size());
        if (!is_head_) output_.body() = std::move(answer.body);
        stream_.expires_after(kTimeout);
        http::async_write(stream_, output_, [self = shared_from_this()](const IoError& error, size_t) {
            if (error) return;
            if (self->keeps_alive_) return self->read();
            self->end();
        });
    }

    /// Discards the peer's input for a moment, because closing at once would reset the connection and lose
    /// the response.
    void end() {
        IoError ignored;
        (void)stream_.socket().shutdown(StreamSocket::shutdown_send, ignored);
        stream_.expires_after(std::chrono::seconds(1));
        drop_rest();
    }
    void drop_rest() {
        stream_.async_read_some(asio::buffer(rest_),
                                [self = shared_from_this()](const IoError& error, size_t) {
                                    if (!error) self->drop_rest();
                                });
    }

    HttpLoop& loop_;
    beast::basic_stream<asio::generic::stream_protocol, IoExecutor> stream_;
    beast::flat_buffer input_;
    std::optional<http::request_parser<http::string_body>> parser_;
    http::response<http::string_body> output_;
    const std::unique_ptr<ClientState> client_;
    std::optional<std::list<Visit*>::iterator> place_;  // in loop_.waiting_
    bool is_closed_ = false;
    bool keeps_alive_ = false;
    bool is_head_ = false;
    char rest_[1024];
};

HttpLoop::HttpLoop(Node& node, HttpCommandRun::Adopt adopt)
    : site_(
          node.view(), [&node] { return node.why_not_ready(); }, secure_random_hex(16)),
      adopt_(std::move(adopt)),
      listener_(
          context_, [this](int fd, std::unique_ptr<ClientState> client) { accept(fd, std::move(client)); },
          [&node] { return static_cast<int>(node.config().live.tcp_keepalive_seconds.load()); }) {}

HttpLoop::~HttpLoop() = default;

Result<void> HttpLoop::open(const Listener::Options& options) {
    return listener_.open(options);
}

void HttpLoop::run() {
    name_this_thread("torc-http");
    listener_.start();
    context_.run();
}

void HttpLoop::stop() {
    context_.stop();
}

void HttpLoop::accept(int fd, std::unique_ptr<ClientState> client) {
    if (waiting_.size() + command_runs_ >= kMaxConnections) close_one_waiting();
    std::make_shared<Visit>(*this, fd, std::move(client))->read();
}

/// Takes the longest wait of the host with the most connections: a flood from one host displaces only itself.
void HttpLoop::close_one_waiting() {
    std::map<std::string_view, size_t> per_host;
    for (const Visit* visit : waiting_) ++per_host[visit->host()];
    const auto oldest_of_busiest =
        std::ranges::max_element(waiting_, {}, [&](const Visit* visit) { return per_host[visit->host()]; });
    (*oldest_of_busiest)->close();
}

}  // namespace torc
