#include "client/command_pipe.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/text/ascii.h"
#include "base/tool_name.h"
#include "resp/reply_reader.h"

namespace torc {
namespace {

/// A batch is large enough to keep the server busy, and small enough to be answered quickly.
constexpr size_t kMaxBatchBytes = 1 << 20, kMaxBatchCommands = 1000;
constexpr size_t kReadBytes = 64 << 10;
constexpr size_t kMaxCountBytes = 1 + 20 + 2;

char* write_line_end(char* to) {
    *to++ = '\r';
    *to++ = '\n';
    return to;
}

char* write_count(char* to, char kind, size_t count) {
    *to = kind;
    return write_line_end(std::to_chars(to + 1, to + kMaxCountBytes, count).ptr);
}

}  // namespace

std::vector<std::string_view> Login::command() const {
    std::vector<std::string_view> words = {"AUTH", user, password};
    if (user.empty()) words.erase(words.begin() + 1);
    return words;
}

/// Encodes in place rather than with append_command(), because every command of a replication stream passes
/// here.
void CommandPipe::add(std::span<const std::string_view> words) {
    size_t max_bytes = kMaxCountBytes;
    for (const std::string_view word : words) max_bytes += kMaxCountBytes + word.size() + 2;
    out_.resize_and_overwrite(out_.size() + max_bytes, [&, had = out_.size()](char* begin, size_t) {
        char* to = write_count(begin + had, '*', words.size());
        for (const std::string_view word : words)
            to = write_line_end(std::copy_n(word.data(), word.size(), write_count(to, '$', word.size())));
        return static_cast<size_t>(to - begin);
    });
    if (words.size() == 2 && word_is(words[0], "select")) db_.reset();
    ++sent_;
    ++waiting_;
    ++unwritten_;
}

Result<void> CommandPipe::send(std::span<const std::string_view> words) {
    add(words);
    if (unwritten_ < kMaxBatchCommands && out_.size() < kMaxBatchBytes) return {};
    if (auto read = read_replies(); !read) return read;
    return write_out();
}

Result<void> CommandPipe::flush() {
    if (auto written = write_out(); !written) return written;
    return read_replies();
}

Result<void> CommandPipe::write_out() {
    if (unwritten_ == 0) return {};
    if (auto written = socket_.write(out_); !written) return written;
    if (waiting_ == unwritten_) {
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

/// The reply is valid until the next call.
Result<std::string_view> CommandPipe::read_reply() {
    size_t size = 0;
    while ((size = reply_size(in_.view())) == 0) {
        if (in_.size() > max_reply_bytes_) return fail(ErrorKind::io, "the server's reply is too large");
        const auto got = socket_.read({in_.prepare(kReadBytes), kReadBytes});
        if (!got) return fail(got.error());
        in_.commit(*got);
    }
    const std::string_view reply = in_.view().substr(0, size);
    in_.consume(size);
    --waiting_;
    return reply;
}

/// Reads the replies to all commands that have been written.
Result<void> CommandPipe::read_replies() {
    while (waiting_ > unwritten_) {
        const auto reply = read_reply();
        if (!reply) return fail(reply.error());
        if (asked_ != nullptr)
            asked_->emplace_back(*reply);
        else
            count_refusals(*reply);
    }
    return {};
}

void CommandPipe::count_refusals(std::string_view reply) {
    if (reply.starts_with('*')) {
        reply.remove_prefix(reply.find("\r\n") + 2);
        for (size_t size = reply_size(reply); size != 0; size = reply_size(reply)) {
            if (reply.starts_with('-')) count_refusals(reply.substr(0, size));
            reply.remove_prefix(size);
        }
    } else if (reply.starts_with('-')) {
        const std::string text = fmt::format("{} ({})", error_text_of(reply), answered_command());
        if (++refused_ == 1) first_refusal_ = text;
        if (on_refusal_) on_refusal_(text);
    }
}

/// Returns the name and the first argument of the command whose reply was read last.
std::string CommandPipe::answered_command() {
    constexpr size_t kMaxShownBytes = 512;
    const std::string_view written = written_;
    for (; written_number_ + 1 < sent_ - waiting_; ++written_number_)
        written_at_ += reply_size(written.substr(written_at_));
    ReplyReader command(written.substr(written_at_));
    const auto next_word = [&command] { return command.next().value().text.substr(0, kMaxShownBytes); };
    const size_t words = command.next().value().count;
    std::string name(next_word());
    std::ranges::replace_if(name, [](char c) { return c < ' '; }, '?');
    return words == 1 ? name : fmt::format("{} {:?}", name, next_word());
}

Result<std::vector<std::string>> CommandPipe::ask_all(const std::vector<Words>& commands) {
    Result<void> done = flush();
    std::vector<std::string> replies;
    asked_ = &replies;
    for (const Words& words : commands)
        if (done) done = send(words);
    if (done) done = flush();
    asked_ = nullptr;
    if (!done) return fail(done.error());
    return replies;
}

Result<std::string> CommandPipe::ask(const Words& words) {
    auto replies = ask_all({words});
    if (!replies) return fail(replies.error());
    return std::move(replies->front());
}

Result<ReplyTree> CommandPipe::call(const Words& words) {
    const auto reply = ask(words);
    if (!reply) return fail(reply.error());
    if (reply->starts_with('-')) return fail(ErrorKind::refused, std::string(error_text_of(*reply)));
    return reply_tree(*reply);
}

Result<void> CommandPipe::log_in(const Login& login) {
    if (login.password.empty()) return {};
    const auto reply = call(login.command());
    return reply ? Result<void>() : fail(reply.error());
}

Result<void> CommandPipe::introduce_tool() {
    const auto reply =
        ask({"HELLO", "2", "SETNAME", kToolClientName});  // unlike CLIENT, it needs no permission
    return reply ? Result<void>() : fail(reply.error());
}

Result<void> CommandPipe::select(int64_t db) {
    if (db_ == db) return {};
    const std::optional<int64_t> before = db_;
    const auto reply = call({"SELECT", std::to_string(db)});
    db_ = reply ? db : before;
    if (reply) return {};
    if (reply.error().kind == ErrorKind::io) return fail(reply.error());
    return fail(ErrorKind::refused,
                fmt::format("there are keys in database {}, which the server refuses to select: {}", db,
                            reply.error().message));
}

CommandPipe::Answers CommandPipe::exchange(ServerSocket::Time timeout) {
    socket_.set_timeout(timeout);
    Answers answers;
    unwritten_ = 0;
    if (!socket_.write(std::exchange(out_, {}))) answers.failure = Answers::Failure::writing;
    while (waiting_ != 0 && answers.failure == Answers::Failure::none) {
        if (const auto reply = read_reply())
            answers.replies.push_back(reply_tree(*reply));
        else
            answers.failure = Answers::Failure::reading;
    }
    // A late reply must not pass for that of a later command.
    if (answers.failure != Answers::Failure::none) socket_.shut_down();
    waiting_ = 0;
    in_.release();
    return answers;
}

int64_t info_number(std::string_view info, std::string_view field) {
    const std::string label = fmt::format("\n{}:", field);
    int64_t value = 0;
    if (const size_t at = info.find(label); at != std::string_view::npos)
        std::from_chars(info.data() + at + label.size(), info.data() + info.size(), value);
    return value;
}

}  // namespace torc
