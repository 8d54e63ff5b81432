#include "node/routing/transaction_router.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/wire/slots.h"
#include "commands/acl/access_rules.h"
#include "commands/server/debug.h"
#include "commands/transactions.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/dispatch/late_commands.h"

namespace torc {

Routed TransactionRouter::route_watch(const RouteInput& in, const KeyFacts& keys) {
    ClusterClient& state = in.client.cluster;
    const SlotId slot = keys.named.front().slot;
    if (!in.is_from_client()) return keys_.route(in, slot, KeyRouter::Access::read);
    if (!keys.has_one_slot && switch_.wait_for_handover(in) == Routed::wait) return Routed::wait;
    const NodeId target = remote_coordinator_of(peers_.plans.plan(shard_of(slot)));
    const bool watches_already = state.watch.node != 0 || in.client.state->watch != nullptr;
    if (target == 0) {
        const Routed routed = keys_.route(in, slot, KeyRouter::Access::read);
        if (routed != Routed::here) return routed;
    }
    // Watches on two nodes can't be checked atomically.
    state.watch.is_lost |= watches_already && state.watch.node != target;
    state.watch.slot = slot;
    if (target == 0) return Routed::here;
    state.watch.node = target;
    ForwardedRequest request;
    request.commands.add(in.args);
    request.keys = rules_.touched_keys(in);
    request.shard = shard_of(slot);
    request.node = target;
    return forwarder_.forward(in.client, std::move(request));
}

bool TransactionRouter::refuses_queue(const RouteInput& in) const {
    // A node of an earlier release forwards any transaction.
    if (!in.is_from_client() && refuses_forwarding(in)) return true;
    for (const QueuedCommand& queued : in.client.state->queue) {
        if (debugs_node(*queued.spec)) {
            // The node that runs the transaction applies its own setting too.
            if (!in.is_from_client() || peers_.plans.is_alone() || rules_.may_debug(*in.client.state))
                continue;
            in.error = kDebugNotAllowed;
            return true;
        }
        if (walks_keys(*queued.spec) && peers_.plans.ring().state().members.empty()) {
            in.error = kNotInACluster;
            return true;
        }
        const bool is_for_one_node = spans_keyspace(*queued.spec) && !walks_keys(*queued.spec);
        if (queued.spec->spread == Spread::ring_step ||
            (is_for_one_node && in.is_from_client() && !peers_.plans.is_alone())) {
            in.error = fmt::format("ERR {} is not allowed in a cluster's transaction",
                                   upper_case(queued.spec->name));
            return true;
        }
    }
    return false;
}

bool TransactionRouter::refuses_size(const RouteInput& in) const {
    const size_t limit = peers_.links.size_limits().command_bytes;
    const uint64_t bytes = in.client.state->queued_bytes;
    if (!in.is_from_client() || bytes <= limit) return false;
    in.error = fmt::format(
        "ERR a transaction of {} bytes is too large for a cluster, whose nodes send each other at most {}",
        bytes, limit);
    return true;
}

bool TransactionRouter::refuses_forwarding(const RouteInput& in) {
    for (const QueuedCommand& queued : in.client.state->queue) {
        if ((queued.spec->flags & kChangesConnection) == 0) continue;
        in.error = fmt::format(
            "ERR '{}' changes the connection, but this transaction runs on another node. Send it last, or "
            "outside MULTI",
            full_command_name(*queued.spec));
        return true;
    }
    return false;
}

Routed TransactionRouter::abort(const RouteInput& in) {
    in.client.reply.null_array();
    end_transaction(transactions_, *in.client.state);
    return Routed::answered;
}

Routed TransactionRouter::route_exec(const RouteInput& in, const KeyFacts& keys) {
    // A watch may have come here before this node's handover has ended. EXEC would fail until then.
    if (in.client.state->watch != nullptr && peers_.plans.ring().traits().has_one_coordinator &&
        switch_.wait_for_handover(in) == Routed::wait)
        return Routed::wait;
    if (keys.named.empty())
        return route_exec_by_slot(in, static_cast<SlotId>(std::max(in.client.cluster.watch.slot, 0)), false);
    const auto slot = slots_.leading_slot(in, keys);
    return slot ? route_exec_by_slot(in, *slot, true) : slot.error();
}

Routed TransactionRouter::route_exec_by_slot(const RouteInput& in, SlotId slot, bool has_keys) {
    ClientState& client = *in.client.state;
    const ClusterClient& state = in.client.cluster;
    const ShardPlan& plan = peers_.plans.plan(shard_of(slot));
    const bool write = rules_.is_write(in);
    const bool stays = !in.is_from_client() && !(write && keys_.must_relay(in.client, plan, shard_of(slot)));
    const NodeId target = stays ? 0 : remote_coordinator_of(plan);
    const bool watches = state.watch.node != 0 || client.watch != nullptr ||
                         (!in.is_from_client() && state.request.must_watch);
    if (state.watch.is_lost || (watches && state.watch.node != target)) {
        // The node that watched can no longer tell whether the keys have changed.
        return abort(in);
    }
    if (write && !state.reads.empty() && (target != 0 || !has_keys)) return in.wait_for_replies();
    if (target != 0) {
        if (holds_back_node_commands(in.client)) return Routed::wait;
        if (refuses_forwarding(in)) return Routed::refused;
        return forward_exec(in, slot, watches ? target : 0);
    }
    // This node can't log what its copy lacks.
    if (state.attempt.newer_replica != 0 && !write && !watches) {
        if (holds_back_node_commands(in.client)) return Routed::wait;
        if (refuses_forwarding(in)) return Routed::refused;
        in.client.cluster.forwards_astray = true;
        return forward_exec(in, slot, state.attempt.newer_replica);
    }
    if (!has_keys && state.watch.slot < 0 && !holds_for_any(in.client, in.spec(), flushes_keys))
        return keys_.route_unnamed_keys(in);
    using Access = KeyRouter::Access;
    const bool will_abort = watches && client.watch == nullptr;
    const bool reads = has_keys && !client.queue.empty() && !will_abort;
    return keys_.route(in, slot, write ? Access::write : reads ? Access::quorum_read : Access::read);
}

ForwardedRequest TransactionRouter::pack(const RouteInput& in) {
    const ClientState& client = *in.client.state;
    ForwardedRequest request;
    name_user(in, request);
    for (const QueuedCommand& queued : client.queue) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        packer_.pack(request.commands, in.client, *queued.spec, words);
    }
    request.transaction = true;
    return request;
}

/// `node` must run the transaction; 0 means the slot's coordinator.
Routed TransactionRouter::forward_exec(const RouteInput& in, SlotId slot, NodeId node) {
    ClientState& client = *in.client.state;
    QueuedSelects selects(client);
    if (!selects.empty() && !in.client.replies->empty()) return in.wait_for_replies();
    ForwardedRequest request = pack(in);
    request.selects = std::move(selects);
    request.write = rules_.is_write(in);
    request.keys = rules_.touched_keys(in);
    request.shard = shard_of(slot);
    request.node = node;
    request.watches = in.client.cluster.watch.node != 0;
    in.client.cluster.watch.node = 0;  // the EXEC over there ends the watch
    end_transaction(transactions_, client);
    return forwarder_.forward(in.client, std::move(request));
}

/// Commands are permitted on the client's node, and users of a configuration file exist on that node alone.
/// So the coordinator applies the user's rules only where it must: to the commands of scripts, and if the
/// rules have changed since the commands were queued.
void TransactionRouter::name_user(const RouteInput& in, ForwardedRequest& request) {
    ClientState& client = *in.client.state;
    request.user = client.user == kPeerUser ? client.origin_user : client.user;
    if (client.access->is_unrestricted()) return;
    const auto is_permitted = [&](const QueuedCommand& queued) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        return rules_.is_permitted(client, *queued.spec, words);
    };
    if (!rules_.has_scripts(in) && std::ranges::all_of(client.queue, is_permitted)) return;
    peers_.metadata.send_changed_users();
    request.commands.add({kRunAs, client.user});
}

}  // namespace torc
