#include "node/replica/merge_acks.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/mutant.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "node/leaderless/quorum/write_finisher.h"
#include "repl/cell/cell_delta.h"
#include "repl/cell/unseen_writes.h"

namespace torc {
namespace {

/// The writes that a write has seen beyond its cells' version vectors. Nothing if the merge isn't checked.
std::optional<std::string_view> seen_by(const PeerLink& link, const MergeMessage& message) {
    if (message.reason != MergeReason::write || link.version() < bus_since::kRaces ||
        mutant("concurrent-write-acknowledged"))
        return std::nullopt;
    return message.seen || has_deltas(message.changes) ? message.seen : std::string_view();
}

}  // namespace

void MergeAcks::acknowledge(const Sender& from, ShardId shard, const MergeMessage& message,
                            bool is_concurrent) {
    if (message.op == 0) return;
    BusStatus status = peers_.fencing.final_verdict(from.link, from.epoch, message.reason, shard);
    if (is_concurrent && status == BusStatus::done) status = BusStatus::concurrent;
    if (status != BusStatus::done)
        return append_message(peers_.links.frame_of(from.link), AckMessage{message.op, status});
    const Lsn lsn = peers_.local.store().shard_lsn(shard);
    answers_.send_when_logged(from.link, {.lsn = lsn, .link = from.link.number, .op = message.op});
}

BusExecutor::Sink MergeAcks::sink(const Sender& from, const MergeMessage& message, const ShardSet& shards,
                                  BusStatus on_error) {
    std::optional<std::string> seen(seen_by(from.link, message));
    return [this, number = from.link.number, epoch = from.epoch, op = message.op, reason = message.reason,
            shards, on_error, seen = std::move(seen)](std::string_view reply) {
        PeerLink* const link = peers_.links.find(number);
        if (link == nullptr || op == 0) return;
        BusStatus status = peers_.fencing.final_verdict(*link, epoch, reason, shards);
        if (reply.starts_with('-'))
            status = is_unlike(reply) ? BusStatus::unlike : on_error;
        else if (status == BusStatus::done && seen &&
                 misses_a_rival(link->peer, raw_reply(reply).value_or(""), *seen))
            status = BusStatus::concurrent;
        append_message(peers_.links.frame_of(*link), AckMessage{op, status});
    };
}

BusExecutor::Sink MergeAcks::sink_of_resent(const Sender& from, const MergeMessage& message) {
    return [this, number = from.link.number, epoch = from.epoch, op = message.op,
            author = decode_write_author(message.author), shards = ShardPlans::shards_of(message.changes),
            seen = std::string(message.seen.value_or(""))](std::string_view reply) {
        PeerLink* const link = peers_.links.find(number);
        if (link == nullptr || op == 0) return;
        BusStatus status = peers_.fencing.verdict(*link, epoch, MergeReason::write);
        if (status == BusStatus::done)
            status = author ? judge_resent_write(peers_, *author, shards, seen, reply) : BusStatus::refused;
        append_message(peers_.links.frame_of(*link), AckMessage{op, status});
    };
}

void MergeAcks::acknowledge_background_merge(const Sender& from, std::string_view key,
                                             const MergeMessage& message) {
    const ShardId shard = shard_of(key_slot(key));
    if (!seen_by(from.link, message)) return acknowledge(from, shard, message);
    auto compare =
        [answer = sink(from, message, ShardSet().set(shard), BusStatus::refused)](std::string_view reply) {
            auto cells = raw_reply(reply);
            if (!cells) return answer(reply);
            std::string present = "+";
            if (const auto change = next_change(*cells)) append_seen_writes(present, change->cell, 0);
            answer(present);
        };
    peers_.executors.get(from.link, shard).run(&kCellsCommand, {"cells", key}, {}, std::move(compare));
}

ActorId MergeAcks::actor_of(NodeId node) const {
    if (node == peers_.cluster.self) return peers_.cluster.actor;
    const Peer* const peer = peers_.plans.topology().peer(node);
    return peer == nullptr ? 0 : peer->actor;
}

bool MergeAcks::is_concurrent(const PeerLink& link, std::string_view unseen,
                              const MergeMessage& message) const {
    const auto seen = seen_by(link, message);
    return seen && misses_a_rival(link.peer, unseen, *seen);
}

bool MergeAcks::misses_a_rival(NodeId sender, std::string_view unseen, std::string_view seen) const {
    return !unseen.empty() && std::ranges::any_of(uncovered_writes(unseen, seen), [&](const Dot& dot) {
        return is_rival(sender, dot.actor);
    });
}

/// Each datacenter has a coordinator of its own, whose writes race with the others' by design. With several
/// datacenters only the running nodes of the sender's count, because that of an ended actor isn't known.
bool MergeAcks::is_rival(NodeId sender, ActorId actor) const {
    if (actor == actor_of(sender)) return false;
    const RingState& ring = peers_.plans.ring().state();
    const RingMember* const from = ring.member(sender);
    if (from == nullptr) return true;
    const auto is_near = [from](const RingMember& member) { return member.datacenter == from->datacenter; };
    if (std::ranges::all_of(ring.members, is_near)) return true;
    return std::ranges::any_of(ring.members, [&](const RingMember& member) {
        return is_near(member) && actor_of(member.id) == actor;
    });
}

}  // namespace torc
