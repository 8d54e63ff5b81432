// Sends a server several commands at once and reads their replies, on a thread that may wait.
#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "resp/reply_tree.h"
#include "server/replicaof/source_socket.h"

namespace torc {

class CommandLink {
  public:
    struct Answers {
        std::vector<ReplyTree> replies;  // fewer than there were commands if the link has failed
        enum class Failure : uint8_t { none, writing, reading } failure = Failure::none;
        bool timed_out = false;
    };

    /// A reply above `longest_reply_bytes` fails the link.
    CommandLink(SourceSocket socket, size_t longest_reply_bytes)
        : socket_(std::move(socket)), longest_reply_bytes_(longest_reply_bytes) {}

    void add(std::span<const std::string_view> words);
    void add(std::initializer_list<std::string_view> words) { add(std::span(words.begin(), words.size())); }
    /// Sends the added commands. `longest` bounds each wait for the socket. A link that has failed is of no
    /// further use.
    Answers exchange(SourceSocket::Time longest);

  private:
    SourceSocket socket_;
    size_t longest_reply_bytes_;
    std::string unsent_;
    size_t commands_ = 0;  // in unsent_
};

}  // namespace torc
