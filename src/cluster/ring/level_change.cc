#include "cluster/ring/level_change.h"

#include <algorithm>
#include <utility>

#include "cluster/ring/level_steps.h"

namespace torc {

bool LevelChange::holds_on(const RingState& ring) const {
    if (kind == Kind::set_coordinators)
        return ring.coordinators == coordinators && !ring.regroups_with(coordinators);
    return std::ranges::binary_search(ring.linearizable.prefixes, prefix) == (kind == Kind::add_prefix);
}

Result<LevelSwitch> LevelChange::applied_to(const RingState& ring) const {
    if (kind == Kind::set_coordinators) return LevelSwitch{ring.linearizable, coordinators};
    Result<LinearizableKeys> keys = kind == Kind::add_prefix ? with_prefix(ring.linearizable, prefix)
                                                             : without_prefix(ring.linearizable, prefix);
    if (!keys) return fail(keys.error());
    return LevelSwitch{std::move(*keys), ring.coordinators};
}

}  // namespace torc
