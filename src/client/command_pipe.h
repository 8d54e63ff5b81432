// Pipelines commands to one server. A lost connection is ErrorKind::io, and the pipe is useless afterwards.
//
// Thread rule: one thread at a time, which blocks on the network.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/server_socket.h"
#include "resp/reply_tree.h"

namespace torc {

struct Login {
    std::string user, password;  // an empty user is the default user

    /// Returns the AUTH command, whose words point into this object.
    std::vector<std::string_view> command() const;
};

class CommandPipe {
  public:
    using Words = std::vector<std::string_view>;

    /// The pipe fails if a reply is still incomplete after `max_reply_bytes`.
    explicit CommandPipe(ServerSocket socket, size_t max_reply_bytes = SIZE_MAX)
        : socket_(std::move(socket)), max_reply_bytes_(max_reply_bytes) {}

    /// The caller may read and write it while no reply is outstanding.
    ServerSocket& socket() { return socket_; }

    // ---- These calls flush() first, and then wait for their own replies.

    /// Does nothing if the password is empty. An error reply is ErrorKind::refused.
    Result<void> log_in(const Login& login);
    /// Names the connection as the `torc` tool's, to which every port of a Torc node shows the whole cluster.
    /// Call it after log_in(). It ignores an error reply.
    Result<void> introduce_tool();
    /// Does nothing if the database is known to be selected. An error reply is ErrorKind::refused.
    Result<void> select(int64_t db);
    /// Returns the parsed reply. An error reply is ErrorKind::refused, with its text as the message.
    Result<ReplyTree> call(const Words& words);
    /// Returns the encoded reply, which may be an error reply.
    Result<std::string> ask(const Words& words);
    Result<std::vector<std::string>> ask_all(const std::vector<Words>& commands);

    // ---- A stream of commands, of whose replies only the errors matter.

    /// Sends commands in batches. The server works on one batch while the caller builds the next.
    Result<void> send(std::span<const std::string_view> words);
    Result<void> send(std::initializer_list<std::string_view> words) { return send(std::span(words)); }
    /// Waits for all replies.
    Result<void> flush();
    uint64_t sent() const { return sent_; }
    /// Returns the number of error replies to send(), including those within the reply to an EXEC.
    uint64_t refused() const { return refused_; }
    /// Returns the first of them, followed by its command's name and first argument: `ERR no (SET "key")`.
    const std::string& first_refusal() const { return first_refusal_; }
    /// The function receives each of them in that form.
    void on_refusal(std::function<void(std::string_view)> handler) { on_refusal_ = std::move(handler); }

    // ---- One batch, for a caller that must know how far it got if the connection fails.

    struct Answers {
        std::vector<ReplyTree> replies;  // fewer than there were commands if the connection has failed
        enum class Failure : uint8_t { none, writing, reading } failure = Failure::none;
    };
    /// Only buffers the command.
    void add(std::span<const std::string_view> words);
    void add(std::initializer_list<std::string_view> words) { add(std::span(words)); }
    /// Sets the socket's timeout, sends the buffered commands, reads their replies, and frees the buffers.
    Answers exchange(ServerSocket::Time timeout);

  private:
    Result<void> write_out();
    Result<std::string_view> read_reply();
    Result<void> read_replies();
    void count_refusals(std::string_view reply);
    std::string answered_command();

    ServerSocket socket_;
    size_t max_reply_bytes_;
    std::optional<int64_t> db_ = 0;  // unknown after the caller has sent a SELECT of its own
    std::string out_;
    Buffer in_;
    std::string written_;          // the last commands that were written, to name those that are refused
    size_t written_at_ = 0;        // the offset of a command in written_
    uint64_t written_number_ = 0;  // the number of commands that were sent before that one
    size_t waiting_ = 0;           // commands without a reply
    size_t unwritten_ = 0;         // those of them that are still in out_
    uint64_t sent_ = 0, refused_ = 0;
    std::string first_refusal_;
    std::vector<std::string>* asked_ = nullptr;  // collects the replies during ask_all()
    std::function<void(std::string_view)> on_refusal_;
};

/// Returns the text of an encoded error reply, without its mark and its line end.
inline std::string_view error_text_of(std::string_view reply) {
    return reply.substr(1, reply.size() - 3);
}

/// True if the text of INFO is that of a cluster node, even on a port that poses as a standalone Redis.
inline bool is_cluster_info(std::string_view info) {
    return info.contains("cluster_enabled:1") || info.contains("\ncluster_id:");
}

/// Returns an integer field from the text of INFO, or 0 if the field is missing.
int64_t info_number(std::string_view info, std::string_view field);

}  // namespace torc
