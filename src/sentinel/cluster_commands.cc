// SENTINEL, ROLE and INFO: the commands that ask about the cluster.
#include <algorithm>

#include "base/text/ascii.h"
#include "base/text/glob.h"
#include "sentinel/sentinel_call.h"
#include "sentinel/sentinel_replies.h"

namespace torc {
namespace {
namespace cluster_commands_cc {

constexpr std::string_view kNoSuchMaster = "ERR No such master with that name";

template <void (*kWrite)(const SentinelView&, ReplyWriter&)>
void about_master(SentinelCall& call) {
    const SentinelView view = call.view();
    if (call.args[2] != view.master_name) return call.reply.error(kNoSuchMaster);
    kWrite(view, call.reply);
}

void primary_address(SentinelCall& call) {
    const SentinelView view = call.view();
    if (call.args[2] != view.master_name) return call.reply.null_array();
    reply_primary_address(view, call.reply);
}

void masters(SentinelCall& call) {
    reply_masters(call.view(), call.reply);
}

void myid(SentinelCall& call) {
    call.reply.bulk(call.view().own_id);
}

void failover(SentinelCall& call) {
    const SentinelView view = call.view();
    if (call.args[2] != view.master_name) return call.reply.error(kNoSuchMaster);
    if (!call.client.is_local && call.host.password().empty() && call.host.data_needs_password())
        return call.reply.error(
            "NOPERM The data has a password and the Sentinel port has none. Set sentinel-password, or "
            "connect "
            "through a loopback address");
    if (!view.knows_primary) return call.reply.error(kSentinelKnowsNoPrimary);
    if (const Result<void> begun = call.host.fail_over(); !begun)
        return call.reply.error(begun.error().message);
    call.reply.ok();
}

/// Every reply is made from the ring, so there is nothing to forget.
void reset(SentinelCall& call) {
    call.reply.integer(glob_matches(call.args[2], call.view().master_name) ? 1 : 0);
}

void refuse_configuration(SentinelCall& call) {
    call.reply.error(
        "ERR Torc's Sentinel describes its own cluster only, and is set up by the sentinel-* directives");
}

void help(SentinelCall& call) {
    constexpr std::string_view kLines[] = {
        "SENTINEL takes these subcommands. <name> is the value of sentinel-master-name.",
        "GET-MASTER-ADDR-BY-NAME <name>: the primary's address and port.",
        "MASTER <name>, MASTERS: details of the primary.",
        "REPLICAS <name>, SLAVES <name>: the other nodes.",
        "SENTINELS <name>: the Sentinel ports of the other nodes.",
        "CKQUORUM <name>: whether this node reaches a quorum.",
        "FAILOVER <name>: makes another node the primary.",
        "MYID: this node's id.",
        "RESET <pattern>: counts the matching names, and changes nothing.",
    };
    call.reply.array(std::size(kLines));
    for (const std::string_view line : kLines) call.reply.simple(line);
}

void role(SentinelCall& call) {
    call.reply.array(2);
    call.reply.bulk("sentinel");
    call.reply.array(1);
    call.reply.bulk(call.view().master_name);
}

void info(SentinelCall& call) {
    const auto is_wanted = [&](std::string_view section) {
        return call.args.size() == 1 || std::ranges::any_of(call.args.subspan(1), [&](std::string_view word) {
                   return word_is(word, section) || word_is(word, "all") || word_is(word, "default") ||
                          word_is(word, "everything");
               });
    };
    const SentinelView view = call.view();
    std::string text = is_wanted("server") ? sentinel_server_section(view) : "";
    if (is_wanted("sentinel")) text += (text.empty() ? "" : "\r\n") + sentinel_section(view);
    call.reply.verbatim("txt", text);
}

constexpr SentinelCommand kCommands[] = {
    {"info", -1, info},
    {"role", 1, role},
    {"sentinel|ckquorum", 3, about_master<reply_quorum_check>},
    {"sentinel|config", -2, refuse_configuration},
    {"sentinel|failover", 3, failover},
    {"sentinel|flushconfig", -2, refuse_configuration},
    {"sentinel|get-master-addr-by-name", 3, primary_address},
    {"sentinel|help", 2, help},
    {"sentinel|master", 3, about_master<reply_master>},
    {"sentinel|masters", 2, masters},
    {"sentinel|monitor", -2, refuse_configuration},
    {"sentinel|myid", 2, myid},
    {"sentinel|remove", -2, refuse_configuration},
    {"sentinel|replicas", 3, about_master<reply_replicas>},
    {"sentinel|reset", 3, reset},
    {"sentinel|sentinels", 3, about_master<reply_sentinels>},
    {"sentinel|set", -2, refuse_configuration},
    {"sentinel|slaves", 3, about_master<reply_replicas>},
};

}  // namespace cluster_commands_cc
}  // namespace

std::span<const SentinelCommand> sentinel_cluster_commands() {
    return cluster_commands_cc::kCommands;
}

}  // namespace torc
