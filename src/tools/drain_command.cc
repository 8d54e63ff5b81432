// torc drain: a node gives its data to the others, and this ends when they have all of it. Then it can be
// stopped.
#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/server_options.h"

namespace torc {
namespace {

struct DrainWish {
    std::string at = "127.0.0.1:6379", user;
    bool only_finish = false;
    ServerOptions server;
};

Result<DrainWish> parse_drain_wish(const std::vector<std::string>& arguments) {
    DrainWish wish;
    CommandLine line = torc_command_line();
    line.flag("--finish", wish.only_finish);
    line.option("--user", wish.user);
    wish.server.add_to(line);
    const auto operands = line.parse(arguments, 1);
    if (!operands) return fail(operands.error());
    if (!operands->empty()) wish.at = operands->front();
    if (auto used = wish.server.check_use(); !used) return fail(used.error());
    return wish;
}

/// member, joining, leaving, outside (of a ring that it knows) or waiting (for a ring).
Result<std::string> place_in_ring(CommandPipe& pipe) {
    const auto members = pipe.call({"TORC.MEMBERS"});
    if (!members) return fail(members.error());
    for (const ReplyTree& member : members->items)
        if (member["self"].number() == 1)
            return member["epoch"].number() == 0 ? "waiting" : member["ring"].text;
    return fail(ErrorKind::refused, "the node is still starting; try again");
}

/// A drain moves the keys, but not their history.
void warn_of_retained_log(CommandPipe& pipe, const std::string& address) {
    const auto info = pipe.call({"INFO", "torc"});
    if (!info || info_number(info->text, "log_retention_oldest_time") == 0) return;
    fmt::print(stderr,
               "torc drain: warning: restoring a time before the drain may need the log that {} retains. Run "
               "torc backup before you stop the node, or the history may get a gap\n",
               address);
}

Result<void> drain_node(const DrainWish& wish) {
    const auto address = wish.server.address(wish.at);
    if (!address) return fail(address.error());
    auto server = connect_as(wish.user, *address);
    if (!server) return fail(server.error());
    CommandPipe& pipe = *server;
    std::string told;
    for (bool asked = wish.only_finish;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
        const auto place = place_in_ring(pipe);
        if (!place) return fail(place.error());
        const bool is_leaving = *place == "leaving" || *place == "outside";
        if (wish.only_finish && !is_leaving) return {};
        if (*place == "member" && !asked) {
            if (const auto drained = pipe.call({"TORC.DRAIN"}); !drained) return fail(drained.error());
            asked = true;
        }
        const auto info = pipe.call({"INFO", "cluster"});
        if (!info) return fail(info.error());
        const bool has_rest = !info->text.contains("\nhints_pending:0\r");
        const bool is_out = *place == "outside" || *place == "waiting";
        const std::string now = !is_out ? "the node is moving its data to the other nodes"
                                : has_rest
                                    ? "the node has left the ring and is delivering its remaining hints"
                                    : "the other nodes have all the data: the node can be stopped";
        if (now != told) fmt::print("{}: {}\n", wish.at, now);
        told = now;
        (void)std::fflush(stdout);
        if (is_out && !has_rest) break;
    }
    warn_of_retained_log(pipe, wish.at);
    return {};
}

}  // namespace

int run_drain(const std::vector<std::string>& arguments) {
    const auto wish = parse_drain_wish(arguments);
    const auto done = wish ? drain_node(*wish) : Result<void>(fail(wish.error()));
    return done ? 0 : report_failure("drain", done.error());
}

}  // namespace torc
