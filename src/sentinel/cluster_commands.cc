// SENTINEL, ROLE and INFO: the commands that ask about the cluster.
// Their replies have Redis Sentinel's fields in its order.
//
// A node that is cut off answers as a Redis Sentinel that is cut off, except for MASTER:
//
//   GET-MASTER-ADDR-BY-NAME   an address    clients check its role; Predis takes null for an unknown name
//   MASTERS, REPLICAS         flag s_down   redis-py then asks the next Sentinel
//   MASTER                    an error      on s_down, node-redis would ask the same Sentinel forever
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text/ascii.h"
#include "base/text/glob.h"
#include "base/version.h"
#include "resp/reply.h"
#include "sentinel/sentinel_call.h"
#include "sentinel/sentinel_view.h"

namespace torc {
namespace {
namespace cluster_commands_cc {

constexpr std::string_view kNoSuchMaster = "ERR No such master with that name";
constexpr std::string_view kSentinelKnowsNoPrimary =
    "NOQUORUM This node can't tell which node is the primary. Ask another Sentinel";

/// The longest that a failure goes undetected (docs/internals/membership.md).
constexpr int64_t kDownAfterMs = 6000;

/// All values are bulk strings, numbers too.
class InstanceFields {
  public:
    /// Begins with the fields that primaries, replicas and Sentinels share.
    InstanceFields(std::string_view name, const SentinelNode& node, uint16_t port, std::string_view kind) {
        add("name", name).add("ip", node.host).add("port", port).add("runid", node.id);
        add("flags", fmt::format("{}{}{}", node.is_down ? "s_down," : "", kind,
                                 node.is_down || !node.is_linked ? ",disconnected" : ""));
        add("link-pending-commands", 0).add("link-refcount", 1).add("last-ping-sent", 0);
        add("last-ok-ping-reply", node.silent_ms).add("last-ping-reply", node.silent_ms);
        add("down-after-milliseconds", kDownAfterMs);
    }

    template <class Value>
    InstanceFields& add(std::string_view name, const Value& value) {
        fields_.emplace_back(name, fmt::format("{}", value));
        return *this;
    }
    InstanceFields& add_role(std::string_view role, const SentinelNode& node) {
        return add("info-refresh", node.silent_ms).add("role-reported", role).add("role-reported-time", 0);
    }

    void write(ReplyWriter& reply) const {
        reply.map(fields_.size());
        for (const auto& [name, value] : fields_) {
            reply.bulk(name);
            reply.bulk(value);
        }
    }

  private:
    std::vector<std::pair<std::string_view, std::string>> fields_;
};

void write_primary(const SentinelView& view, ReplyWriter& reply) {
    InstanceFields(view.master_name, view.primary, view.primary.port, "master")
        .add_role("master", view.primary)
        .add("config-epoch", view.epoch)
        .add("num-slaves", view.replicas.size())
        .add("num-other-sentinels", view.other_sentinels.size())
        .add("quorum", (view.other_sentinels.size() + 1) / 2 + 1)
        .add("failover-timeout", kDownAfterMs)
        .add("parallel-syncs", 1)
        .write(reply);
}

void reply_master(const SentinelView& view, ReplyWriter& reply) {
    if (!view.knows_primary) return reply.error(kSentinelKnowsNoPrimary);
    write_primary(view, reply);
}

void reply_replicas(const SentinelView& view, ReplyWriter& reply) {
    reply.array(view.replicas.size());
    for (const SentinelNode& node : view.replicas)
        InstanceFields(fmt::format("{}:{}", node.host, node.port), node, node.port, "slave")
            .add_role("slave", node)
            .add("master-link-down-time", node.is_down ? node.silent_ms : 0)
            .add("master-link-status", node.is_down ? "err" : "ok")
            .add("master-host", view.primary.host)
            .add("master-port", view.primary.port)
            .add("slave-priority", 100)
            .add("slave-repl-offset", 1)
            .add("replica-announced", 1)
            .write(reply);
}

void reply_sentinels(const SentinelView& view, ReplyWriter& reply) {
    reply.array(view.other_sentinels.size());
    for (const SentinelNode& node : view.other_sentinels)
        InstanceFields(node.id, node, node.sentinel_port, "sentinel")
            .add("last-hello-message", node.silent_ms)
            .add("voted-leader", "?")
            .add("voted-leader-epoch", 0)
            .write(reply);
}

void reply_quorum_check(const SentinelView& view, ReplyWriter& reply) {
    const auto usable = 1 + std::ranges::count(view.other_sentinels, false, &SentinelNode::is_down);
    if (view.knows_primary)
        return reply.simple(fmt::format("OK {} usable Sentinels. This node has a quorum", usable));
    reply.error(fmt::format("NOQUORUM {} usable Sentinels. This node has no quorum", usable));
}

std::string sentinel_server_section(const SentinelView& view) {
    return fmt::format(
        "# Server\r\nredis_version:{}\r\ntorc_version:{}\r\nredis_mode:sentinel\r\nrun_id:{}\r\n",
        kRedisVersion, kTorcVersion, view.own_id);
}

std::string sentinel_section(const SentinelView& view) {
    return fmt::format(
        "# Sentinel\r\nsentinel_masters:1\r\nsentinel_tilt:0\r\nsentinel_tilt_since_seconds:-1\r\n"
        "sentinel_running_scripts:0\r\nsentinel_scripts_queue_length:0\r\nsentinel_simulate_failure_flags:"
        "0\r\n"
        "master0:name={},status={},address={}:{},slaves={},sentinels={}\r\n",
        view.master_name, view.knows_primary ? "ok" : "sdown", view.primary.host, view.primary.port,
        view.replicas.size(), view.other_sentinels.size() + 1);
}

template <void (*kWrite)(const SentinelView&, ReplyWriter&)>
void about_master(SentinelCall& call) {
    const SentinelView view = call.view();
    if (call.args[2] != view.master_name) return call.reply.error(kNoSuchMaster);
    kWrite(view, call.reply);
}

void primary_address(SentinelCall& call) {
    const SentinelView view = call.view();
    if (call.args[2] != view.master_name || !view.names_primary) return call.reply.null_array();
    call.reply.array(2);
    call.reply.bulk(view.primary.host);
    call.reply.bulk_integer(view.primary.port);
}

void masters(SentinelCall& call) {
    call.reply.array(1);
    write_primary(call.view(), call.reply);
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
