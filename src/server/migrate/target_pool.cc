#include "server/migrate/target_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace torc {
namespace {
namespace target_pool_cc {

using Failure = CommandPipe::Answers::Failure;

constexpr size_t kMaxIdleLinks = 64;
constexpr std::chrono::seconds kMaxIdle{10};
constexpr size_t kMaxTargetReplyBytes = 1 << 20;

void add_greeting(CommandPipe& link, const MigrateRequest& request) {
    if (!request.login.empty()) {
        std::vector<std::string_view> words = {"AUTH"};
        words.insert(words.end(), request.login.begin(), request.login.end());
        link.add(words);
    }
    link.add({"SELECT", std::to_string(request.target_db)});
}

/// Empty if all commands have succeeded.
std::string first_error(const CommandPipe::Answers& answers) {
    for (const ReplyTree& reply : answers.replies)
        if (reply.kind != '+') return target_error(reply);
    return answers.failure == Failure::none ? "" : link_error(answers);
}

}  // namespace target_pool_cc
}  // namespace

std::string link_error(const CommandPipe::Answers& answers) {
    return fmt::format("IOERR error or timeout {} to target instance",
                       answers.failure == target_pool_cc::Failure::writing ? "writing" : "reading");
}

std::string target_error(const ReplyTree& reply) {
    if (reply.kind != '-') return "ERR Target instance replied with something other than a status";
    return "ERR Target instance replied with error: " + reply.text;
}

std::expected<TargetConnection, std::string> TargetPool::open(const MigrateRequest& request) {
    using namespace target_pool_cc;
    auto idle = take_idle(request);
    if (!idle) return connect(request);
    add_greeting(idle->commands, request);
    const auto answers = idle->commands.exchange(ServerSocket::Time(request.timeout_ms));
    // The target may have closed the connection while it was idle.
    if (answers.failure != Failure::none && !idle->commands.socket().has_timed_out()) return connect(request);
    if (std::string error = first_error(answers); !error.empty()) return std::unexpected(std::move(error));
    return std::move(*idle);
}

std::expected<TargetConnection, std::string> TargetPool::connect(const MigrateRequest& request) {
    using namespace target_pool_cc;
    const ServerSocket::Time timeout(request.timeout_ms);
    // Redis notices a connection that is refused when it writes.
    const std::string no_connection = link_error({.replies = {}, .failure = Failure::writing});
    if (request.port == 0 || request.host.contains('\0')) return std::unexpected(no_connection);
    auto socket =
        ServerSocket::connect(request.host, std::to_string(request.port), {tls_(), timeout, &stop_});
    if (!socket) return std::unexpected(no_connection);
    TargetConnection link{CommandPipe(std::move(*socket), kMaxTargetReplyBytes), request.host, request.port,
                          request.login};
    add_greeting(link.commands, request);
    link.commands.add({"TORC.MIGRATE", "ID"});
    auto answers = link.commands.exchange(timeout);
    if (answers.failure == Failure::none) {
        // Any other server doesn't know the command.
        const ReplyTree& id = answers.replies.back();
        link.has_own_data = id.kind == '$' && id.text == dataset_id(node_);
        answers.replies.pop_back();
    }
    if (std::string error = first_error(answers); !error.empty()) return std::unexpected(std::move(error));
    return link;
}

std::optional<TargetConnection> TargetPool::take_idle(const MigrateRequest& request) {
    const std::lock_guard guard(mutex_);
    const auto found = std::ranges::find_if(idle_, [&](const TargetConnection& link) {
        return link.host == request.host && link.port == request.port && link.login == request.login;
    });
    if (found == idle_.end()) return std::nullopt;
    TargetConnection link = std::move(*found);
    idle_.erase(found);
    idle_count_ = idle_.size();
    return link;
}

void TargetPool::keep(TargetConnection link) {
    link.idle_since = std::chrono::steady_clock::now();
    const std::lock_guard guard(mutex_);
    idle_.push_front(std::move(link));
    if (idle_.size() > target_pool_cc::kMaxIdleLinks) idle_.pop_back();
    idle_count_ = idle_.size();
}

void TargetPool::close_unused() {
    const auto oldest = std::chrono::steady_clock::now() - target_pool_cc::kMaxIdle;
    const std::lock_guard guard(mutex_);
    idle_.remove_if([oldest](const TargetConnection& link) { return link.idle_since < oldest; });
    idle_count_ = idle_.size();
}

}  // namespace torc
