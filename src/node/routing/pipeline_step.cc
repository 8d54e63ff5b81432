#include "node/routing/pipeline_step.h"

#include <functional>

#include "base/hashing/hash.h"
#include "cluster/wire/slots.h"
#include "node/local/clients/key_waits.h"

namespace torc {
namespace {

bool reaches_beyond_its_keys(const CommandSpec& spec) {
    return runs_script(spec) || (spec.flags & kPubsub) != 0 ||
           (spec.keys.empty() && !concerns_connection_only(spec));
}

uint64_t pipeline_kind_of(const RouteInput& in) {
    if (changes_subscriptions(in.spec())) return kPubsub | kChangesConnection;
    const uint64_t row = std::hash<const CommandSpec*>()(&in.spec());
    if (runs_lua(in.spec())) return hash64(in.args[1], row);
    return (in.spec().flags & (kRunsQueue | kRunsCommands)) != 0 ? 0 : row;
}

CommandPath path_of_key(std::string_view key, SlotId slot, ShardPlans& plans, const PathToLeader& to_leader) {
    if (plans.ring().has_levels() && plans.ring().level_of(key) == KeyLevel::linearizable)
        return to_leader(shard_of(slot));
    return {CommandPath::To::coordinator, coordinator_of(plans.plan(shard_of(slot)))};
}

std::optional<CommandPath> path_of_keys(const RouteInput& in, const CommandRules& rules, ShardPlans& plans,
                                        const PathToLeader& to_leader) {
    const bool has_one_coordinator = plans.ring().traits().has_one_coordinator;
    if (!has_one_coordinator && (rules.queues_walk(in) || CommandRules::sorts_across_slots(in)))
        return std::nullopt;
    if (!has_one_coordinator && in.spec().spread == Spread::by_keys && in.args.size() > 2)
        return std::nullopt;  // it may be split, and even the parts for this node then run later
    std::optional<CommandPath> path;
    // The other routers make a command wait if its further keys are elsewhere.
    rules.for_each_key(in, [&](std::string_view key) {
        if (!path) path = path_of_key(key, rules.slot_of(in, key), plans, to_leader);
    });
    if (!path && has_one_coordinator && rules.may_touch_any_key(in))
        return path_of_key("", 0, plans, to_leader);
    return path;
}

}  // namespace

PipelineStep pipeline_step_of(const RouteInput& in, const CommandRules& rules, ShardPlans& plans,
                              const PathToLeader& to_leader) {
    const CommandSpec& spec = in.spec();
    PipelineStep step;
    if (__builtin_expect(in.command.one_key && !runs_script(spec), 1)) {
        step.path = path_of_key(in.command.key.bytes, in.command.key.slot, plans, to_leader);
        step.key_hash = in.command.key.hash;
        step.follows_earlier = may_add_elements(spec);
    } else {
        step.path = path_of_keys(in, rules, plans, to_leader);
        step.precedes_later = holds_for_any(in.client, spec, reaches_beyond_its_keys);
        step.follows_earlier = step.precedes_later || holds_for_any(in.client, spec, may_add_elements);
    }
    const bool has_one_coordinator = plans.ring().traits().has_one_coordinator;
    step.follows_earlier |= has_one_coordinator;
    if (step.path && step.path->to != CommandPath::To::coordinator &&
        plans.ring().traits().reaches_other_slots())
        step.follows_earlier = step.precedes_later = true;
    // WAIT follows the writes on their own paths, and its timeout runs from now.
    if (spec.spread == Spread::wait) step.follows_earlier = false;
    if (!step.path || (!has_one_coordinator && step.path->to == CommandPath::To::coordinator))
        step.kind = pipeline_kind_of(in);
    return step;
}

}  // namespace torc
