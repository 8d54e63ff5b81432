#include "client/cluster_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

namespace torc {
namespace {

/// After a stop, the commands in flight still get a chance to finish.
constexpr std::chrono::seconds kRetriesAfterStop{2}, kSilenceAfterStop{5};
constexpr unsigned kMaxProbedDatabases = 256;
constexpr std::string_view kTransientErrors[] = {"INDOUBT",    "NOREPLICAS",  "CLUSTERDOWN", "LOADING",
                                                 "MISCONF",    "OOM",         "TRYAGAIN",    "BUSY",
                                                 "MASTERDOWN", "NOMASTERLINK"};

auto attempt_of(const std::vector<CommandPipe::Words>& commands) {
    return [&commands](CommandPipe& pipe, const std::vector<size_t>& indexes) {
        if (indexes.size() == commands.size()) return pipe.ask_all(commands);
        std::vector<CommandPipe::Words> some;
        some.reserve(indexes.size());
        for (const size_t i : indexes) some.push_back(commands[i]);
        return pipe.ask_all(some);
    };
}

Result<std::string> only_reply(Result<std::vector<std::string>> replies) {
    if (!replies) return fail(replies.error());
    return std::move(replies->front());
}

}  // namespace

std::string address_in_slot_map(const ReplyTree& node) {
    // The host is null under `cluster-preferred-endpoint-type unknown-endpoint`.
    const ReplyTree& host = node.items[0].is_null ? node.items.back()["ip"] : node.items[0];
    return host.text + ":" + node.items[1].text;
}

bool is_transient_error(std::string_view error) {
    return std::ranges::count(kTransientErrors, error.substr(0, error.find_first_of(" \r"))) != 0;
}

ServerAccess access_to(const ServerAddress& address, const Login& login, ServerSocket::Time timeout) {
    return {address.host_and_port,
            [address](const std::string& node) { return connect_to({node, address.tls}); },
            [login] { return login; }, timeout};
}

struct ClusterConnection::Request {
    enum class Repeats : uint8_t { always, if_not_applied, never };

    std::string node;
    unsigned db = 0;
    Attempt attempt;
    Repeats repeats = Repeats::always;
    std::vector<std::string> replies = {};
    std::map<std::string, Indexes> pending = {};  // by the node that gets them next
    std::string last_error = {};
};

Result<CommandPipe*> ClusterConnection::pipe_to(const std::string& node) {
    if (const auto known = pipes_.find(node); known != pipes_.end()) return &known->second;
    auto socket = access_.connect(node);
    if (!socket) return fail(socket.error());
    socket->set_timeout(access_.timeout);
    if (const std::atomic<bool>* stop = access_.retry.stop; stop != &kNeverStops)
        socket->wait_while(
            [stop](ServerSocket::Time waited) { return waited < kSilenceAfterStop || !stop->load(); });
    CommandPipe pipe(std::move(*socket));
    if (const auto logged_in = pipe.log_in(access_.login()); !logged_in) return fail(logged_in.error());
    if (const auto named = access_.is_tool ? pipe.introduce_tool() : Result<void>(); !named)
        return fail(named.error());
    return &pipes_.emplace(node, std::move(pipe)).first->second;
}

Result<std::vector<std::string>> ClusterConnection::run(Request request, size_t commands) {
    const RetryPolicy& policy = access_.retry;
    request.replies.resize(commands);
    Indexes& all = request.pending[request.node];
    for (size_t i = 0; i < commands; ++i) all.push_back(i);
    std::string warned_of;
    for (std::optional<ServerSocket::Time> failing_since;;) {
        for (const auto& [node, indexes] : std::exchange(request.pending, {}))
            if (const auto tried = try_node(request, node, indexes); !tried) return fail(tried.error());
        if (request.pending.empty()) return std::move(request.replies);
        if (must_stop()) return fail(ErrorKind::refused, request.last_error);
        if (!failing_since) {
            failing_since = now();
            if (!request.pending.contains(request.node)) continue;  // the first redirect needs no pause
        } else if (now() - *failing_since >= policy.timeout) {
            return fail(ErrorKind::refused,
                        fmt::format("{} keeps answering: {}", request.node, request.last_error));
        }
        if (std::exchange(warned_of, request.last_error) != request.last_error)
            policy.warn(fmt::format("waiting for {}: {}", request.node, request.last_error));
        std::this_thread::sleep_for(policy.pause);
    }
}

/// Stores the replies, and adds the commands that need another attempt to `request.pending`.
Result<void> ClusterConnection::try_node(Request& request, const std::string& node, const Indexes& indexes) {
    const auto pipe = pipe_to(node);
    const Result<void> selected = pipe ? (*pipe)->select(request.db) : fail(pipe.error());
    auto replies = selected ? request.attempt(**pipe, indexes) : fail(selected.error());
    if (!replies) {
        if (pipe && replies.error().kind != ErrorKind::io) return fail(replies.error());
        pipes_.erase(node);
        if (!access_.retry.reconnects || request.repeats != Request::Repeats::always)
            return fail(replies.error());
    }
    for (size_t i = 0; i < indexes.size(); ++i) {
        const std::string next = replies ? next_node(request, (*replies)[i]) : request.node;
        if (next.empty()) {
            request.replies[indexes[i]] = std::move((*replies)[i]);
            continue;
        }
        request.last_error = replies ? error_text_of((*replies)[i]) : replies.error().message;
        Indexes& again = request.pending[next];
        again.insert(std::ranges::upper_bound(again, indexes[i]), indexes[i]);
    }
    return {};
}

/// Returns the node that must get the command again, or "" if the reply is final.
std::string ClusterConnection::next_node(const Request& request, std::string_view reply) const {
    if (!reply.starts_with('-') || request.repeats == Request::Repeats::never) return {};
    const std::string_view error = error_text_of(reply);
    if (access_.retry.follows_moved && error.starts_with("MOVED ")) {
        const std::string target(error.substr(error.rfind(' ') + 1));
        const bool lacks_host = target.rfind(':') == 0;
        return lacks_host ? request.node.substr(0, request.node.rfind(':')) + target : target;
    }
    const bool is_safe = request.repeats == Request::Repeats::always || !error.starts_with("INDOUBT");
    return access_.retry.timeout.count() != 0 && is_transient_error(error) && is_safe ? request.node : "";
}

ServerSocket::Time ClusterConnection::now() const {
    return ServerSocket::Time(access_.retry.clock->monotonic_ns() / 1'000'000);
}

bool ClusterConnection::must_stop() {
    if (!access_.retry.stop->load()) return false;
    if (!stopped_at_) stopped_at_ = now();
    return now() - *stopped_at_ > kRetriesAfterStop;
}

Result<void> ClusterConnection::connect() {
    const auto pipe = pipe_to(access_.name);
    return pipe ? Result<void>() : fail(pipe.error());
}

Result<std::vector<std::string>> ClusterConnection::ask_all(unsigned db, const std::vector<Words>& commands,
                                                            const std::string& node) {
    return run({node.empty() ? access_.name : node, db, attempt_of(commands)}, commands.size());
}

Result<std::string> ClusterConnection::ask(unsigned db, const Words& words) {
    return only_reply(ask_all(db, {words}));
}

Result<ReplyTree> ClusterConnection::call(unsigned db, const Words& words, const std::string& node) {
    const auto reply = only_reply(ask_all(db, {words}, node));
    if (!reply) return fail(reply.error());
    if (!reply->starts_with('-')) return reply_tree(*reply);
    return fail(ErrorKind::refused,
                fmt::format("{}{}{}: {}", words[0], node.empty() ? "" : " on ", node, error_text_of(*reply)));
}

Result<void> ClusterConnection::run_once(unsigned db, const Words& words) {
    const std::vector<Words> commands = {words};
    const auto reply =
        only_reply(run({access_.name, db, attempt_of(commands), Request::Repeats::if_not_applied}, 1));
    if (!reply) return fail(reply.error());
    if (!reply->starts_with('-')) return {};
    return fail(ErrorKind::refused, fmt::format("{}: {}", words[0], error_text_of(*reply)));
}

Result<std::vector<ReplyTree>> ClusterConnection::ask_once(unsigned db, const std::vector<Words>& commands) {
    const auto replies =
        run({access_.name, db, attempt_of(commands), Request::Repeats::never}, commands.size());
    if (!replies) return fail(replies.error());
    std::vector<ReplyTree> trees;
    trees.reserve(replies->size());
    for (const std::string& reply : *replies) trees.push_back(reply_tree(reply));
    return trees;
}

Result<std::string> ClusterConnection::retry(
    unsigned db, const std::function<Result<std::string>(CommandPipe&)>& attempt) {
    const auto as_batch = [&attempt](CommandPipe& pipe, const Indexes&) -> Result<std::vector<std::string>> {
        auto reply = attempt(pipe);
        if (!reply) return fail(reply.error());
        std::vector<std::string> replies;
        replies.push_back(std::move(*reply));
        return replies;
    };
    return only_reply(run({access_.name, db, as_batch}, 1));
}

Result<CommandPipe*> ClusterConnection::pipe(unsigned db) {
    const auto selected = retry(db, [](CommandPipe&) { return Result<std::string>(); });
    return selected ? pipe_to(access_.name) : fail(selected.error());
}

Result<unsigned> ClusterConnection::databases() {
    if (const auto connected = connect(); !connected) return fail(connected.error());
    for (unsigned db = 1; db < kMaxProbedDatabases; ++db) {
        const auto selected = pipe(db);
        if (selected) continue;
        if (!pipes_.contains(access_.name)) return fail(selected.error());  // the connection is lost
        return db;
    }
    return kMaxProbedDatabases;
}

}  // namespace torc
