#include "tools/restore/target_link.h"

#include <fmt/format.h>

#include <thread>

namespace torc {
namespace {

constexpr int kTargetSilenceSeconds = 300;
constexpr std::chrono::milliseconds kRetryPause{100};
constexpr unsigned kMostTargetDatabases = 256;

/// Returns the node to which the command has to be sent again, or nothing if this reply stands.
std::string next_node_for(std::string_view reply, const std::string& node, bool may_repeat) {
    if (!reply.starts_with('-')) return {};
    const std::string_view error = error_text_of(reply);
    if (error.starts_with("MOVED ")) return std::string(error.substr(error.rfind(' ') + 1));
    return is_passing(error) && (may_repeat || !error.starts_with("INDOUBT")) ? node : std::string();
}

}  // namespace

Result<ServerLink*> TargetLink::link_to(const std::string& node) {
    if (const auto known = links_.find(node); known != links_.end()) return known->second.get();
    const ServerAddress address{node, access_.address.tls, access_.address.tls_name};
    ServerAccess access{node, [address] { return connect_to(address); },
                        [login = access_.login] { return login; }, kTargetSilenceSeconds};
    auto link = std::make_unique<ServerLink>(std::move(access), kNeverStops, [](const std::string&) {});
    if (auto connected = link->connect(); !connected) return fail(connected.error());
    return links_.emplace(node, std::move(link)).first->second.get();
}

Result<std::vector<std::string>> TargetLink::ask_node(const std::string& node, unsigned db,
                                                      const std::vector<Words>& commands) {
    const auto link = link_to(node);
    if (!link) return fail(link.error());
    if (auto chosen = (*link)->choose(db); !chosen) return fail(chosen.error());
    return (*link)->pipe().ask_together(commands);
}

Result<std::vector<std::string>> TargetLink::insist(const std::string& node, unsigned db,
                                                    const std::vector<Words>& commands, bool may_repeat) {
    auto replies = ask_node(node, db, commands);
    if (!replies) return replies;
    const auto deadline = std::chrono::steady_clock::now() + access_.patience;
    for (bool is_first = true;; is_first = false) {
        std::map<std::string, std::vector<size_t>> again;  // by node
        for (size_t i = 0; i < commands.size(); ++i)
            if (const std::string next = next_node_for((*replies)[i], node, may_repeat); !next.empty())
                again[next].push_back(i);
        if (again.empty()) return replies;
        if (!is_first && std::chrono::steady_clock::now() > deadline)
            return fail(ErrorKind::refused,
                        fmt::format("{} keeps answering: {}", node,
                                    error_text_of((*replies)[again.begin()->second.front()])));
        if (again.contains(node)) std::this_thread::sleep_for(kRetryPause);
        for (const auto& [next, indexes] : again) {
            std::vector<Words> some;
            some.reserve(indexes.size());
            for (const size_t i : indexes) some.push_back(commands[i]);
            auto answers = ask_node(next, db, some);
            if (!answers) return answers;
            for (size_t i = 0; i < indexes.size(); ++i) (*replies)[indexes[i]] = std::move((*answers)[i]);
        }
    }
}

Result<std::vector<std::string>> TargetLink::ask_all(unsigned db, const std::vector<Words>& commands) {
    return insist(access_.address.host_and_port, db, commands, true);
}

Result<ReplyTree> TargetLink::ask(unsigned db, const Words& words, const std::string& node) {
    const auto replies = insist(node.empty() ? access_.address.host_and_port : node, db, {words}, true);
    if (!replies) return fail(replies.error());
    ReplyTree reply = reply_tree(replies->front());
    if (reply.kind == '-') return fail(ErrorKind::refused, fmt::format("{}: {}", words[0], reply.text));
    return reply;
}

Result<std::vector<ReplyTree>> TargetLink::ask_once(unsigned db, const std::vector<Words>& commands) {
    const auto replies = ask_node(access_.address.host_and_port, db, commands);
    if (!replies) return fail(replies.error());
    std::vector<ReplyTree> trees;
    trees.reserve(replies->size());
    for (const std::string& reply : *replies) trees.push_back(reply_tree(reply));
    return trees;
}

Result<void> TargetLink::run_once(unsigned db, const Words& words) {
    const auto replies = insist(access_.address.host_and_port, db, {words}, false);
    if (!replies) return fail(replies.error());
    if (!replies->front().starts_with('-')) return {};
    return fail(ErrorKind::refused, fmt::format("{}: {}", words[0], error_text_of(replies->front())));
}

Result<unsigned> TargetLink::databases() {
    const auto link = link_to(access_.address.host_and_port);
    if (!link) return fail(link.error());
    unsigned count = 1;
    for (; count < kMostTargetDatabases; ++count) {
        const auto chosen = (*link)->choose(count);
        if (!chosen && chosen.error().kind != ErrorKind::refused) return fail(chosen.error());
        if (!chosen) break;
    }
    return count;
}

}  // namespace torc
