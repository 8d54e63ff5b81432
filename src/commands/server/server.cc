// Commands about the whole server that are too small for a file of their own.
#include <fmt/format.h>

#include <algorithm>

#include "base/config/config.h"
#include "base/config/unkept_promises.h"
#include "base/time.h"
#include "commands/call.h"
#include "commands/cluster/cluster_info.h"
#include "commands/cluster/shown_role.h"
#include "commands/cluster_view.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/followers.h"
#include "commands/following.h"
#include "commands/large_values.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace server_cc {

constexpr size_t kLongestHost = 255;

void dbsize(Call& call) {
    call.reply.integer(static_cast<int64_t>(call.keys.size()));
}

/// SYNC or ASYNC, or what lazyfree-lazy-user-flush says; absent when a syntax error was replied.
std::optional<bool> lazily(Call& call) {
    if (call.args.size() == 1) return call.node.config().text("lazyfree-lazy-user-flush") == "yes";
    if (call.args.size() == 2 && word_is(call.args[1], "async")) return true;
    if (call.args.size() == 2 && word_is(call.args[1], "sync")) return false;
    return call.refuse(errors::kSyntax);
}

/// Returns false after replying with an error.
bool prepare_flush(Call& call, Keyspace& keys, bool flushes_all) {
    LargeValues* const large = keys.large_values();
    const auto prepared = large == nullptr ? Result<void>() : large->prepare_flush(flushes_all);
    if (prepared && *prepared) return true;
    // The reply of an unfinished command is taken back, but only an error keeps it from Redis replicas.
    return refuse_with(call, "ERR " + (prepared ? prepared->error().message : "unfinished"));
}

void drop_indexes(Call& call) {
    if (SearchAccess* const search = call.node.search()) search->drop_for_flush(call.client);
}

void flushdb(Call& call) {
    const auto lazy = lazily(call);
    if (!lazy || !prepare_flush(call, call.keys, false)) return;
    call.keys.flush(*lazy);
    if (call.keys.db() == 0) drop_indexes(call);
    call.reply.ok();
}

void flushall(Call& call) {
    const auto lazy = lazily(call);
    if (!lazy) return;
    for (unsigned db = 0; db < call.keys.databases(); ++db)
        if (!prepare_flush(call, call.keys.in_db(db), true)) return;
    for (unsigned db = 0; db < call.keys.databases(); ++db) call.keys.in_db(db).flush(*lazy);
    drop_indexes(call);
    call.reply.ok();
}

void time(Call& call) {
    const int64_t now_us = call.node.clock().wall_us();
    call.reply.array(2);
    call.reply.bulk_integer(now_us / 1'000'000);
    call.reply.bulk_integer(now_us % 1'000'000);
}

void role_of_followed(Call& call, const Followers::Facts& facts) {
    call.reply.array(3);
    call.reply.bulk("master");
    call.reply.integer(static_cast<int64_t>(facts.offset));
    call.reply.array(facts.followers.size());
    for (const Followers::Fact& follower : facts.followers) {
        call.reply.array(3);
        call.reply.bulk(follower.address);
        call.reply.bulk_integer(follower.port);
        call.reply.bulk_integer(static_cast<int64_t>(follower.offset));
    }
}

std::string_view stage_name(FollowFacts::Stage stage) {
    constexpr std::string_view kNames[] = {"connect", "connecting", "handshake", "sync", "connected"};
    return kNames[static_cast<size_t>(stage)];
}

void role_of_follower(Call& call, const FollowFacts& facts) {
    call.reply.array(5);
    call.reply.bulk("slave");
    call.reply.bulk(facts.host);
    call.reply.integer(facts.port);
    call.reply.bulk(stage_name(facts.stage));
    call.reply.integer(facts.stage == FollowFacts::Stage::connected ? facts.offset : -1);
}

void role(Call& call) {
    if (const FollowFacts facts = call.node.following().facts(); facts.follows()) return role_of_follower(call, facts);
    if (const auto primary = shown_primary(call.node, call.client.port_view)) return role_of_follower(call, *primary);
    const Followers* const followers = call.node.followers();
    if (followers != nullptr && call.node.cluster() == nullptr) return role_of_followed(call, followers->facts());
    call.reply.array(3);
    call.reply.bulk("master");
    call.reply.integer(0);
    const ClusterPicture picture =
        call.node.cluster() == nullptr ? ClusterPicture{} : call.node.cluster()->picture();
    const auto replicas = replicas_in(picture);
    call.reply.array(replicas.size());
    for (const ClusterNode* replica : replicas) {
        call.reply.array(3);
        call.reply.bulk(replica->client.host);
        call.reply.bulk_integer(port_in_view(*replica, call.client.port_view));
        call.reply.bulk_integer(0);
    }
}

void replicaof(Call& call) {
    Following& following = call.node.following();
    if (word_is(call.args[1], "no") && word_is(call.args[2], "one")) {
        call.node.config().note("replicaof", "");
        if (!following.promote(call.client)) call.reply.ok();
        return;
    }
    const auto port = parse_integer(call.args[2]);
    if (!port || *port < 0 || *port > 65535) return call.reply.error("ERR Invalid master port");
    const std::string host(call.args[1]);
    // It would be a line of the configuration's file.
    const auto is_odd = [](unsigned char c) { return c <= ' ' || c == '"' || c == '\'' || c == '\\' || c == 127; };
    if (host.empty() || host.size() > kLongestHost || std::ranges::any_of(host, is_odd))
        return call.reply.error("ERR Invalid master host");
    if (const auto unkept = find_unkept_promise(call.node.config(), {{"replicaof", host}}))
        return call.reply.error("ERR " + unkept->why);
    // Of keys that only other nodes have the log tells (server/replicaof/cluster_follower.h).
    if (call.node.cluster() != nullptr && !following.facts().follows() && !call.node.databases().empty())
        return call.reply.error(
            "ERR this cluster has keys, and only an empty cluster can start replicating: FLUSHALL deletes "
            "them");
    if (!following.follow(host, static_cast<int>(*port)))
        return call.reply.simple("OK Already connected to specified master");
    call.node.config().note("replicaof", fmt::format("{} {}", host, *port));
    call.reply.ok();
}

/// Torc has no coordinated failover. What Redis finds wrong about the words it says first.
void failover(Call& call) {
    if (call.node.cluster() != nullptr) return call.reply.error("ERR FAILOVER not allowed in cluster mode.");
    if (call.args.size() == 2 && word_is(call.args[1], "abort"))
        return call.reply.error("ERR No failover in progress.");
    bool target = false, timeout = false, force = false;
    for (size_t i = 1; i < call.args.size(); ++i) {
        const size_t left = call.args.size() - i - 1;
        const auto is = [&](std::string_view word, bool& seen, size_t values) {
            return !seen && left >= values && word_is(call.args[i], word) && (seen = true);
        };
        if (is("timeout", timeout, 1)) {
            const auto milliseconds = parse_integer(call.args[++i]);
            if (!milliseconds) return call.reply.error(errors::kNotInteger);
            if (*milliseconds <= 0) return call.reply.error("ERR FAILOVER timeout must be greater than 0");
        } else if (is("to", target, 2)) {
            i += 2;
            if (!parse_integer(call.args[i])) return call.reply.error(errors::kNotInteger);
        } else if (!is("force", force, 0)) {
            return call.reply.error(errors::kSyntax);
        }
    }
    if (const Followers* const replicas = call.node.followers(); replicas && !replicas->facts().followers.empty())
        return call.reply.error("ERR FAILOVER is not supported. Use CLIENT PAUSE WRITE and REPLICAOF instead.");
    call.reply.error("ERR FAILOVER requires connected replicas.");
}

void monitor(Call& call) {
    if (call.client.in_multi) return call.reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
    call.node.start_monitor(call.client);
    call.reply.ok();
}

constexpr uint64_t kFlushes = kWrite | kLocksAll;
constexpr uint64_t kFlushing = kCatKeyspace | kCatWrite | kCatSlow | kCatDangerous;
constexpr uint64_t kFollowing = kAdmin | kNoScript | kStale | kNoAsyncLoading | kLocksAll;

constexpr CommandSpec kCommands[] = {
    on_cluster({"dbsize", 1, kReadonly | kFast | kCountsKeys, kCatKeyspace | kCatRead | kCatFast, {}, dbsize},
               Spread::to_nodes, GatherKind::sum),
    {"failover", -1, kAdmin | kNoScript | kStale, kAdminSlow, {}, failover},
    on_cluster(on_write({"flushall", -1, kFlushes | kOtherDb, kFlushing, {}, flushall}, {'g', kNoEvent},
                        replicate_verbatim),
               Spread::flush, GatherKind::ok),
    on_cluster(
        on_write({"flushdb", -1, kFlushes, kFlushing, {}, flushdb}, {'g', kNoEvent}, replicate_verbatim),
        Spread::flush, GatherKind::ok),
    {"monitor", 1, kAdmin | kNoScript | kLoading | kStale, kAdminSlow, {}, monitor},
    on_cluster({"replicaof", 3, kFollowing, kAdminSlow, {}, replicaof}, Spread::this_node),
    {"role", 1, kNoScript | kLoading | kStale | kFast, kCatAdmin | kCatFast | kCatDangerous, {}, role},
    on_cluster({"slaveof", 3, kFollowing, kAdminSlow, {}, replicaof}, Spread::this_node),
    {"time", 1, kLoading | kStale | kFast, kCatFast, {}, time},
};

}  // namespace server_cc
}  // namespace

std::span<const CommandSpec> server_commands() {
    return server_cc::kCommands;
}

}  // namespace torc
