#include "client/server_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

namespace torc {
namespace {

constexpr std::chrono::milliseconds kRest{200};
/// Once it's told to stop: what is under way should still come to its end.
constexpr std::chrono::seconds kLastTries{2};
constexpr int kLastSilenceSeconds = 5;
constexpr std::string_view kPassing[] = {"INDOUBT",    "NOREPLICAS",  "CLUSTERDOWN", "LOADING",
                                         "MISCONF",    "OOM",         "TRYAGAIN",    "BUSY",
                                         "MASTERDOWN", "NOMASTERLINK"};

}  // namespace

bool is_passing(std::string_view error) {
    return std::ranges::find(kPassing, error.substr(0, error.find_first_of(" \r"))) != std::end(kPassing);
}

ServerLink::ServerLink(ServerAccess access, const std::atomic<bool>& stop,
                       std::function<void(const std::string&)> warn)
    : access_(std::move(access)), stop_(stop), warn_(std::move(warn)) {}

Result<void> ServerLink::connect() {
    auto made = access_.connect();
    if (!made) return fail(made.error());
    connection_.emplace(std::move(*made));
    pipe_.emplace(connection_->get());
    set_timeouts(connection_->get(), 1);
    pipe_->wait_while([this](int seconds) {
        return seconds != access_.silence_seconds && (seconds < kLastSilenceSeconds || !stop_.load());
    });
    db_ = 0;
    if (const Login login = access_.login(); !login.password.empty()) {
        const auto reply = login.user.empty() ? pipe_->ask({"AUTH", login.password})
                                              : pipe_->ask({"AUTH", login.user, login.password});
        if (!reply) return fail(reply.error());
        if (reply->starts_with('-')) return fail(ErrorKind::refused, reply->substr(1, reply->size() - 3));
    }
    pipe_->on_refusal(told_);
    return {};
}

Result<void> ServerLink::reconnect() {
    while (true) {
        const Result<void> connected = connect();
        if (connected) return connected;
        if (has_to_stop()) return fail(ErrorKind::refused, connected.error().message);
        say(connected.error().message);
        std::this_thread::sleep_for(kRest);
    }
}

Result<void> ServerLink::choose(unsigned db) {
    if (db == db_) return {};
    const auto reply = pipe_->ask({"SELECT", std::to_string(db)});
    if (!reply) return fail(reply.error());
    if (reply->starts_with('-'))
        return fail(ErrorKind::refused,
                    fmt::format("there are keys in database {}, which {} doesn't have: {}", db, access_.name,
                                reply->substr(1, reply->size() - 3)));
    db_ = db;
    return {};
}

Result<std::string> ServerLink::insist(unsigned db, const std::vector<std::string_view>& words) {
    return insist(db, [&] { return pipe_->ask(words); });
}

Result<std::string> ServerLink::insist_together(unsigned db,
                                                const std::vector<std::vector<std::string_view>>& commands) {
    return insist(db, [&]() -> Result<std::string> {
        if (auto sent = pipe_->send({"MULTI"}); !sent) return fail(sent.error());
        for (const auto& words : commands)
            if (auto sent = pipe_->send(words); !sent) return fail(sent.error());
        return pipe_->ask({"EXEC"});
    });
}

Result<std::string> ServerLink::insist(unsigned db, const std::function<Result<std::string>()>& ask) {
    while (true) {
        const Result<void> ready = choose(db);
        const Result<std::string> reply = ready ? ask() : fail(ready.error());
        if (reply && !(reply->starts_with('-') && is_passing(std::string_view(*reply).substr(1)))) {
            said_.clear();
            return reply;
        }
        if (!reply && reply.error().kind != ErrorKind::io) return reply;
        const std::string trouble = reply ? reply->substr(1, reply->size() - 3) : reply.error().message;
        if (has_to_stop()) return fail(ErrorKind::refused, trouble);
        say(trouble);
        std::this_thread::sleep_for(kRest);
        if (!reply)
            if (auto connected = reconnect(); !connected) return fail(connected.error());
    }
}

bool ServerLink::has_to_stop() {
    if (!stop_.load()) return false;
    const auto now = std::chrono::steady_clock::now();
    if (!last_try_) last_try_ = now + kLastTries;
    return now > *last_try_;
}

void ServerLink::say(const std::string& trouble) {
    if (std::exchange(said_, trouble) != trouble)
        warn_(fmt::format("waiting for {}: {}", access_.name, trouble));
}

}  // namespace torc
