#include "tools/backup/node_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/backup/backup_files.h"

namespace torc {
namespace {

constexpr std::chrono::seconds kReplyTimeout{30}, kCloseTimeout{1};
/// A node without a log first writes all its data.
constexpr std::chrono::seconds kSealTimeout{120}, kSealWithoutLogTimeout{3600};
constexpr int64_t kRenewEveryNs = 20'000'000'000;
/// The node's I/O thread copies one reply at a time, and serves other clients in between.
constexpr uint64_t kReplyBytes = 64 << 10;

std::string advice_for(const std::string& error) {
    if (error.starts_with("NOAUTH") || error.starts_with("WRONGPASS"))
        return " The password is taken from REDISCLI_AUTH";
    if (error.starts_with("ERR unknown command")) return " (it isn't Torc, or an older release)";
    return "";
}

/// Returns false if the list is malformed.
bool read_listed_nodes(const ReplyTree& list, std::vector<NodeDescription::Member>& into) {
    for (const ReplyTree& node : list.items) {
        if (node.items.size() < 3) return false;
        const std::string& host = node.items[1].text;
        into.push_back(
            {leading_hex(node.items[0].text),
             fmt::format("{}:{}", host.contains(':') ? "[" + host + "]" : host, node.items[2].text)});
    }
    return true;
}

}  // namespace

NodeLink::NodeLink(const CopyContext& context, std::string address, ServerSocket socket)
    : context_(context), address_(std::move(address)), pipe_(std::move(socket)) {}

Result<std::unique_ptr<NodeLink>> NodeLink::open(const CopyContext& context, const ServerAddress& address,
                                                 std::function<void()> while_waiting) {
    auto socket = connect_to(address);
    if (!socket) return fail(socket.error());
    socket->set_timeout(kReplyTimeout);
    socket->wait_while([&context, while_waiting = std::move(while_waiting)](ServerSocket::Time) {
        if (context.is_stopped()) return false;
        while_waiting();
        return true;
    });
    auto link = std::make_unique<NodeLink>(context, address.host_and_port, std::move(*socket));
    if (const auto login = link->pipe_.log_in(context.login); !login)
        return link->give_up(login.error().kind, login.error().message + advice_for(login.error().message));
    if (const auto described = link->describe(); !described) return fail(described.error());
    const auto lease = link->ask({"TORC.BACKUP", "OPEN"});
    if (!lease) return fail(lease.error());
    link->lease_ = lease->text;
    return link;
}

NodeLink::~NodeLink() {
    pipe_.socket().set_timeout(kCloseTimeout);
    if (!lease_.empty()) (void)ask({"TORC.BACKUP", "CLOSE", lease_});
}

std::unexpected<Error> NodeLink::give_up(ErrorKind kind, std::string_view why) {
    has_failed_ = true;
    return fail(kind, fmt::format("{}: {}", address_, why));
}

Result<std::vector<ReplyTree>> NodeLink::ask_all(const std::vector<Words>& commands) {
    if (is_asking_) return give_up(ErrorKind::io, "the connection was lost");
    std::vector<std::vector<std::string_view>> views;
    views.reserve(commands.size());
    for (const Words& words : commands) views.emplace_back(words.begin(), words.end());
    is_asking_ = true;
    const auto replies = pipe_.ask_all(views);
    if (!replies) return give_up(ErrorKind::io, replies.error().message);  // and it stays "asking"
    is_asking_ = false;
    used_at_ns_ = context_.clock.monotonic_ns();
    std::vector<ReplyTree> trees;
    trees.reserve(replies->size());
    for (const std::string& reply : *replies) {
        const ReplyTree& tree = trees.emplace_back(reply_tree(reply));
        if (tree.kind == '-') return give_up(ErrorKind::refused, tree.text + advice_for(tree.text));
    }
    return trees;
}

Result<ReplyTree> NodeLink::ask(const Words& command) {
    auto replies = ask_all({command});
    if (!replies) return fail(replies.error());
    return std::move(replies->front());
}

Result<void> NodeLink::describe() {
    const auto reply = ask({"TORC.BACKUP", "NODES"});
    if (!reply) return fail(reply.error());
    description_ = {leading_hex((*reply)["id"].text),
                    leading_hex((*reply)["cluster"].text),
                    (*reply)["log"].number() != 0,
                    (*reply)["retention"].number(),
                    {}};
    if (!read_listed_nodes((*reply)["members"], description_.members) ||
        !read_listed_nodes((*reply)["outside"], description_.outside))
        return give_up(ErrorKind::refused, "unexpected list of members");
    return {};
}

Result<NodeHistory> NodeLink::seal(bool with_base) {
    Words command = {"TORC.BACKUP", "SEAL", lease_, "COPIED", std::to_string(copied_)};
    if (with_base) command.emplace_back("BASE");
    pipe_.socket().set_timeout(description_.has_log ? kSealTimeout : kSealWithoutLogTimeout);
    const auto reply = ask(command);
    pipe_.socket().set_timeout(kReplyTimeout);
    if (!reply) return fail(reply.error());
    auto history = decode_node_history(reply->text, "its list of files");
    if (!history) return give_up(ErrorKind::refused, history.error().message);
    if (history->node != description_.id || history->chains.empty() || history->chains.back().is_ended)
        return give_up(ErrorKind::refused, "it can't keep an archive; see its log");
    return history;
}

Result<void> NodeLink::report_done(const std::optional<TimeWindow>& gap) {
    if (gap) {
        const auto reply = ask({"TORC.BACKUP", "DONE", lease_, "GAP", std::to_string(gap->from_ms),
                                std::to_string(gap->until_ms)});
        if (reply) return {};
        // Release 0.5 records no gaps.
        if (!reply.error().message.contains("wrong number of arguments")) return fail(reply.error());
        has_failed_ = false;
    }
    const auto reply = ask({"TORC.BACKUP", "DONE", lease_});
    return reply ? Result<void>() : fail(reply.error());
}

void NodeLink::keep_alive() {
    if (is_asking_ || has_failed_ || context_.clock.monotonic_ns() - used_at_ns_ < kRenewEveryNs) return;
    (void)ask({"TORC.BACKUP", "RENEW", lease_});  // an error shows again at the next use
}

NodeLink::Words NodeLink::range_command(std::string_view verb, uint64_t chain, const std::string& name,
                                        uint64_t offset, uint64_t bytes) const {
    return {"TORC.BACKUP",          std::string(verb),    lease_, fmt::format("{:016x}", chain), name,
            std::to_string(offset), std::to_string(bytes)};
}

Result<std::string> NodeLink::read(uint64_t chain, const std::string& name, uint64_t offset, uint64_t bytes) {
    std::vector<Words> commands;
    commands.reserve(bytes / kReplyBytes + 1);
    for (uint64_t at = 0; at < bytes; at += kReplyBytes)
        commands.push_back(
            range_command("READ", chain, name, offset + at, std::min(kReplyBytes, bytes - at)));
    const auto replies = ask_all(commands);
    if (!replies) return fail(replies.error());
    std::string range;
    range.reserve(bytes);
    for (const ReplyTree& reply : *replies) range += reply.text;
    if (range.size() != bytes) return give_up(ErrorKind::corrupt, name + " is cut short on the node's disk");
    return range;
}

Result<uint64_t> NodeLink::hash(uint64_t chain, const std::string& name, uint64_t offset, uint64_t bytes) {
    const auto reply = ask(range_command("HASH", chain, name, offset, bytes));
    if (!reply) return fail(reply.error());
    return leading_hex(reply->text);
}

}  // namespace torc
