// SLOWLOG and COMMANDLOG: what the logs of slow and of large commands (stats/slow_log.h) have kept.
#include <limits>
#include <optional>

#include "commands/call.h"
#include "commands/diagnostics.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/usage_view.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace slowlog_cc {

/// Returns nothing, and replies with the error, if the word is no count.
std::optional<size_t> count_argument(Call& call, std::string_view word) {
    const auto wanted = parse_integer(word);
    if (wanted && *wanted >= -1) return *wanted == -1 ? std::numeric_limits<size_t>::max() : static_cast<size_t>(*wanted);
    return call.refuse("ERR count should be greater than or equal to -1");
}

void reply_newest(Call& call, const SlowLogView& log, size_t count) {
    const auto entries = log.newest(count);
    call.reply.array(entries.size());
    for (const SlowLogEntry& entry : entries) {
        call.reply.array(6);
        call.reply.integer(static_cast<int64_t>(entry.id));
        call.reply.integer(entry.unix_seconds);
        call.reply.integer(entry.amount);
        call.reply.array(entry.words.size());
        for (const std::string& word : entry.words) call.reply.bulk(word);
        call.reply.bulk(entry.client_address);
        call.reply.bulk(entry.client_name);
    }
}

void get(Call& call) {
    if (call.args.size() > 3) return reply_too_many_words(call, "SLOWLOG");
    const auto count = count_argument(call, call.args.size() == 3 ? call.args[2] : "10");
    if (count) reply_newest(call, call.node.slow_log(), *count);
}

void len(Call& call) {
    call.reply.integer(static_cast<int64_t>(call.node.slow_log().size()));
}

void reset(Call& call) {
    call.node.slow_log().reset();
    call.reply.ok();
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "GET [<count>]",
        "    Show the newest <count> entries (10 when left out, -1 for all). An entry is:",
        "    its id, unix time, duration in microseconds, the command's arguments, the",
        "    client's address and its name.",
        "LEN",
        "    Show how many entries there are.",
        "RESET",
        "    Drop all entries.",
    };
    reply_help(call, "SLOWLOG", kLines);
}

/// The log that COMMANDLOG's last argument names. Returns null, and replies with the error, if there is none.
SlowLogView* named_log(Call& call) {
    const std::string_view type = call.args.back();
    if (word_is(type, "slow")) return &call.node.slow_log();
    const bool is_requests = word_is(type, "large-request");
    UsageView* const usage = call.node.usage();
    if (!is_requests && !word_is(type, "large-reply"))
        call.reply.error("ERR type should be one of the following: slow, large-request, large-reply");
    else if (usage == nullptr)
        call.reply.error(kUsageNotMeasured);
    else
        return is_requests ? &usage->large_requests() : &usage->large_replies();
    return nullptr;
}

void commandlog_get(Call& call) {
    const auto count = count_argument(call, call.args[2]);
    if (!count) return;
    if (const SlowLogView* const log = named_log(call)) reply_newest(call, *log, *count);
}

void commandlog_len(Call& call) {
    if (const SlowLogView* const log = named_log(call)) call.reply.integer(static_cast<int64_t>(log->size()));
}

void commandlog_reset(Call& call) {
    SlowLogView* const log = named_log(call);
    if (log == nullptr) return;
    log->reset();
    call.reply.ok();
}

void commandlog_help(Call& call) {
    constexpr std::string_view kLines[] = {
        "GET <count> (SLOW|LARGE-REQUEST|LARGE-REPLY)",
        "    Show the newest <count> entries of one log (-1 for all), as SLOWLOG GET does.",
        "    In the two logs of sizes an entry has bytes in place of microseconds.",
        "LEN (SLOW|LARGE-REQUEST|LARGE-REPLY)",
        "    Show how many entries that log has.",
        "RESET (SLOW|LARGE-REQUEST|LARGE-REPLY)",
        "    Drop all entries of that log.",
    };
    reply_help(call, "COMMANDLOG", kLines);
}

constexpr uint64_t kAdminAlways = kAdmin | kLoading | kStale;

constexpr CommandSpec kSubcommands[] = {
    {"get", -2, kAdminAlways, kAdminSlow, {}, get},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"len", 2, kAdminAlways, kAdminSlow, {}, len},
    {"reset", 2, kAdminAlways, kAdminSlow, {}, reset},
};

constexpr CommandSpec kCommandlogSubcommands[] = {
    {"get", 4, kAdminAlways, kAdminSlow, {}, commandlog_get},
    {"help", 2, kLoading | kStale, kCatSlow, {}, commandlog_help},
    {"len", 3, kAdminAlways, kAdminSlow, {}, commandlog_len},
    {"reset", 3, kAdminAlways, kAdminSlow, {}, commandlog_reset},
};

constexpr CommandSpec kCommands[] = {
    {"commandlog", -2, kRunsOnNamedNode, kCatSlow, {}, nullptr, kCommandlogSubcommands},
    {"slowlog", -2, kRunsOnNamedNode, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace slowlog_cc
}  // namespace

std::span<const CommandSpec> slowlog_commands() {
    return slowlog_cc::kCommands;
}

}  // namespace torc
