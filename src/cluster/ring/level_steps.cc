#include "cluster/ring/level_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace torc {
namespace {

bool covers_every_key_of(const LinearizableKeys& outer, const LinearizableKeys& inner) {
    return std::ranges::all_of(inner.prefixes, [&](const std::string& each) { return outer.covers(each); });
}

Result<void> check_colocation(const RingState& ring, const ColocationEdit& edit) {
    const Result<ColocationRules> wanted = ring.colocation.rules_after(edit);
    if (!wanted) return fail(wanted.error());
    if (*wanted == ring.colocation.rules) return {};
    if (!mode_row(ring.mode()).traits.has_transactions)
        return fail(ErrorKind::refused,
                    "keys can change their slots only on a sharded ring with transactions");
    // Each datacenter has its own leaderless locks, so none could keep the others from a key that it moves.
    if (ring.has_several_datacenters())
        return fail(ErrorKind::refused, "keys can't change their slots on a ring with several datacenters");
    return {};
}

}  // namespace

RingState found_linearizable_ring(uint64_t cluster_id, uint32_t replication_factor, const RingMember& founder,
                                  Coordinators coordinators) {
    const bool has_one_group = coordinators != Coordinators::all;
    RingState ring =
        found_ring(cluster_id, replication_factor, founder, has_one_group ? Coordinators::one : coordinators);
    ring.linearizable.prefixes = {""};
    ring.has_one_group = has_one_group;
    ring.groups_since = ring.epoch;
    return ring;
}

Result<RingState> make_move_joint(const RingState& ring) {
    if (!ring.move) return fail(ErrorKind::refused, "no node is joining or leaving");
    if (ring.linearizable.empty()) return fail(ErrorKind::refused, "the ring has no linearizable keys");
    RingState next = next_epoch(ring);
    next.move->is_joint = true;
    return next;
}

Result<LinearizableKeys> with_prefix(LinearizableKeys keys, std::string_view prefix) {
    const auto place = std::ranges::lower_bound(keys.prefixes, prefix);
    if (place != keys.prefixes.end() && *place == prefix) return keys;
    if (prefix.size() > LinearizableKeys::kMaxPrefixBytes)
        return fail(ErrorKind::invalid,
                    fmt::format("a prefix can have at most {} bytes", LinearizableKeys::kMaxPrefixBytes));
    if (keys.prefixes.size() >= LinearizableKeys::kMaxPrefixes)
        return fail(ErrorKind::invalid,
                    fmt::format("at most {} prefixes can be linearizable", LinearizableKeys::kMaxPrefixes));
    keys.prefixes.emplace(place, prefix);
    return keys;
}

Result<LinearizableKeys> without_prefix(LinearizableKeys keys, std::string_view prefix) {
    if (std::erase(keys.prefixes, prefix) != 0) return keys;
    return fail(ErrorKind::not_found,
                keys.covers(prefix)
                    ? "the prefix is not listed: its keys are linearizable because a shorter prefix is"
                    : "the prefix is not listed");
}

Result<RingState> begin_level_switch(const RingState& ring, const LevelSwitch& wanted) {
    if (ring.members.empty()) return fail(ErrorKind::refused, "there is no ring yet");
    if (ring.move) return fail(ErrorKind::refused, ring.move->describe());
    if (ring.is_switching()) return fail(ErrorKind::refused, ring.describe_switch());
    RingState next = next_epoch(ring);
    next.level_switch = wanted;
    return next;
}

Result<RingState> finish_level_switch(const RingState& ring, int64_t now_ms) {
    Result<RingState> next = abort_level_switch(ring);
    if (!next) return next;
    const LevelSwitch& wanted = *ring.level_switch;
    next->linearizable = wanted.keys;
    next->coordinators = wanted.coordinators;
    next->has_one_group = !wanted.keys.empty() && ring.allows_one_group(wanted.coordinators);
    if (!wanted.keys.empty() && (ring.linearizable.empty() || ring.regroups_with(wanted.coordinators)))
        next->groups_since = next->epoch;
    if (!covers_every_key_of(wanted.keys, ring.linearizable))
        next->released_ms = std::max(ring.released_ms, now_ms);
    return next;
}

Result<RingState> abort_level_switch(const RingState& ring) {
    if (!ring.level_switch) return fail(ErrorKind::refused, "no keys are changing their level");
    RingState next = next_epoch(ring);
    next.level_switch.reset();
    return next;
}

bool switch_gains_keys(const RingState& ring) {
    return ring.level_switch && !covers_every_key_of(ring.linearizable, ring.level_switch->keys);
}

bool switch_releases_keys(const RingState& ring) {
    return ring.level_switch && (!covers_every_key_of(ring.level_switch->keys, ring.linearizable) ||
                                 ring.regroups_with(ring.level_switch->coordinators));
}

bool LevelChange::holds_on(const RingState& ring) const {
    if (kind == Kind::swap_databases) return first_db == second_db;
    if (kind == Kind::colocate) {
        const Colocation& present = ring.colocation;
        return !ring.announces_rules() && present.rules_after(edit) == present.rules &&
               edit.learns.value_or(present.learns) == present.learns;
    }
    if (kind == Kind::set_factor) return ring.next_factor() == replication_factor;
    if (kind == Kind::set_coordinators)
        return ring.coordinators == coordinators && !ring.regroups_with(coordinators);
    return std::ranges::binary_search(ring.linearizable.prefixes, prefix) == (kind == Kind::add_prefix);
}

Result<LevelSwitch> LevelChange::applied_to(const RingState& ring) const {
    if (kind == Kind::colocate)
        if (const auto checked = check_colocation(ring, edit); !checked) return fail(checked.error());
    if (kind == Kind::set_coordinators) {
        if (const auto checked = ring.check_coordinators(coordinators); !checked)
            return fail(checked.error());
        return LevelSwitch{ring.linearizable, coordinators};
    }
    if (kind != Kind::add_prefix && kind != Kind::remove_prefix)
        return LevelSwitch{ring.linearizable, ring.coordinators};
    Result<LinearizableKeys> keys = kind == Kind::add_prefix ? with_prefix(ring.linearizable, prefix)
                                                             : without_prefix(ring.linearizable, prefix);
    if (!keys) return fail(keys.error());
    return LevelSwitch{std::move(*keys), ring.coordinators};
}

}  // namespace torc
