// The ring steps that concern linearizable keys (docs/internals/linearizable.md). Like those in ring.h, each
// returns the ring of the next epoch, or a sentence for the operator.
#pragma once

#include <string_view>

#include "base/result.h"
#include "cluster/ring/ring.h"

namespace torc {

/// A new ring on which all keys are linearizable. It has one coordinator unless `coordinators` is `all`.
RingState found_linearizable_ring(uint64_t cluster_id, uint32_t replication_factor, const RingMember& founder,
                                  Coordinators coordinators = Coordinators::automatic);

/// The middle step of a move on a ring with linearizable keys.
Result<RingState> make_move_joint(const RingState& ring);

/// Fails beyond the limits in linearizable_keys.h. A prefix that is listed already changes nothing.
Result<LinearizableKeys> with_prefix(LinearizableKeys keys, std::string_view prefix);
/// Fails if the prefix isn't listed.
Result<LinearizableKeys> without_prefix(LinearizableKeys keys, std::string_view prefix);

Result<RingState> begin_level_switch(const RingState& ring, const LevelSwitch& wanted);
/// `now_ms`: the cluster time.
Result<RingState> finish_level_switch(const RingState& ring, int64_t now_ms);
Result<RingState> abort_level_switch(const RingState& ring);

/// True if the ring's switch makes leaderless keys linearizable.
bool switch_gains_keys(const RingState& ring);
/// True if the ring's switch takes linearizable keys out of their present groups.
bool switch_releases_keys(const RingState& ring);

/// One requested change of the ring that needs all members, and whose client waits for the outcome.
struct LevelChange {
    enum class Kind : uint8_t {
        add_prefix,
        remove_prefix,
        set_coordinators,
        set_factor,
        swap_databases,
        colocate
    };
    Kind kind = Kind::add_prefix;
    std::string prefix = {};
    Coordinators coordinators = Coordinators::automatic;
    uint32_t replication_factor = 0;
    DbId first_db = 0, second_db = 0;
    ColocationEdit edit = {};

    /// True if the ring already is as the change would make it, or is moving there.
    bool holds_on(const RingState& ring) const;
    /// The levels after the change. Fails as with_prefix() and without_prefix() do, and for
    /// co-location rules that the ring can't have.
    Result<LevelSwitch> applied_to(const RingState& ring) const;
};

}  // namespace torc
