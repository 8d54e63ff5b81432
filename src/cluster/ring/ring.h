// The ring: which nodes hold which shard. A value that changes one step at a time (ring_agreement.h), and a
// table computed from it for looking up.
//
// The 1024 shards lie on a circle; every node owns some tokens, each at the start of a shard. The preference
// list of a shard is what a clockwise walk from it meets: the first N distinct nodes of each datacenter (N:
// replication_factor, at most the nodes there), on distinct racks while there are racks left
// (consistent hashing with virtual nodes: Karger et al. 1997, DeCandia et al. 2007). Tokens come from
// token_allocator.h. Datacenters share nothing: each has a circle and tokens of its own, so a node that comes
// or goes moves nothing elsewhere. Lists of several name the first of each, then the second of each.
//
// While a node joins, leaves or is replaced, or the replication factor changes, the ring carries both the
// present tokens and the ones to come (`move`): writes need W in both preference lists, reads go by the
// present one.
//
// A member without tokens is a spare: it votes and forwards, but holds no keys. A ring with one coordinator
// takes further nodes as spares, because that mode ends when a datacenter has more owners than copies.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "cluster/ring/linearizable_keys.h"
#include "cluster/ring/ring_mode.h"
#include "cluster/wire/colocation.h"
#include "cluster/wire/database_numbers.h"
#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"

namespace torc {

inline constexpr size_t kMaxRingMembers = 256;
inline constexpr uint32_t kMaxVnodes = 256;
inline constexpr uint32_t kMaxReplicationFactor = 7;
/// A write goes to at most so many present and next owners, over all datacenters.
inline constexpr size_t kMaxShardReplicas = 16;
/// How many owners of each datacenter keep a key, the first ones of the list. As a rule all of them.
using Copies = uint8_t;
inline constexpr Copies kAllOwners = 0xff;
inline constexpr size_t kMaxPlaceName = 64;  // bytes of a datacenter's or a rack's name

struct RingMember {
    NodeId id = 0;
    std::string datacenter;
    std::string rack;
    uint32_t vnodes = 0;  // its weight: tokens are handed out in proportion to it, within a datacenter
    friend bool operator==(const RingMember&, const RingMember&) = default;
};

struct Token {
    ShardId shard = 0;  // the token lies at the shard's start; a datacenter has at most one token on a shard
    NodeId owner = 0;
    friend bool operator==(const Token&, const Token&) = default;
};

inline bool holds_tokens(std::span<const Token> tokens, NodeId id) {
    return std::ranges::find(tokens, id, &Token::owner) != tokens.end();
}

/// The order of tokens everywhere: by shard, then by owner.
inline bool token_before(const Token& a, const Token& b) {
    return a.shard != b.shard ? a.shard < b.shard : a.owner < b.owner;
}

struct RingMove {
    enum class Kind : uint8_t { join = 1, leave = 2, replace = 3, set_factor = 4 };
    Kind kind = Kind::join;
    NodeId subject = 0;         // who joins or leaves; set_factor: 0
    NodeId replaced = 0;        // replace: whose tokens `subject` takes over
    std::vector<Token> tokens;  // once finished; in the order of token_before()
    /// Linearizable keys need a majority of the present owners and one of the next owners.
    bool is_joint = false;
    uint32_t replication_factor = 0;  // set_factor: once finished

    /// True if `subject` is being given its first shards.
    bool adds_owner() const { return kind == Kind::join || kind == Kind::replace; }
    /// A clause for messages, such as "node ... is joining or leaving".
    std::string describe() const;
    friend bool operator==(const RingMove&, const RingMove&) = default;
};

/// As INFO and TORC.RING show it.
std::string_view move_kind_name(RingMove::Kind kind);

/// Which nodes coordinate. The values are those of the ring's encoding.
enum class Coordinators : uint8_t {
    /// As `all`, until a command needs several slots. The ring then switches to `one` if it can, and
    /// otherwise runs the command as a transaction.
    automatic = 0,
    /// If every owner holds every shard, all shards name their owners in one order. The first owner then
    /// coordinates all keys, so a command may name any of them.
    one = 1,
    all = 2,  // each node coordinates its share
    /// `automatic`, on a ring that has been sharded after it had one coordinator. It still looks like one
    /// server to subscribers, and counts no fallback replicas.
    grown = 3,
    /// `automatic` on a new ring. It has one coordinator until it switches to `one`, or something needs all
    /// nodes to coordinate and makes it `automatic`. No ring becomes provisional again.
    provisional = 4,
};

/// The first of the two steps that change which keys are linearizable, or how they are grouped.
struct LevelSwitch {
    LinearizableKeys keys;  // after the second step, as the next
    Coordinators coordinators = Coordinators::automatic;
    friend bool operator==(const LevelSwitch&, const LevelSwitch&) = default;
};

/// One SWAPDB. Its node and epoch tell it from another of the same databases.
struct DatabaseSwap {
    DbId first = 0, second = 0;
    NodeId node = 0;     // that was asked for it
    uint64_t epoch = 0;  // of its first step
    friend bool operator==(const DatabaseSwap&, const DatabaseSwap&) = default;
};

/// For operators of a ring with spares.
inline constexpr std::string_view kHowToShard =
    "Spares hold no keys and forward all commands, because one node coordinates all slots. TORC.RING "
    "COORDINATORS AUTO shards the keys over all nodes instead; commands over several slots then cost more";

/// The agreed state. Epoch 0 with cluster_id 0: this node belongs to no ring yet.
struct RingState {
    uint64_t cluster_id = 0;
    uint64_t epoch = 0;
    uint32_t replication_factor = 3;  // per datacenter
    Coordinators coordinators = Coordinators::automatic;
    std::vector<RingMember> members;  // sorted by id; of a join: the joiner too, from its begin on
    std::vector<Token> tokens;        // in the order of token_before(); present owners
    std::optional<RingMove> move;
    std::vector<NodeId> barred;  // sorted; removed by force: may never come back under this id
    LinearizableKeys linearizable;
    std::optional<LevelSwitch> level_switch;
    bool has_one_group = false;  // all linearizable keys form one consensus group; else each shard's do
    /// The epoch at which the present groups began, with equal copies. It outlasts the last prefix.
    uint64_t groups_since = 0;
    /// The cluster time at which keys last became leaderless; 0: never. Until then they were deleted without
    /// tombstones.
    int64_t released_ms = 0;
    DatabaseNumbers databases;
    /// A swap takes two steps, like a level switch. Commands on keys wait while there is a `next_swap`.
    std::optional<DatabaseSwap> next_swap, last_swap;
    Colocation colocation;

    /// `db` and `key` are as clients name them. A moving key has a second name.
    CellName name_of(DbId db, std::string_view key) const {
        return colocation.rules.name_of(databases.stored(db), key);
    }
    const RingMember* member(NodeId id) const;
    bool changes_factor() const { return move && move->kind == RingMove::Kind::set_factor; }
    /// The replication factor once the move, if any, is finished.
    uint32_t next_factor() const { return changes_factor() ? move->replication_factor : replication_factor; }
    /// True for a member that has no tokens and isn't being given any.
    bool is_spare(NodeId id) const;
    /// True if a further node in this datacenter has to be a spare.
    bool takes_spares(std::string_view datacenter) const;
    /// While nodes join or leave, the mode is `one` or `undecided` only if it is so before and after the
    /// move.
    RingMode mode() const;
    /// True in the modes from which a command that needs several slots switches the ring to `one`.
    bool may_switch_to_one() const;
    /// A clause that says why a ring of this shape can't be provisional; empty if it can.
    std::string_view obstacle_to_provisional() const;
    bool has_spares() const;
    /// True if all shards would have the same owners in one order under that setting, also after the move.
    bool allows_one_group(Coordinators setting) const;
    /// Refuses `one` on a grown ring that can't have one coordinator: it would only stop acting as one
    /// server.
    Result<void> check_coordinators(Coordinators setting) const;
    /// True if there are linearizable keys, and that setting would group them differently.
    bool regroups_with(Coordinators setting) const;
    /// True if keys are, were or are becoming linearizable. Older releases can't read such a ring.
    bool has_used_levels() const { return groups_since != 0 || level_switch.has_value(); }
    /// True if databases were or are being swapped. Older releases can't read such a ring.
    bool has_used_swaps() const { return next_swap || last_swap || !databases.is_identity(); }
    /// Older releases can't read such a ring either.
    bool has_used_colocation() const { return colocation.has_had_rules() || !colocation.learns; }
    bool has_several_datacenters() const;
    /// True between the two steps of a level switch or a swap.
    bool pauses_commands() const { return level_switch || next_swap; }
    bool announces_rules() const { return colocation.phase == Colocation::Phase::announced; }
    /// True while all members prepare the ring's next step. The ring then takes no other step.
    bool is_switching() const { return pauses_commands() || announces_rules(); }
    /// A clause for messages, while is_switching().
    std::string describe_switch() const;
    friend bool operator==(const RingState&, const RingState&) = default;
};

std::string encode_ring(const RingState& ring);
/// Checks every bound (members, tokens, shards in range and in order, owners that are members).
Result<RingState> decode_ring(std::string_view bytes);

// ---- single steps; each returns the ring of the next epoch, or why it can't be

/// Returns the ring with its epoch raised by one.
RingState next_epoch(RingState ring);
RingState found_ring(uint64_t cluster_id, uint32_t replication_factor, const RingMember& founder,
                     Coordinators coordinators = Coordinators::automatic);
/// The joiner is a new node or a spare.
Result<RingState> begin_join(const RingState&, const RingMember& joiner);
/// Takes effect at once, since no data moves.
Result<RingState> add_spare(const RingState&, const RingMember& spare);
/// The ring of the next epoch, in which `id` is the first owner of shard 0, and so of all shards under one
/// coordinator. It trades tokens with the present first owner, which needs no new ring format.
///
/// Refused if any data would have to move: during a move, in a sharded ring, and for a node that holds no
/// data or is in another datacenter than the first owner.
Result<RingState> make_first_owner(const RingState& ring, NodeId id);
Result<RingState> begin_leave(const RingState&, NodeId leaver);
/// The replacement is a new node or a spare.
Result<RingState> begin_replace(const RingState&, const RingMember& replacement, NodeId dead);
/// Takes effect at once if no shard's owners change. A ring with one coordinator keeps that mode: a lower
/// factor turns each datacenter's last owners into spares, and after a higher one spares join one by one.
Result<RingState> begin_factor_change(const RingState&, uint32_t replication_factor);
/// The move becomes the present; a leaver or a replaced node is no member any more.
Result<RingState> finish_move(const RingState&);
/// Back to before the move; a joiner or replacement is no member any more.
Result<RingState> abort_move(const RingState&);
/// An operator's word: `id` is taken out at once and barred, and a move that it's part of is aborted.
/// Every member is part of a change of the replication factor.
Result<RingState> force_remove(const RingState&, NodeId id);
Result<RingState> begin_swap(const RingState&, const DatabaseSwap& swap);
Result<RingState> end_swap(const RingState&, bool takes_effect);

/// Preference lists of all shards, computed once. Immutable; shared by all threads.
class RingTable {
  public:
    explicit RingTable(RingState state);

    const RingState& state() const { return state_; }
    uint64_t epoch() const { return state_.epoch; }
    /// Present replicas in preference order; empty while there is no ring.
    std::span<const NodeId> owners(ShardId shard) const { return slice(owners_[shard]); }
    /// Replicas once the move is finished; the same as owners() when there's no move.
    std::span<const NodeId> next_owners(ShardId shard) const { return slice(next_owners_[shard]); }
    /// Owners first, then the other members as the clockwise walk meets them: the fallbacks. Spares are left out.
    std::span<const NodeId> walk(ShardId shard) const { return slice(walks_[shard]); }
    /// Who decides for the shard in health, as that datacenter sees it: its own first owner, else the first
    /// of all; 0: nobody.
    NodeId first_owner(ShardId shard, std::string_view datacenter) const;
    /// Those of the mode, with two additions. A ring whose shards all have the same owners in the same order,
    /// as with a single owner, has one coordinator in any mode. And a ring that has grown still acts as one
    /// server after it has shrunk again.
    const ModeTraits& traits() const { return traits_; }
    /// False if all keys are leaderless, and no switch is under way.
    bool has_levels() const { return !state_.linearizable.empty() || state_.level_switch.has_value(); }
    /// `key` as clients name it, without its database.
    KeyLevel level_of(std::string_view key) const;
    SlotId slot_of(std::string_view key) const { return state_.colocation.rules.slot_of(key); }
    bool owns(NodeId id, ShardId shard) const;      // now
    bool will_own(NodeId id, ShardId shard) const;  // once the move is finished
    /// How many of its own datacenter come before `id` in this list; kAllOwners when it isn't there.
    Copies rank(std::span<const NodeId> owners, NodeId id) const;
    /// The same of the shard's owners, now or once the move is finished, whichever is less. With so many
    /// copies of a key, or fewer, `id` keeps none.
    Copies rank(NodeId id, ShardId shard) const;
    /// All that `id` owns now, and once the move is finished; of who is no member none.
    const ShardSet& owned(NodeId id) const { return share(id).owned; }
    const ShardSet& next_owned(NodeId id) const { return share(id).next_owned; }
    /// Shards that `id` will own and doesn't yet.
    std::vector<ShardId> gained(NodeId id) const;
    bool is_member(NodeId id) const { return state_.member(id) != nullptr; }

  private:
    struct Slice {
        uint32_t first = 0;
        uint32_t count = 0;
    };
    struct Share {  // of a member
        NodeId id = 0;
        ShardSet owned, next_owned;
    };
    std::span<const NodeId> slice(Slice s) const { return {nodes_.data() + s.first, s.count}; }
    using Lists = std::array<Slice, kShards>;
    const Share& share(NodeId id) const;
    void place(const std::vector<Token>& tokens, uint32_t replication_factor, Lists& owners, Lists* walks);
    bool have_one_order(const Lists& lists) const;

    RingState state_;
    ModeTraits traits_;
    bool is_regrouping_ = false;  // by the ring's level switch
    std::vector<NodeId> nodes_;
    std::vector<Share> shares_;  // by id, as the members are
    Lists owners_;
    Lists next_owners_;
    Lists walks_;
};

}  // namespace torc
