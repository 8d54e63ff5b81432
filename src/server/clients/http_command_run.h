// Runs the commands that an HTTP answer needs (http/message.h), through a connection inside of the process:
// so they are permitted, counted and bounded as any client's, and the HTTP thread waits for nothing.
//
// Thread rule: the HTTP loop's thread. It lives until it has answered.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "commands/client_state.h"
#include "http/message.h"
#include "server/io/asio.h"

namespace torc {

class HttpCommandRun : public std::enable_shared_from_this<HttpCommandRun> {
  public:
    static constexpr std::chrono::seconds kTimeout{15};
    static constexpr size_t kMaxReplyBytes = 16 << 20;
    /// Gives an I/O thread a connected socket and the facts about it.
    using Adopt = std::function<void(int fd, std::unique_ptr<ClientState> client)>;
    using Done = std::function<void(HttpResponse response)>;

    HttpCommandRun(asio::io_context& context, Done done);

    /// `sign_in`: the connection's first command. `visitor`: for whom it is.
    void start(const Adopt& adopt, const ClientState& visitor, const std::vector<std::string>& sign_in,
               HttpCommands batch);

  private:
    void send(const std::vector<std::string>& sign_in);
    void read();
    void on_input();
    void next(HttpOutcome outcome);
    void finish(HttpResponse response);

    StreamSocket socket_;
    LoopTimer timer_;
    Done done_;
    HttpCommands batch_;
    std::string output_, input_;
    std::vector<std::string> replies_;
    size_t unasked_ = 0;  // replies to what signs in
    size_t read_ = 0;     // of the input
    bool ended_ = false;
    char chunk_[64 << 10];
};

}  // namespace torc
