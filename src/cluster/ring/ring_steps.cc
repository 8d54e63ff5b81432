// The steps from one ring to the next. Each makes a whole new state; what it refuses, it refuses with a
// sentence for the operator.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/ring/ring.h"
#include "cluster/ring/token_allocator.h"

namespace torc {
namespace {

/// The members that the token allocator may deal with: all but the spares.
std::vector<RingMember> without_spares(const RingState& ring) {
    std::vector<RingMember> members = ring.members;
    std::erase_if(members, [&](const RingMember& member) { return ring.is_spare(member.id); });
    return members;
}

void add_member(RingState& ring, const RingMember& member) {
    if (ring.member(member.id) != nullptr) return;  // a spare
    const auto place = std::ranges::lower_bound(ring.members, member.id, {}, &RingMember::id);
    ring.members.insert(place, member);
}

void drop_member(RingState& ring, NodeId id) {
    std::erase_if(ring.members, [id](const RingMember& member) { return member.id == id; });
}

std::unexpected<Error> refuse(std::string why) {
    return fail(ErrorKind::refused, std::move(why));
}

Result<void> check_newcomer(const RingState& ring, const RingMember& newcomer) {
    const std::string name = node_name(newcomer.id);
    if (newcomer.id == 0 || newcomer.vnodes == 0 || newcomer.vnodes > kMaxVnodes ||
        newcomer.datacenter.size() > kMaxPlaceName || newcomer.rack.size() > kMaxPlaceName)
        return fail(
            ErrorKind::invalid,
            fmt::format("node {} can't be a member: its id, vnodes, rack or datacenter is invalid", name));
    if (const RingMember* const known = ring.member(newcomer.id);
        known != nullptr && (!ring.is_spare(newcomer.id) || *known != newcomer))
        return refuse(fmt::format("node {} is a member already", name));
    if (std::ranges::binary_search(ring.barred, newcomer.id))
        return refuse(fmt::format("node {} was removed by force and may not come back", name));
    return {};
}

Result<void> check_movable(const RingState& ring) {
    if (ring.members.empty()) return refuse("there is no ring yet");
    if (ring.is_switching()) return refuse(ring.describe_switch());
    if (ring.move) return refuse(ring.move->describe() + ": one change at a time");
    return {};
}

Result<void> check_room(const RingState& ring, NodeId newcomer) {
    if (ring.members.size() < kMaxRingMembers || ring.member(newcomer) != nullptr) return {};
    return refuse(fmt::format("the ring already has the maximum of {} members", ring.members.size()));
}

Result<void> check_member(const RingState& ring, NodeId id) {
    if (ring.member(id) != nullptr) return {};
    return fail(ErrorKind::not_found, fmt::format("node {} is not a member of the ring", node_name(id)));
}

/// Tokens of `from` become those of `to`; re-sorted, since owners order the tokens of one shard.
std::vector<Token> hand_over(std::vector<Token> tokens, NodeId from, NodeId to) {
    for (Token& token : tokens)
        if (token.owner == from) token.owner = to;
    std::ranges::sort(tokens, token_before);
    return tokens;
}

/// Without its move and without whoever came with it.
void drop_move(RingState& ring) {
    if (ring.move->adds_owner()) drop_member(ring, ring.move->subject);
    ring.move.reset();
}

/// The tokens that a move leads to once `removed` is out; `present` has lost it already.
std::vector<Token> move_without(const RingState& ring, const std::vector<Token>& present, NodeId removed) {
    if (ring.move->kind == RingMove::Kind::replace)
        return hand_over(present, ring.move->replaced, ring.move->subject);
    std::vector<RingMember> members = ring.members;
    std::erase_if(members, [&](const RingMember& member) { return !holds_tokens(ring.move->tokens, member.id); });
    return tokens_after_leave(members, ring.move->tokens, removed, ring.replication_factor);
}

std::vector<Token> tokens_for_factor(const RingState& ring, uint32_t factor) {
    if (!ring.allows_one_group(ring.coordinators))
        return tokens_after_factor_change(without_spares(ring), ring.tokens, ring.replication_factor, factor);
    // The first owners stay. They include the coordinator, and are on as many racks as possible.
    const RingTable table(ring);
    std::vector<Token> tokens = ring.tokens;
    std::erase_if(tokens, [&](const Token& token) { return table.rank(token.owner, 0) >= factor; });
    return tokens;
}

/// True if the one coordinator should stay through the join that `next` begins, since its clients would
/// otherwise have to move or be forwarded. That takes a trade of tokens. A provisional ring may be sharded
/// later, so it trades only among nodes of equal weight.
bool keeps_coordinator(const RingTable& present, const RingState& next) {
    if (!present.traits().is_provisional)
        return next.coordinators == Coordinators::one && present.traits().has_one_coordinator;
    return next.obstacle_to_provisional().empty() &&
           std::ranges::adjacent_find(next.members, std::not_equal_to(), &RingMember::vnodes) ==
               next.members.end();
}

/// The most nodes that own a shard before or after the ring's move.
size_t max_replicas_during_move(const RingTable& table) {
    size_t most = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        size_t replicas = table.owners(shard).size();
        for (const NodeId id : table.next_owners(shard)) replicas += table.owns(id, shard) ? 0 : 1;
        most = std::max(most, replicas);
    }
    return most;
}

}  // namespace

RingState next_epoch(RingState ring) {
    ++ring.epoch;
    return ring;
}

RingState found_ring(uint64_t cluster_id, uint32_t replication_factor, const RingMember& founder,
                     Coordinators coordinators) {
    RingState ring;
    ring.coordinators = coordinators;
    ring.cluster_id = cluster_id;
    ring.epoch = 1;
    ring.replication_factor = std::clamp(replication_factor, 1u, kMaxReplicationFactor);
    ring.members.push_back(founder);
    ring.tokens = tokens_after_join(ring.members, {}, founder.id, ring.replication_factor);
    return ring;
}

Result<RingState> begin_join(const RingState& ring, const RingMember& joiner) {
    auto with_spare = add_spare(ring, joiner);
    if (!with_spare) return with_spare;
    RingState next = std::move(*with_spare);
    next.move = {RingMove::Kind::join, joiner.id, 0, {}};
    next.move->tokens = tokens_after_join(without_spares(next), next.tokens, joiner.id, next.replication_factor);
    if (const RingTable present(ring); keeps_coordinator(present, next))
        if (const auto kept = make_first_owner(*finish_move(next), present.owners(0).front()))
            next.move->tokens = kept->tokens;
    return next;
}

Result<RingState> add_spare(const RingState& ring, const RingMember& spare) {
    if (const auto ok = check_movable(ring); !ok) return fail(ok.error());
    if (const auto ok = check_newcomer(ring, spare); !ok) return fail(ok.error());
    if (const auto ok = check_room(ring, spare.id); !ok) return fail(ok.error());
    RingState next = next_epoch(ring);
    add_member(next, spare);
    return next;
}

Result<RingState> begin_leave(const RingState& ring, NodeId leaver) {
    if (const auto ok = check_movable(ring); !ok) return fail(ok.error());
    if (const auto ok = check_member(ring, leaver); !ok) return fail(ok.error());
    RingState next = next_epoch(ring);
    if (ring.is_spare(leaver)) {
        drop_member(next, leaver);
        return next;
    }
    const std::vector<RingMember> owners = without_spares(ring);
    if (owners.size() == 1) return refuse("the last node of a ring can't leave it");
    next.move = {RingMove::Kind::leave, leaver, 0,
                 tokens_after_leave(owners, next.tokens, leaver, next.replication_factor)};
    return next;
}

Result<RingState> begin_replace(const RingState& ring, const RingMember& replacement, NodeId dead) {
    if (const auto ok = check_movable(ring); !ok) return fail(ok.error());
    if (const auto ok = check_member(ring, dead); !ok) return fail(ok.error());
    if (const auto ok = check_newcomer(ring, replacement); !ok) return fail(ok.error());
    const std::string& datacenter = ring.member(dead)->datacenter;
    if (datacenter != replacement.datacenter)
        return refuse(fmt::format("a node of datacenter '{}' can't replace one of '{}'",
                                  replacement.datacenter, datacenter));
    RingState next = next_epoch(ring);
    add_member(next, replacement);
    if (ring.is_spare(dead)) {
        drop_member(next, dead);
        return next;
    }
    next.move = {RingMove::Kind::replace, replacement.id, dead, hand_over(ring.tokens, dead, replacement.id)};
    return next;
}

Result<RingState> begin_factor_change(const RingState& ring, uint32_t replication_factor) {
    if (replication_factor == 0 || replication_factor > kMaxReplicationFactor)
        return fail(ErrorKind::invalid,
                    fmt::format("the replication factor must be between 1 and {}", kMaxReplicationFactor));
    if (const auto ok = check_movable(ring); !ok) return fail(ok.error());
    RingState next = next_epoch(ring);
    next.move = {.kind = RingMove::Kind::set_factor,
                 .tokens = tokens_for_factor(ring, replication_factor),
                 .replication_factor = replication_factor};
    const RingTable table(next);
    if (table.next_owners(0).size() == table.owners(0).size()) {
        next.move.reset();
        next.replication_factor = replication_factor;
    } else if (max_replicas_during_move(table) > kMaxShardReplicas) {
        return refuse(fmt::format("a key would have more than {} copies over all datacenters", kMaxShardReplicas));
    }
    return next;
}

Result<RingState> finish_move(const RingState& ring) {
    if (!ring.move) return refuse("no node is joining or leaving");
    RingState next = next_epoch(ring);
    next.tokens = std::move(next.move->tokens);
    next.replication_factor = ring.next_factor();
    if (ring.move->kind == RingMove::Kind::leave) drop_member(next, ring.move->subject);
    if (ring.move->kind == RingMove::Kind::replace) drop_member(next, ring.move->replaced);
    next.move.reset();
    return next;
}

Result<RingState> abort_move(const RingState& ring) {
    if (!ring.move) return refuse("no node is joining or leaving");
    RingState next = next_epoch(ring);
    drop_move(next);
    return next;
}

Result<RingState> force_remove(const RingState& ring, NodeId id) {
    if (const auto ok = check_member(ring, id); !ok) return fail(ok.error());
    RingState next = next_epoch(ring);
    next.level_switch.reset();                   // it needs every member
    next.next_swap.reset();                      // likewise
    if (next.announces_rules()) next.colocation = next.colocation.reversed();
    if (next.move) next.move->is_joint = false;  // other nodes may have to catch up now
    if (next.move && (next.changes_factor() || next.move->subject == id || next.move->replaced == id))
        drop_move(next);
    if (next.is_spare(id)) drop_member(next, id);
    if (next.member(id) != nullptr) {  // else it was the one that came
        std::vector<RingMember> present = next.members;
        std::erase_if(present,
                      [&](const RingMember& member) { return !holds_tokens(next.tokens, member.id); });
        if (present.size() == 1) return refuse("the last node that holds data can't be removed");
        next.tokens = tokens_after_leave(present, next.tokens, id, next.replication_factor);
        // A leaver that is the only one left stays.
        if (next.move && next.move->kind == RingMove::Kind::leave && present.size() == 2) drop_move(next);
        if (next.move) next.move->tokens = move_without(next, next.tokens, id);
        drop_member(next, id);
    }
    next.barred.insert(std::ranges::lower_bound(next.barred, id), id);
    return next;
}

Result<RingState> begin_swap(const RingState& ring, const DatabaseSwap& swap) {
    if (const auto ok = check_movable(ring); !ok) return fail(ok.error());
    RingState next = next_epoch(ring);
    next.next_swap = swap;
    return next;
}

Result<RingState> end_swap(const RingState& ring, bool takes_effect) {
    if (!ring.next_swap) return refuse("no databases are being swapped");
    RingState next = next_epoch(ring);
    next.next_swap.reset();
    if (!takes_effect) return next;
    next.databases.exchange(ring.next_swap->first, ring.next_swap->second);
    next.last_swap = ring.next_swap;
    return next;
}

Result<RingState> make_first_owner(const RingState& ring, NodeId id) {
    if (ring.move) return refuse(ring.move->describe());
    const RingTable before(ring);
    if (!before.owned(id).all())
        return fail(ErrorKind::refused, "the cluster is sharded, so no node can take over all keys");
    const NodeId first = before.owners(0).front();
    if (ring.member(first)->datacenter != ring.member(id)->datacenter)
        return fail(ErrorKind::refused, "the primary can't move to another datacenter");
    RingState next = next_epoch(ring);
    for (Token& token : next.tokens)
        if (token.owner == first || token.owner == id) token.owner = token.owner == id ? first : id;
    std::ranges::sort(next.tokens, token_before);
    const RingTable after(next);
    const auto keeps_its_shards = [&](const RingMember& member) {
        return before.owned(member.id) == after.owned(member.id);
    };
    if (after.owners(0).front() != id || !std::ranges::all_of(ring.members, keeps_its_shards))
        return fail(ErrorKind::refused, "data would have to move between nodes");
    return next;
}

}  // namespace torc
