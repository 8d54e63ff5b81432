#include "node/replica/forward_server.h"

#include <fmt/format.h>

#include <charconv>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "commands/command_table.h"
#include "commands/renamed_commands.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/spec_cache.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {

/// The key of the first command that has exactly one; empty if none has.
std::string_view first_key(const ForwardMessage& message) {
    for (const std::vector<std::string_view>& words : message.commands) {
        const auto position = static_cast<size_t>(SpecCache::of_this_thread().find(words.front()).one_key);
        if (position > 0 && position < words.size()) return words[position];
    }
    return {};
}

ShardId stored_shard_of(const RingTable& ring, const KeyRef& key) {
    const ColocationRule* const rule = ring.state().colocation.rules.find(key.bytes);
    return shard_of(rule != nullptr ? rule->slot : key.slot);
}

std::optional<ShardId> shard_to_flush(const ForwardMessage& message) {
    if (message.transaction) return std::nullopt;
    const std::vector<std::string_view>& words = message.commands.front();
    if (words.size() != 2 || errand_command(words[0]) != &kFlushShardCommand) return std::nullopt;
    return flushed_shard(words[1]);
}

BusExecutor::Settings settings_of(const PeerLink& link, const ForwardMessage& message) {
    BusExecutor::Settings settings;
    const auto trace_flags = static_cast<uint8_t>(message.op >> ForwardSource::kTraceShift & kAllTraceFlags);
    settings.trace = {trace_flags, link.number, message.op};
    settings.resp3 = message.resp3;
    settings.readonly = message.readonly;
    settings.db = message.db;
    settings.must_join = message.joined;
    settings.read_level = message.read_level;
    settings.write_level = message.write_level;
    settings.must_watch = message.watches;
    settings.relayed = message.relayed;
    settings.source = {link.number, message.op, link.peer, message.stamp};
    settings.sender = {link.number, message.session,
                       (message.op & ForwardSource::kRelayBit) != 0 && link.version() >= bus_since::kWritten};
    if (__builtin_expect(message.transaction, 0)) {
        settings.local = message.local && link.socket->is_loopback();
        settings.origin_user = message.user;
    }
    return settings;
}

}  // namespace

void ForwardServer::serve(PeerLink& link, const ForwardMessage& message, const ArrivedMessage& arrived) {
    // Releasing the lock appends the log frame, which only the commands of one session may share.
    if (std::exchange(last_session_, message.session) != message.session) peers_.local.release_locks();
    run(link, message, arrived);
    if (!arrived.has_neighbour) peers_.local.release_locks();
}

void ForwardServer::run(PeerLink& link, const ForwardMessage& message, const ArrivedMessage& arrived) {
    const KeyRef& hashed = arrived.key;
    ClusterCounters::add(peers_.cluster.counters.forwards_served);
    const int64_t deadline_ms = peers_.local.clock().deadline_from(link.version(), message.deadline_ms);
    if (peers_.may_be_too_late({link.number, message.op}, deadline_ms) && !mutant("late-forward-run"))
        return answer(link.number, message.op, BusStatus::too_late);
    if (const BusStatus status = admit(link, message, hashed); status != BusStatus::done)
        return answer(link.number, message.op, status);
    BusExecutor::Settings settings = settings_of(link, message);
    settings.deadline_ms = deadline_ms;
    settings.arrived_ms = peers_.clock.now_ms();
    settings.has_neighbour = arrived.has_neighbour && !message.transaction;
    if (__builtin_expect(renamed_.any(), 0)) {
        const std::string_view removed = removed_command(message);
        if (!removed.empty() && !message.transaction) {
            return answer(link.number, message.op, BusStatus::done,
                          fmt::format("-ERR unknown command '{}' on that node\r\n", removed));
        }
        settings.aborts = !removed.empty();
    }
    BusExecutor* const executor = sessions_.executor_for(link, message.session);
    if (executor == nullptr) return answer(link.number, message.op, BusStatus::later);
    if (message.transaction)
        return executor->run_transaction(message.commands, settings,
                                         reply_sink(link.number, message, hashed));
    const std::vector<std::string_view>& words = message.commands.front();
    executor->run(errand_command(words.front()), words, settings, reply_sink(link.number, message, hashed));
}

/// Returns `done` if the request may run here.
BusStatus ForwardServer::admit(const PeerLink& link, const ForwardMessage& message, const KeyRef& hashed) {
    // The sender is alive, so a node that knows no usable peer has just started and will know one soon.
    if (!peers_.cluster.gathered() || !peers_.plans.has_usable_peer()) return BusStatus::later;
    // A transaction that watches here ends here, even if its keys have another coordinator by now.
    if (const std::string_view key = first_key(message); !key.empty() && !message.watches) {
        const ShardPlan& plan = peers_.plans.plan(
            stored_shard_of(peers_.plans.ring(), hash_key(peers_.local.store(), key, hashed)));
        if (!plan.self_owns() && plan.usable_owners() != 0) return BusStatus::elsewhere;
        // Two nodes that claim a shard at once each hand it to the other. The earlier owner coordinates.
        if (message.relayed && plan.ceded_to_earlier(link.peer)) return BusStatus::elsewhere;
    }
    // A flush isn't routed again, and would leave the keys that a faulty disk has missed.
    if (__builtin_expect(peers_.cluster.disk.load(std::memory_order_relaxed) != DiskState::healthy, 0))
        if (const auto shard = shard_to_flush(message); shard && peers_.plans.plan(*shard).self_yields())
            return BusStatus::elsewhere;
    return BusStatus::done;
}

/// The name of a command that acts on this node, such as SLOWLOG or CONFIG, and that `rename-command` has
/// removed here; empty if there is none. Commands on data are the cluster's, and WAIT and UNWATCH serve the
/// session.
std::string_view ForwardServer::removed_command(const ForwardMessage& message) const {
    for (const std::vector<std::string_view>& words : message.commands) {
        const CommandSpec* const spec = CommandTable::instance().find(words.front());
        if (spec == nullptr || !is_about_node(*spec)) continue;
        const bool serves_session =
            !message.transaction && (spec->categories & (kCatConnection | kCatTransaction)) != 0;
        if (!serves_session && renamed_.is_removed(*spec)) return spec->name;
    }
    return {};
}

BusExecutor::Sink ForwardServer::reply_sink(LinkNumber link, const ForwardMessage& message,
                                            const KeyRef& hashed) {
    const CommandSpec* const spec =
        message.transaction ? nullptr
                            : SpecCache::of_this_thread().find(message.commands.front().front()).spec;
    // A script's error doesn't prove that nothing was changed.
    const bool is_plain = spec != nullptr && !spec->keys.empty() && !runs_script(*spec);
    return [this, link, op = message.op, is_plain,
            shard = stored_shard_of(peers_.plans.ring(), hashed)](std::string_view reply) {
        // A command that was relayed here can't be relayed again.
        if (is_plain && is_disk_error(reply) && peers_.plans.plan(shard).self_yields())
            answer(link, op, BusStatus::elsewhere);
        else if (__builtin_expect(reply == kCalledReply, 0))
            answer(link, op, BusStatus::called);
        else
            answer(link, op, BusStatus::done, reply);
    };
}

void ForwardServer::answer(LinkNumber link, uint64_t op, BusStatus status, std::string_view reply) {
    constexpr std::string_view kTooLarge =
        "-ERR the command was carried out, but its reply is too large for the cluster's bus\r\n";
    PeerLink* const to = peers_.links.find(link);
    if (to != nullptr && !peers_.links.append_if_it_fits(*to, ForwardReply{op, status, reply}))
        peers_.links.answer(link, ForwardReply{op, status, kTooLarge});
}

}  // namespace torc
