// torc drain: makes a node hand its data to the others, and waits until it can be stopped.
#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <utility>

#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/server_options.h"

namespace torc {
namespace {

struct DrainOptions {
    std::string at = "127.0.0.1:6379", user;
    bool only_finish = false, force = false;
    ServerOptions server;
};

Result<DrainOptions> parse_drain_options(const std::vector<std::string>& arguments) {
    DrainOptions options;
    CommandLine line = torc_command_line();
    line.flag("--finish", options.only_finish);
    line.flag("--force", options.force);
    line.option("--user", options.user);
    options.server.add_to(line);
    const auto operands = line.parse(arguments, 1);
    if (!operands) return fail(operands.error());
    if (!operands->empty()) options.at = operands->front();
    if (auto used = options.server.check_use(); !used) return fail(used.error());
    return options;
}

/// Returns member, joining, leaving, outside (of a ring that the node knows) or waiting (for a ring).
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

Result<void> ask_for_drain(CommandPipe& pipe, bool force) {
    const auto reply = force ? pipe.call({"TORC.DRAIN", "FORCE"}) : pipe.call({"TORC.DRAIN"});
    return reply ? Result<void>() : fail(reply.error());
}

/// Returns what the node is doing, or "" when it can be stopped.
Result<std::string_view> drain_activity(CommandPipe& pipe, std::string_view place) {
    if (place != "outside" && place != "waiting") {
        const auto ring = pipe.call({"TORC.RING"});
        if (!ring) return fail(ring.error());
        return (*ring)["move"].items.empty() ? "the node waits to begin its move"
                                             : "the node is moving its data to the other nodes";
    }
    const auto info = pipe.call({"INFO", "cluster"});
    if (!info) return fail(info.error());
    return info->text.contains("\nhints_pending:0\r")
               ? ""
               : "the node has left the ring and is delivering its remaining hints";
}

Result<void> drain_node(const DrainOptions& options) {
    constexpr auto kPause = std::chrono::milliseconds(200);
    constexpr unsigned kLooksUntilGivenUp = 25;
    const auto address = options.server.address(options.at);
    if (!address) return fail(address.error());
    auto server = connect_as(options.user, *address);
    if (!server) return fail(server.error());
    CommandPipe& pipe = *server;
    std::string_view told;
    unsigned looks_at_member = 0;
    for (bool asked = options.only_finish;; std::this_thread::sleep_for(kPause)) {
        const auto place = place_in_ring(pipe);
        if (!place) return fail(place.error());
        if (options.only_finish && *place != "leaving" && *place != "outside") return {};
        if (!asked && (*place == "member" || (options.force && *place == "leaving"))) {
            if (auto begun = ask_for_drain(pipe, options.force); !begun) return begun;
            asked = true;
        }
        looks_at_member = *place == "member" ? looks_at_member + 1 : 0;
        if (looks_at_member > kLooksUntilGivenUp)
            return fail(ErrorKind::refused,
                        "the node has given the drain up, and is still a member. See its log");
        const auto activity = drain_activity(pipe, *place);
        if (!activity) return fail(activity.error());
        if (activity->empty()) break;
        if (std::exchange(told, *activity) != *activity) fmt::print("{}: {}\n", options.at, told);
        (void)std::fflush(stdout);
    }
    fmt::print("{}: the other nodes have all the data: the node can be stopped\n", options.at);
    warn_of_retained_log(pipe, options.at);
    return {};
}

}  // namespace

int run_drain(const std::vector<std::string>& arguments) {
    const auto options = parse_drain_options(arguments);
    const auto done = options ? drain_node(*options) : Result<void>(fail(options.error()));
    return done ? 0 : report_failure("drain", done.error());
}

}  // namespace torc
