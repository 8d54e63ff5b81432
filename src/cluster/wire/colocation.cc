#include "cluster/wire/colocation.h"

#include <algorithm>

namespace torc {
namespace {

void begin_generation(Colocation& state) {
    const auto is_kept = [&](const ColocationRule& earlier) {
        const ColocationRule* const rule = state.rules.covering(earlier.keys);
        return rule != nullptr && rule->slot == earlier.slot;
    };
    ++state.generation;
    if (!std::ranges::all_of(state.other.all(), is_kept)) state.released_in = state.generation;
}

Colocation moving_to_other_rules(Colocation state, Colocation::Phase phase) {
    std::swap(state.rules, state.other);
    state.phase = phase;
    begin_generation(state);
    return state;
}

Colocation without_other_rules(Colocation state) {
    if (state.moves_keys()) begin_generation(state);
    state.other = {};
    state.phase = Colocation::Phase::settled;
    return state;
}

}  // namespace

std::optional<SlotId> Colocation::other_slot_of(std::string_view key) const {
    if (!is_changing()) return std::nullopt;
    const SlotId slot = other.slot_of(key);
    return slot != rules.slot_of(key) ? std::optional(slot) : std::nullopt;
}

boost::container::static_vector<SlotId, 2> Colocation::slots_of(std::string_view key) const {
    if (const std::optional<SlotId> second = other_slot_of(key)) return {rules.slot_of(key), *second};
    return {rules.slot_of(key)};
}

Result<ColocationRules> Colocation::rules_after(const ColocationEdit& edit) const {
    ColocationRules next = rules;
    for (const RulePattern& keys : edit.removed) next.remove(keys);
    for (ColocationRule rule : edit.added) {
        if (rule.learned_in != 0) {
            // Another node may have learned the same keys meanwhile, and chosen another slot.
            const ColocationRule* const present = rules.covering(rule.keys);
            if (!learns ||
                (present != nullptr && (present->learned_in == 0 || present->learned_in >= rule.learned_in)))
                continue;
            rule.learned_in = generation + 1;
        }
        if (const auto added = next.add(std::move(rule)); !added) return fail(added.error());
    }
    return next;
}

Result<Colocation> Colocation::edited(const ColocationEdit& edit) const {
    const Result<ColocationRules> wanted = rules_after(edit);
    if (!wanted) return fail(wanted.error());
    Colocation next = *this;
    next.learns = edit.learns.value_or(learns);
    if (*wanted == rules) return next;
    next.other = *wanted;
    next.phase = Phase::announced;
    return next;
}

Colocation Colocation::advanced() const {
    return phase == Phase::announced ? moving_to_other_rules(*this, Phase::moving)
                                     : without_other_rules(*this);
}

Colocation Colocation::reversed() const {
    if (phase == Phase::announced) return without_other_rules(*this);
    return phase == Phase::moving ? moving_to_other_rules(*this, Phase::returning) : *this;
}

void Colocation::write(WireWriter& out) const {
    rules.write(out);
    other.write(out);
    out.u8(static_cast<uint8_t>(phase));
    out.varint(generation);
    out.varint(released_in);
    out.u8(learns ? 1 : 0);
}

Colocation Colocation::read(WireReader& in) {
    Colocation state{ColocationRules::read(in),
                     ColocationRules::read(in),
                     static_cast<Phase>(in.varint(static_cast<uint64_t>(Phase::returning))),
                     in.varint(),
                     in.varint(),
                     in.flag()};
    if (state.released_in > state.generation || (!state.is_changing() && !state.other.empty()) ||
        (state.generation == 0 && !state.rules.empty()))
        in.fail();
    return state;
}

}  // namespace torc
