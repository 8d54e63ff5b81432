// One change that an operator or a command wants made to the linearizable keys or to their grouping.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "cluster/ring/ring.h"

namespace torc {

struct LevelChange {
    enum class Kind : uint8_t { add_prefix, remove_prefix, set_coordinators };
    Kind kind = Kind::add_prefix;
    std::string prefix = {};
    Coordinators coordinators = Coordinators::automatic;

    /// True if the ring already is as the change would make it.
    bool holds_on(const RingState& ring) const;
    /// The switch that makes the change. Fails as with_prefix() and without_prefix() do.
    Result<LevelSwitch> applied_to(const RingState& ring) const;
};

}  // namespace torc
