// The far end of a connection. A test writes the replies before the client asks, so nothing has to wait.
#pragma once

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "client/server_socket.h"
#include "resp/reply_tree.h"

namespace torc {

class CannedServer {
  public:
    /// Replaces the previous connection. The socket times out at once when the replies are used up.
    ServerSocket connect(std::string_view replies = "") {
        int ends[2];
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        end_ = OwnedFd(ends[1]);
        answer(replies);
        ServerSocket socket{OwnedFd(ends[0])};
        socket.set_timeout({});
        return socket;
    }
    void answer(std::string_view replies) const {
        EXPECT_EQ(::send(end_.get(), replies.data(), replies.size(), 0),
                  static_cast<ssize_t>(replies.size()));
    }
    void stop_answering() const { ::shutdown(end_.get(), SHUT_WR); }

    /// Takes up to 4 KB of the bytes that the client has sent.
    std::string received() const {
        char bytes[4096];
        const ssize_t got = ::recv(end_.get(), bytes, sizeof bytes, MSG_DONTWAIT);
        return {bytes, static_cast<size_t>(std::max<ssize_t>(got, 0))};
    }
    /// Like received(), in the form "SET k v;GET k;".
    std::string commands() const {
        std::string text, bytes = received();
        ReplyTree command;
        for (size_t size = 0; (size = parse_reply(bytes, command)) != 0; bytes.erase(0, size)) {
            for (const ReplyTree& word : command.items) text += word.text + " ";
            text.back() = ';';
        }
        return text;
    }

    template <class T>
    static std::string error_of(const Result<T>& result) {
        return result ? "no error" : result.error().message;
    }

  private:
    OwnedFd end_;
};

}  // namespace torc
