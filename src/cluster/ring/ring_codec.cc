// A ring as bytes. Owners are written as places in the list of members, so a token takes three bytes.
//
//   u8 format, u64 cluster_id, u64 epoch, u8 replication_factor
//   format 2, for a ring that lets one node coordinate all shards; what comes is the same
//   format 3, for spares or Coordinators from `all` on, has a u8 Coordinators right after the format
//   format 4, for a ring that has used linearizable keys, is format 3 with the last two lines
//   format 5, for a ring that has swapped databases, is format 4 followed by DatabaseNumbers, the next swap
//   and the last one. A swap is u8 0 for none, or u8 1, u8 first, u8 second, u64 node, u64 epoch
//   format 6, for a ring that has used co-location, is format 5 followed by Colocation
//   u16 members: { u64 id, u16 vnodes, u8 length, datacenter, u8 length, rack }, by ascending id
//   tokens: u32 count, { u16 shard, u8 member }, by (shard, owner)
//   u8 kind of move, 0 for none: { u64 subject, u64 replaced, tokens }; set_factor adds a u8 factor
//   u32 barred: { u64 id }, ascending
//   u8 flags, u64 groups_since, i64 released_ms, prefixes; with kHasSwitch also u8 Coordinators and prefixes
//   prefixes: u8 count, { u16 length, bytes }, ascending
#include <algorithm>
#include <utility>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr uint8_t kRingFormat = 1, kFormatOneCoordinator = 2, kFormatExtended = 3, kFormatLevels = 4,
                  kFormatSwaps = 5, kFormatColocation = 6;
constexpr uint8_t kHasOneGroup = 1, kIsJoint = 2, kHasSwitch = 4;
static_assert(LinearizableKeys::kMaxPrefixes <= 255 && LinearizableKeys::kMaxPrefixBytes <= 0xffff);
static_assert(kMaxRingMembers <= 256, "a member's place is one byte");
static_assert(kMaxPlaceName <= 255 && kMaxVnodes <= 0xffff && kMaxReplicationFactor <= 255);

void append_tokens(std::string& to, const RingState& ring, const std::vector<Token>& tokens) {
    append_le(to, static_cast<uint32_t>(tokens.size()));
    for (const Token& token : tokens) {
        const RingMember* owner = ring.member(token.owner);
        TORC_CHECK(owner != nullptr);
        append_le(to, token.shard);
        append_le(to, static_cast<uint8_t>(owner - ring.members.data()));
    }
}

void append_ring_text(std::string& to, std::string_view text) {
    TORC_CHECK(text.size() <= kMaxPlaceName);
    append_le(to, static_cast<uint8_t>(text.size()));
    to.append(text);
}

void append_prefixes(std::string& to, const LinearizableKeys& keys) {
    TORC_CHECK(keys.prefixes.size() <= LinearizableKeys::kMaxPrefixes);
    append_le(to, static_cast<uint8_t>(keys.prefixes.size()));
    for (const std::string& prefix : keys.prefixes) {
        TORC_CHECK(prefix.size() <= LinearizableKeys::kMaxPrefixBytes);
        append_le(to, static_cast<uint16_t>(prefix.size()));
        to.append(prefix);
    }
}

uint8_t level_flags(const RingState& ring) {
    const bool is_joint = ring.move && ring.move->is_joint;
    return static_cast<uint8_t>((ring.has_one_group ? kHasOneGroup : 0) | (is_joint ? kIsJoint : 0) |
                                (ring.level_switch ? kHasSwitch : 0));
}

void append_levels(std::string& to, const RingState& ring) {
    append_le(to, level_flags(ring));
    append_le(to, ring.groups_since);
    append_le(to, static_cast<uint64_t>(ring.released_ms));
    append_prefixes(to, ring.linearizable);
    if (!ring.level_switch) return;
    append_le(to, static_cast<uint8_t>(ring.level_switch->coordinators));
    append_prefixes(to, ring.level_switch->keys);
}

void append_swaps(std::string& to, const RingState& ring) {
    WireWriter out;
    ring.databases.write(out);
    for (const std::optional<DatabaseSwap>* swap : {&ring.next_swap, &ring.last_swap}) {
        out.u8(swap->has_value() ? 1 : 0);
        if (!*swap) continue;
        out.u8((*swap)->first);
        out.u8((*swap)->second);
        out.u64((*swap)->node);
        out.u64((*swap)->epoch);
    }
    to += out.bytes();
}

bool take_swaps(WireReader& in, RingState& ring) {
    ring.databases = DatabaseNumbers::read(in);
    for (std::optional<DatabaseSwap>* swap : {&ring.next_swap, &ring.last_swap})
        if (in.flag()) *swap = DatabaseSwap{in.u8(), in.u8(), in.u64(), in.u64()};
    return !ring.members.empty() && !(ring.next_swap && (ring.move || ring.level_switch));
}

/// The number of things to come, which have at least `size` bytes each.
size_t checked_count(WireReader& in, size_t count, size_t size) {
    if (count > in.left() / size) in.fail();
    return in.ok() ? count : 0;
}

bool take_tokens(WireReader& in, const RingState& ring, std::vector<Token>& tokens) {
    const size_t count = checked_count(in, in.u32(), 3);
    tokens.reserve(count);
    for (size_t i = 0; i < count; ++i) {
        const auto shard = in.u16();
        const auto place = in.u8();
        if (shard >= kShards || place >= ring.members.size()) return false;
        tokens.push_back({shard, ring.members[place].id});
        if (i > 0 && !token_before(tokens[i - 1], tokens[i])) return false;
    }
    return in.ok();
}

bool take_members(WireReader& in, std::vector<RingMember>& members) {
    const size_t count = checked_count(in, in.u16(), 12);
    if (count > kMaxRingMembers) return false;
    NodeId last = 0;
    for (size_t i = 0; i < count; ++i) {
        RingMember& member = members.emplace_back();
        member.id = in.u64();
        member.vnodes = in.u16();
        member.datacenter = in.raw(in.u8());
        member.rack = in.raw(in.u8());
        if (!in.ok() || member.id <= last || member.vnodes == 0 || member.vnodes > kMaxVnodes)
            return false;
        if (member.datacenter.size() > kMaxPlaceName || member.rack.size() > kMaxPlaceName) return false;
        last = member.id;
    }
    return in.ok();
}

bool take_prefixes(WireReader& in, LinearizableKeys& keys) {
    const size_t count = in.u8();
    if (count > LinearizableKeys::kMaxPrefixes) return false;
    for (size_t i = 0; i < count; ++i) {
        const std::string_view prefix = in.raw(in.u16());
        if (prefix.size() > LinearizableKeys::kMaxPrefixBytes || (i > 0 && prefix <= keys.prefixes.back()))
            return false;
        keys.prefixes.emplace_back(prefix);
    }
    return in.ok();
}

bool take_levels(WireReader& in, RingState& ring) {
    const auto flags = in.u8();
    ring.has_one_group = (flags & kHasOneGroup) != 0;
    if (ring.move) ring.move->is_joint = (flags & kIsJoint) != 0;
    ring.groups_since = in.u64();
    ring.released_ms = in.i64();
    if (!take_prefixes(in, ring.linearizable)) return false;
    if ((flags & kHasSwitch) != 0) {
        LevelSwitch& next = ring.level_switch.emplace();
        next.coordinators = static_cast<Coordinators>(in.u8());
        if (next.coordinators > Coordinators::provisional || !take_prefixes(in, next.keys)) return false;
    }
    return flags == level_flags(ring);
}

bool levels_fit(const RingState& ring) {
    if (ring.groups_since > ring.epoch || (ring.level_switch && (ring.move || ring.members.empty())))
        return false;
    if (ring.linearizable.empty()) return !ring.has_one_group && !(ring.move && ring.move->is_joint);
    return ring.groups_since != 0 && (!ring.has_one_group || ring.allows_one_group(ring.coordinators));
}

/// The oldest format that can hold the ring, so that older releases can read it.
uint8_t format_of(const RingState& ring) {
    if (ring.has_used_colocation()) return kFormatColocation;
    if (ring.has_used_swaps()) return kFormatSwaps;
    if (ring.has_used_levels() || !ring.linearizable.empty()) return kFormatLevels;
    if (ring.coordinators >= Coordinators::all || ring.has_spares()) return kFormatExtended;
    return ring.coordinators == Coordinators::one ? kFormatOneCoordinator : kRingFormat;
}

/// Everybody but spares and `without` owns tokens, those own none, and no datacenter has two on one shard.
bool tokens_fit(const RingState& ring, const std::vector<Token>& tokens, NodeId without) {
    if (tokens.empty() != ring.members.empty()) return false;
    for (const RingMember& member : ring.members)
        if (holds_tokens(tokens, member.id) == (member.id == without || ring.is_spare(member.id))) return false;
    for (size_t i = 0; i < tokens.size(); ++i)
        for (size_t j = i; j-- > 0 && tokens[j].shard == tokens[i].shard;)
            if (ring.member(tokens[j].owner)->datacenter == ring.member(tokens[i].owner)->datacenter)
                return false;
    return true;
}

/// Owners may become spares, but no spare becomes an owner.
bool factor_move_fits(const RingState& ring) {
    const RingMove& move = *ring.move;
    const auto gets_first_tokens = [&](const RingMember& member) {
        return ring.is_spare(member.id) && holds_tokens(move.tokens, member.id);
    };
    return move.subject == 0 && move.replaced == 0 && move.replication_factor != 0 &&
           move.replication_factor <= kMaxReplicationFactor && move.replication_factor != ring.replication_factor &&
           std::ranges::none_of(ring.members, gets_first_tokens) && tokens_fit(ring, ring.tokens, 0) &&
           tokens_fit(*finish_move(ring), move.tokens, 0);
}

bool move_fits(const RingState& ring) {
    const RingMove& move = *ring.move;
    if ((!ring.changes_factor() && ring.member(move.subject) == nullptr) || ring.members.size() < 2) return false;
    switch (move.kind) {
        case RingMove::Kind::join:
            return move.replaced == 0 && tokens_fit(ring, ring.tokens, move.subject) &&
                   tokens_fit(ring, move.tokens, 0);
        case RingMove::Kind::leave:
            return move.replaced == 0 && tokens_fit(ring, ring.tokens, 0) &&
                   tokens_fit(ring, move.tokens, move.subject);
        case RingMove::Kind::replace:
            return move.replaced != move.subject && ring.member(move.replaced) != nullptr &&
                   tokens_fit(ring, ring.tokens, move.subject) &&
                   tokens_fit(ring, move.tokens, move.replaced);
        case RingMove::Kind::set_factor:
            return factor_move_fits(ring);
    }
    return false;
}

bool take_ring(WireReader& in, RingState& ring) {
    const auto format = in.u8();
    if (format < kRingFormat || format > kFormatColocation) return false;
    if (format == kFormatOneCoordinator) ring.coordinators = Coordinators::one;
    if (format >= kFormatExtended) ring.coordinators = static_cast<Coordinators>(in.u8());
    if (ring.coordinators > Coordinators::provisional) return false;
    ring.cluster_id = in.u64();
    ring.epoch = in.u64();
    ring.replication_factor = in.u8();
    if (ring.replication_factor == 0 || ring.replication_factor > kMaxReplicationFactor) return false;
    if (!take_members(in, ring.members) || !take_tokens(in, ring, ring.tokens)) return false;
    if (const auto kind = in.u8(); kind != 0) {
        RingMove& move = ring.move.emplace();
        move.kind = static_cast<RingMove::Kind>(kind);
        move.subject = in.u64();
        move.replaced = in.u64();
        if (!take_tokens(in, ring, move.tokens)) return false;
        if (ring.changes_factor()) move.replication_factor = in.u8();
    }
    const size_t barred = checked_count(in, in.u32(), sizeof(NodeId));
    for (size_t i = 0; i < barred; ++i) {
        const auto id = in.u64();
        if (id <= (ring.barred.empty() ? 0 : ring.barred.back()) || ring.member(id) != nullptr) return false;
        ring.barred.push_back(id);
    }
    if (format >= kFormatLevels && !take_levels(in, ring)) return false;
    if (format >= kFormatSwaps && !take_swaps(in, ring)) return false;
    if (format >= kFormatColocation) ring.colocation = Colocation::read(in);
    if (ring.announces_rules() && (ring.move || ring.pauses_commands())) return false;
    if (!in.finished() || format != format_of(ring) || !levels_fit(ring)) return false;
    // No ring yet, or one with a name, an epoch and somebody in it.
    const bool none = ring.members.empty();
    if ((ring.cluster_id == 0) != none || (ring.epoch == 0) != none || (none && !ring.barred.empty()))
        return false;
    if (!(ring.move ? move_fits(ring) : tokens_fit(ring, ring.tokens, 0))) return false;
    return ring.coordinators != Coordinators::provisional || ring.obstacle_to_provisional().empty();
}

}  // namespace

std::string encode_ring(const RingState& ring) {
    TORC_CHECK(ring.members.size() <= kMaxRingMembers);
    std::string bytes;
    const uint8_t format = format_of(ring);
    append_le(bytes, format);
    if (format >= kFormatExtended) append_le(bytes, static_cast<uint8_t>(ring.coordinators));
    append_le(bytes, ring.cluster_id);
    append_le(bytes, ring.epoch);
    append_le(bytes, static_cast<uint8_t>(ring.replication_factor));
    append_le(bytes, static_cast<uint16_t>(ring.members.size()));
    for (const RingMember& member : ring.members) {
        append_le(bytes, member.id);
        append_le(bytes, static_cast<uint16_t>(member.vnodes));
        append_ring_text(bytes, member.datacenter);
        append_ring_text(bytes, member.rack);
    }
    append_tokens(bytes, ring, ring.tokens);
    append_le(bytes, static_cast<uint8_t>(ring.move ? ring.move->kind : RingMove::Kind{}));
    if (ring.move) {
        append_le(bytes, ring.move->subject);
        append_le(bytes, ring.move->replaced);
        append_tokens(bytes, ring, ring.move->tokens);
        if (ring.changes_factor()) append_le(bytes, static_cast<uint8_t>(ring.move->replication_factor));
    }
    append_le(bytes, static_cast<uint32_t>(ring.barred.size()));
    for (const NodeId id : ring.barred) append_le(bytes, id);
    if (format >= kFormatLevels) append_levels(bytes, ring);
    if (format >= kFormatSwaps) append_swaps(bytes, ring);
    WireWriter rules;
    if (format >= kFormatColocation) ring.colocation.write(rules);
    bytes += rules.bytes();
    return bytes;
}

Result<RingState> decode_ring(std::string_view bytes) {
    WireReader in(bytes);
    RingState ring;
    if (!take_ring(in, ring)) return fail(ErrorKind::corrupt, "not a ring, or a damaged one");
    return ring;
}

}  // namespace torc
