#include "server/clients/http_command_run.h"

#include <sys/socket.h>

#include <utility>

#include "http/reply_json.h"
#include "resp/command_text.h"

namespace torc {

HttpCommandRun::HttpCommandRun(asio::io_context& context, Done done)
    : socket_(context.get_executor()), timer_(context.get_executor()), done_(std::move(done)) {}

void HttpCommandRun::start(const Adopt& adopt, const ClientState& visitor,
                           const std::vector<std::string>& sign_in, HttpCommands batch) {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return finish(plain_answer(503, "Can't open an internal connection: too many open files"));
    socket_.assign({AF_UNIX, 0}, ends[0]);
    auto client = std::make_unique<ClientState>();
    client->is_http = true;
    client->address = visitor.address;
    client->local_address = visitor.local_address;
    client->local = visitor.local;
    client->fd = ends[1];
    client->created_ms = visitor.created_ms;
    client->last_used_ms = visitor.last_used_ms.load();
    adopt(ends[1], std::move(client));
    timer_.expires_after(kTimeout);
    timer_.async_wait([self = shared_from_this()](const IoError& error) {
        if (!error) self->finish(plain_answer(504, "The commands for this page timed out"));
    });
    batch_ = std::move(batch);
    send(sign_in);
    read();
}

void HttpCommandRun::send(const std::vector<std::string>& sign_in) {
    output_.clear();
    if (!sign_in.empty()) {
        append_command(output_, sign_in);
        append_command(output_,
                       {"CLIENT", "NO-TOUCH", "ON"});  // looking at keys keeps none of them in memory
        unasked_ = 2;
    }
    for (const auto& words : batch_.commands) append_command(output_, words);
    asio::async_write(socket_, asio::buffer(output_), [self = shared_from_this()](const IoError&, size_t) {});
}

void HttpCommandRun::read() {
    socket_.async_read_some(asio::buffer(chunk_), [self = shared_from_this()](const IoError& error,
                                                                              size_t size) {
        if (self->ended_) return;
        if (error)
            return self->finish(plain_answer(503, "The server closed the internal connection for this page"));
        self->input_.append(self->chunk_, size);
        self->on_input();
        if (!self->ended_) self->read();
    });
}

void HttpCommandRun::on_input() {
    if (input_.size() > kMaxReplyBytes)
        return finish(plain_answer(500, "The reply is too large for this page"));
    while (replies_.size() < batch_.commands.size()) {
        const auto reply = reply_as_json(std::string_view(input_).substr(read_));
        if (!reply) return;
        std::string bytes = input_.substr(read_, reply->size);
        read_ += reply->size;
        if (unasked_ == 0)
            replies_.push_back(std::move(bytes));
        else if (--unasked_ == 1 && reply->is_error)  // since its request was let in, the user has changed
            return finish(plain_answer(403, bytes));
    }
    input_.clear();
    read_ = 0;
    next(batch_.finish(std::exchange(replies_, {})));
}

void HttpCommandRun::next(HttpOutcome outcome) {
    if (auto* response = std::get_if<HttpResponse>(&outcome)) return finish(std::move(*response));
    batch_ = std::get<HttpCommands>(std::move(outcome));
    send({});
}

void HttpCommandRun::finish(HttpResponse response) {
    if (std::exchange(ended_, true)) return;
    timer_.cancel();
    IoError ignored;
    (void)socket_.close(ignored);
    std::exchange(done_, nullptr)(std::move(response));
}

}  // namespace torc
