// Chooses how a cluster runs a command (docs/internals/routing.md). The choice is a pure function of the ring
// and the command. The Router collects the facts once per attempt, and the other routers carry the choice
// out.
//
// Thread rule: values.
#pragma once

#include <boost/container/small_vector.hpp>
#include <optional>

#include "cluster/ring/ring.h"
#include "commands/command.h"

namespace torc {

enum class Route : uint8_t {
    // ---- leaderless keys, and commands without keys
    here,
    here_in_order,         // after the earlier replies, because the command may reply later by itself
    coordinator,           // of its slot, or a replica that may serve the read
    one_coordinator,       // of all slots
    read,                  // here if this node may serve all keys, else split by node or as `written_slot`
    split,                 // into a command for each slot, so it is not atomic
    written_slot,          // on that slot's coordinator, after quorum reads of the other keys
    need_one_coordinator,  // it waits for the switch, or gets CROSSSLOT
    whole_keyspace,        // KEYS, SCAN and their kin, on the nodes that answer for the shards
    flush,                 // shard by shard
    wait,                  // WAIT, on the coordinators of the last write
    key_counts,            // INFO, with the other nodes' numbers of keys
    named_node,            // TORC.ON
    // ---- linearizable keys
    leader,
    split_with_leaders,
    flush_with_leaders,
    wait_with_leaders,
    flush_part,      // one shard of a flush, on its leader
    need_one_group,  // it waits for the switch, or gets CROSSSLOT
    await_levels,    // its keys are changing their level
    // ---- cross-shard transactions
    transaction,
    watch_versions,   // the connection keeps the versions of the keys, which EXEC checks
    walk_after_move,  // it waits until keys are co-located, or runs as a transaction
    // ---- the command doesn't run
    abort,  // EXEC returns nil
    refuse_levels,
    refuse_pattern,
};

struct RingFacts {
    enum class Keys : uint8_t { none, some, all };

    ModeTraits mode;  // as far as this node may use it (usable_mode())
    Keys linearizable = Keys::none;
    bool has_one_group = false;
    bool switches_levels = false;
    bool moves_keys = false;          // for co-location
    bool lacks_keys = false;          // not every member holds every shard
    bool has_reduced_copies = false;  // a policy keeps some keys on fewer replicas
};

/// The keys that a command names or, for WATCH and EXEC, that its connection watches.
struct KeyFacts {
    struct Use {
        SlotId slot = 0;
        bool is_written = false;
    };

    boost::container::small_vector<Use, 8> named;
    std::optional<SlotId> slot;          // of the first key
    std::optional<SlotId> written_slot;  // of the first that is written
    bool has_one_slot = true, writes_several_slots = false;
    bool has_leaderless = false, has_linearizable = false;  // during a switch, by the old level
    bool has_switching = false, has_moving = false;

    void add_named(const RingTable& ring, std::string_view key, Use use);
    void add_watched(const RingTable& ring, std::string_view key, SlotId key_slot);
    void add_slot(SlotId key_slot);
    bool has_both_levels() const { return has_leaderless && has_linearizable; }
};

/// For EXEC, the facts are those of the whole transaction.
struct CommandFacts {
    KeyFacts keys;
    bool is_from_client = true;
    bool is_from_primary = false;  // with REPLICAOF; its stream has been split by slot as far as it can be
    bool is_level_one = false;     // this and the next are known only where a transaction depends on them
    bool lacks_quorum = false;     // too many replicas of one of its shards are down

    // ---- keys that it doesn't name
    bool may_touch_any_key = false;
    bool needs_all_slots = false;     // its script was taken back for a key of another slot
    bool queues_walk = false;         // a transaction with KEYS or the like
    bool queues_flush = false;        // that walk is a flush
    bool sorts_across_slots = false;  // a pattern of SORT may name keys of other slots
    bool must_switch_first = false;   // it may need other slots when it can no longer be taken back
    bool walks_own_share = false;     // a walk of this node's share of the keys
    bool is_flush_part = false;

    // ---- its connection
    bool watches_on_coordinator = false;
    bool watches_versions = false;
    bool has_read_versions = false;  // this WATCH has done so in an earlier attempt
    bool watch_is_lost = false;      // the ring has changed in a way that the watch can't follow
    bool wrote_linearizable = false;
};

Route choose_route(const RingFacts& ring, const CommandSpec& spec, const CommandFacts& command);

/// True for SUBSCRIBE, UNSUBSCRIBE and the like.
inline bool changes_subscriptions(const CommandSpec& spec) {
    return (spec.flags & kPubsub) != 0 && (spec.flags & kChangesConnection) != 0;
}

}  // namespace torc
