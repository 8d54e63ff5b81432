#include "commands/script/script_words.h"

#include "commands/node_view.h"
#include "resp/number.h"

namespace torc {

bool split_words(Call& call, Args& keys, Args& arguments, std::string_view no_number) {
    const auto count = parse_integer(call.args[2]);
    const auto given = static_cast<int64_t>(call.args.size()) - 3;
    if (!count) return refuse_with(call, no_number);
    if (*count > given) return refuse_with(call, "ERR Number of keys can't be greater than number of args");
    if (*count < 0) return refuse_with(call, "ERR Number of keys can't be negative");
    keys = call.args.subspan(3, static_cast<size_t>(*count));
    arguments = call.args.subspan(3 + static_cast<size_t>(*count));
    return true;
}

bool is_flush_mode(std::string_view word) {
    return word_is(word, "async") || word_is(word, "sync");
}

static void reply_to_kill(Call& call, Scripts::Kind kind, Scripts::Kill outcome) {
    switch (outcome) {
        case Scripts::Kill::done:
            return call.reply.ok();
        case Scripts::Kill::nothing_runs:
            return call.reply.error("NOTBUSY No scripts in execution right now.");
        case Scripts::Kill::other_kind:
            return call.reply.error(
                busy_error(kind == Scripts::Kind::script ? Scripts::Kind::function : Scripts::Kind::script));
        case Scripts::Kill::has_written:
            return call.reply.error(
                "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
                "either "
                "wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE "
                "command.");
    }
}

/// Block::arguments: the request's number and the kind.
static void reply_to_kill_on_peers(Call& call, bool) {
    const Block& block = call.client.block;
    const auto outcome = call.node.scripts().outcome_on_peers(static_cast<uint64_t>(block.arguments[0]));
    if (!outcome) return call.reply.error("TRYAGAIN a node that may be running a script has not answered");
    reply_to_kill(call, static_cast<Scripts::Kind>(block.arguments[1]), *outcome);
}

void kill_script(Call& call, Scripts::Kind kind) {
    constexpr int64_t kPeersTimeoutMs = 5000;
    const Scripts::Kill outcome = call.node.scripts().kill(kind);
    const bool asks_peers = outcome == Scripts::Kill::nothing_runs && !call.client.in_multi;
    const uint64_t request = asks_peers ? call.node.scripts().kill_on_peers(kind) : 0;
    if (request == 0) return reply_to_kill(call, kind, outcome);
    call.client.block = {.kind = Block::Kind::script_kill,
                         .deadline_ms = call.now_ms + kPeersTimeoutMs,
                         .arguments = {static_cast<int64_t>(request), static_cast<int64_t>(kind)},
                         .finish = reply_to_kill_on_peers};
}

}  // namespace torc
