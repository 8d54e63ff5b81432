#include "import/whole_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "resp/reply_tree.h"

namespace torc {
namespace {

/// HELLO needs no permission, which a user for replication may lack. It came with Redis 6.
Result<bool> is_in_cluster_mode(CommandPipe& source) {
    const auto hello = source.ask({"HELLO", "2"});
    if (!hello) return fail(hello.error());
    if (!hello->starts_with('-')) return reply_tree(*hello)["mode"].text == "cluster";
    const auto info = source.ask({"INFO", "cluster"});
    if (!info) return fail(info.error());
    return info->contains("cluster_enabled:1");
}

/// A range of CLUSTER SLOTS has two slots, and then the host, port and id of each of its nodes.
bool lists_node(const ReplyTree& range, const std::string& id) {
    return std::ranges::any_of(range.items, [&id](const ReplyTree& node) {
        return node.items.size() > 2 && node.items[2].text == id;
    });
}

std::unexpected<Error> only_one_shard(std::string_view finding) {
    return fail(
        ErrorKind::refused,
        fmt::format("the source is one node of a Redis Cluster, and {}. Torc can't read a whole Redis "
                    "Cluster yet: use the dump.rdb of each of its primaries",
                    finding));
}

}  // namespace

Result<void> check_whole_source(CommandPipe& source) {
    const auto is_clustered = is_in_cluster_mode(source);
    if (!is_clustered || !*is_clustered) return is_clustered.transform([](bool) {});
    // Torc's refusal of a user differs from Redis' refusal of the name.
    const auto replies = source.ask_all({{"TORC.MEMBERS"}, {"CLUSTER", "MYID"}, {"CLUSTER", "SLOTS"}});
    if (!replies) return fail(replies.error());
    if (!(*replies)[0].starts_with("-ERR unknown command")) return {};
    const ReplyTree id = reply_tree((*replies)[1]), ranges = reply_tree((*replies)[2]);
    for (const ReplyTree* reply : {&id, &ranges})
        if (reply->kind == '-')
            return only_one_shard(fmt::format("doesn't say whether it has all slots ({})", reply->text));
    int64_t own = 0, others = 0;
    for (const ReplyTree& range : ranges.items)
        if (range.items.size() > 2)
            (lists_node(range, id.text) ? own : others) +=
                range.items[1].number() - range.items[0].number() + 1;
    if (own != 0 && others == 0) return {};
    return only_one_shard(fmt::format("has the keys of only {} of its 16384 slots", own));
}

Result<ServerSocket> check_whole_primary(ServerSocket primary, const Login& login) {
    constexpr size_t kMaxReplyBytes = 64 << 20;
    CommandPipe pipe(std::move(primary), kMaxReplyBytes);
    Result<void> checked = pipe.log_in(login);
    if (checked || checked.error().kind == ErrorKind::refused) checked = check_whole_source(pipe);
    if (checked) return std::move(pipe.socket());
    if (checked.error().kind == ErrorKind::io) checked.error().message += "; the handshake didn't finish";
    return fail(checked.error());
}

}  // namespace torc
