// Many commands to a server, and how many of them it refused. One thread; the socket stays the caller's, and
// blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

class CommandPipe {
  public:
    explicit CommandPipe(int fd) : fd_(fd) {}

    /// Sent with others; the reply is looked at by the next flush() at the latest. io: the connection is
    /// gone.
    Result<void> send(std::initializer_list<std::string_view> words) {
        return send(words.begin(), words.size());
    }
    Result<void> send(const std::vector<std::string_view>& words) { return send(words.data(), words.size()); }
    /// Until all replies are here.
    Result<void> flush();
    /// One command, and its reply as it came.
    Result<std::string> ask(std::initializer_list<std::string_view> words) {
        return ask(words.begin(), words.size());
    }
    Result<std::string> ask(const std::vector<std::string_view>& words) {
        return ask(words.data(), words.size());
    }
    /// Several that go at once, and their replies. As with ask(), refusals are the caller's to see.
    Result<std::vector<std::string>> ask_together(const std::vector<std::vector<std::string_view>>& commands);

    uint64_t sent() const { return sent_; }
    /// Within the functions below: how many were answered before the one that they are told of.
    uint64_t answered() const { return sent_ - waiting_; }
    uint64_t refused() const { return refused_; }
    /// The first error reply, followed by its command's name and first argument: `ERR no (SET "key")`.
    const std::string& first_refusal() const { return first_refusal_; }
    /// Called with each reply that flush() looks at, whole.
    void on_reply(std::function<void(std::string_view)> seen) { seen_ = std::move(seen); }
    /// Called with each error reply in that form, without its '-'; also with those inside of EXEC's.
    void on_refusal(std::function<void(std::string_view)> told) { told_ = std::move(told); }
    /// For a socket with timeouts: asked each time one is over, with how many in a row are. Without it, or
    /// when it says no, the connection counts as gone.
    void wait_while(std::function<bool(int)> is_patient) { is_patient_ = std::move(is_patient); }

  private:
    bool tries_again(int& timeouts) const;
    Result<void> send(const std::string_view* words, size_t count);
    Result<std::string> ask(const std::string_view* words, size_t count);
    Result<void> write_out();
    Result<void> read_replies();
    Result<void> read_more();
    /// Where the reply that begins at `at` ends; npos: more has to come.
    size_t end_of_reply(size_t at) const;
    void look_at(size_t at, size_t end);
    std::string answered_command();

    int fd_;
    std::string out_, in_;
    std::string written_;          // commands that wait for their replies, to name those that are refused
    size_t written_at_ = 0;        // where in it the command begins ...
    uint64_t written_number_ = 0;  // ... that has this number, as answered() counts
    size_t waiting_ = 0;           // replies
    size_t unwritten_ = 0;         // of their commands: those in out_
    uint64_t sent_ = 0, refused_ = 0;
    std::string first_refusal_;
    std::vector<std::string>* asked_ = nullptr;  // takes the replies, within ask_together()
    std::function<void(std::string_view)> told_, seen_;
    std::function<bool(int)> is_patient_;
};

}  // namespace torc
