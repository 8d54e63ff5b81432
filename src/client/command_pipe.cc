#include "client/command_pipe.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include "resp/reply_reader.h"

namespace torc {
namespace {

/// On their way at once: enough to keep the server busy, and no more than it answers in a moment.
constexpr size_t kMostBytes = 1 << 20, kMostCommands = 1000;
constexpr size_t kReadBytes = 64 << 10;

std::unexpected<Error> gone(std::string_view why) {
    return fail(ErrorKind::io, fmt::format("the connection to the server was lost: {}", why));
}

constexpr size_t kMostCountBytes = 1 + 20 + 2;

char* write_line_end(char* to) {
    *to++ = '\r';
    *to++ = '\n';
    return to;
}

char* write_count(char* to, char kind, size_t count) {
    *to = kind;
    return write_line_end(std::to_chars(to + 1, to + kMostCountBytes, count).ptr);
}

/// Reads back what write_count() wrote.
size_t take_count(std::string_view& from) {
    size_t count = 0;
    std::from_chars(from.data() + 1, from.data() + from.size(), count);
    from.remove_prefix(from.find('\n') + 1);
    return count;
}

std::string_view take_bulk(std::string_view& from) {
    const size_t size = take_count(from);
    const std::string_view word = from.substr(0, size);
    from.remove_prefix(size + 2);
    return word;
}

}  // namespace

Result<void> CommandPipe::send(const std::string_view* words, size_t count) {
    size_t most_bytes = kMostCountBytes;
    for (size_t i = 0; i < count; ++i) most_bytes += kMostCountBytes + words[i].size() + 2;
    out_.resize_and_overwrite(out_.size() + most_bytes, [&, had = out_.size()](char* begin, size_t) {
        char* to = write_count(begin + had, '*', count);
        for (size_t i = 0; i < count; ++i)
            to = write_line_end(
                std::copy_n(words[i].data(), words[i].size(), write_count(to, '$', words[i].size())));
        return static_cast<size_t>(to - begin);
    });
    ++waiting_;
    ++sent_;
    if (++unwritten_ < kMostCommands && out_.size() < kMostBytes) return {};
    // The server works on these while the next are put together.
    if (auto read = read_replies(); !read) return read;
    return write_out();
}

/// After a call that has failed.
bool CommandPipe::tries_again(int& timeouts) const {
    if (errno != EAGAIN) return errno == EINTR;
    if (is_patient_ && is_patient_(++timeouts)) return true;
    errno = ETIMEDOUT;
    return false;
}

Result<void> CommandPipe::write_out() {
    std::string_view rest = out_;
    for (int timeouts = 0; !rest.empty();) {
        const ssize_t sent = ::send(fd_, rest.data(), rest.size(), MSG_NOSIGNAL);
        if (sent < 0 && tries_again(timeouts)) continue;
        if (sent <= 0) return gone(std::strerror(errno));
        rest.remove_prefix(static_cast<size_t>(sent));
        timeouts = 0;
    }
    if (written_.empty()) {
        written_.swap(out_);
        written_at_ = 0;
        written_number_ = sent_ - unwritten_;
    } else {
        written_ += out_;
    }
    out_.clear();
    unwritten_ = 0;
    return {};
}

Result<void> CommandPipe::read_more() {
    const size_t had = in_.size();
    in_.resize(had + kReadBytes);
    ssize_t got = -1;
    int timeouts = 0;
    do got = ::recv(fd_, in_.data() + had, kReadBytes, 0);
    while (got < 0 && tries_again(timeouts));
    in_.resize(had + static_cast<size_t>(got > 0 ? got : 0));
    if (got > 0) return {};
    return gone(got == 0 ? "it was closed" : std::strerror(errno));
}

size_t CommandPipe::end_of_reply(size_t at) const {
    const size_t size = reply_size(std::string_view(in_).substr(at));
    return size == 0 ? std::string::npos : at + size;
}

/// Name and first argument of the command whose reply is being looked at.
std::string CommandPipe::answered_command() {
    constexpr size_t kMostShownBytes = 512;
    std::string_view rest = std::string_view(written_).substr(written_at_);
    for (; written_number_ < answered(); ++written_number_)
        for (size_t words = take_count(rest); words > 0; --words) take_bulk(rest);
    written_at_ = written_.size() - rest.size();
    const size_t words = take_count(rest);
    std::string name(take_bulk(rest).substr(0, kMostShownBytes));
    std::ranges::replace_if(name, [](char c) { return c < ' '; }, '?');
    return words == 1 ? name : fmt::format("{} {:?}", name, take_bulk(rest).substr(0, kMostShownBytes));
}

/// A whole reply.
void CommandPipe::look_at(size_t at, size_t end) {
    if (in_[at] == '*')
        for (size_t next = in_.find("\r\n", at) + 2; next < end; next = end_of_reply(next))
            if (in_[next] == '-') look_at(next, end_of_reply(next));
    if (in_[at] != '-') return;
    const std::string text =
        fmt::format("{} ({})", std::string_view(in_).substr(at + 1, end - at - 3), answered_command());
    if (++refused_ == 1) first_refusal_ = text;
    if (told_) told_(text);
}

Result<void> CommandPipe::flush() {
    if (auto written = write_out(); !written) return written;
    return read_replies();
}

/// Of all that has been written.
Result<void> CommandPipe::read_replies() {
    size_t at = 0;
    for (; waiting_ > unwritten_; --waiting_) {
        size_t end = std::string::npos;
        while (at == in_.size() || (end = end_of_reply(at)) == std::string::npos) {
            in_.erase(0, std::exchange(at, 0));
            if (auto read = read_more(); !read) return read;
        }
        if (asked_ != nullptr) {
            asked_->push_back(in_.substr(at, end - at));
        } else {
            look_at(at, end);
            if (seen_) seen_(std::string_view(in_).substr(at, end - at));
        }
        at = end;
    }
    in_.erase(0, at);
    written_.clear();
    return {};
}

Result<std::string> CommandPipe::ask(const std::string_view* words, size_t count) {
    if (auto done = flush(); !done) return fail(done.error());
    if (auto sent = send(words, count); !sent) return fail(sent.error());
    if (auto written = write_out(); !written) return fail(written.error());
    size_t end = std::string::npos;
    while (in_.empty() || (end = end_of_reply(0)) == std::string::npos)
        if (auto read = read_more(); !read) return fail(read.error());
    --waiting_;
    written_.clear();
    std::string reply = in_.substr(0, end);
    in_.erase(0, end);
    return reply;
}

Result<std::vector<std::string>> CommandPipe::ask_together(
    const std::vector<std::vector<std::string_view>>& commands) {
    Result<void> done = flush();
    std::vector<std::string> replies;
    asked_ = &replies;
    for (const auto& command : commands)
        if (done) done = send(command);
    if (done) done = flush();
    asked_ = nullptr;
    if (!done) return fail(done.error());
    return replies;
}

}  // namespace torc
