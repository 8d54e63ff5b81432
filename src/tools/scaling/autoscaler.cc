#include "tools/scaling/autoscaler.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <sstream>
#include <string_view>
#include <utility>

namespace torc {
namespace {

using Act = Advice::Act;
using Role = ScalingNode::Role;

Advice wait(std::string why) {
    return {Act::wait, "", std::move(why)};
}

bool has_spares(const ScalingStatus& status) {
    return std::ranges::any_of(status.nodes, &ScalingNode::is_spare);
}

bool is_sharded(const ScalingStatus& status) {
    return !status.has_one_coordinator && members_of(status) > status.replicas;
}

/// Returns why the cluster must not be changed now, or "".
std::string why_not_well(const ScalingStatus& status) {
    for (const ScalingNode& node : status.nodes)
        if (node.role != Role::outside && !node.alive)
            return fmt::format("{} is not responding: waiting until it returns or is replaced", node.address);
    if (status.moving) return "a ring change is in progress";
    if (has_spares(status) && !status.has_one_coordinator) return "the spares are getting their data";
    for (const ScalingNode& node : status.nodes)
        if (node.role != Role::outside && !node.in_sync)
            return fmt::format("{} is catching up with the other replicas", node.address);
    return "";
}

struct Measure {
    double ScalingNode::* value;
    double ScalingRules::* threshold;
    SlotShare ScalingStatus::* slot_share;
    double shown_times;
    std::string_view unit;

    bool is_load() const { return value == &ScalingNode::load; }
};

constexpr Measure kMeasures[] = {
    {&ScalingNode::load, &ScalingRules::load, &ScalingStatus::busiest_slot, 1, "commands per second"},
    {&ScalingNode::memory, &ScalingRules::memory, &ScalingStatus::largest_slot, 100,
     "% of its memory in use"},
    {&ScalingNode::disk, &ScalingRules::disk, &ScalingStatus::largest_slot, 100, "% of its disk in use"},
};

/// The values of one measure on the members.
struct Spread {
    Spread(const ScalingStatus& status, const Measure& measure) {
        const unsigned members = members_of(status);
        for (const ScalingNode& node : status.nodes) {
            if (node.role == Role::outside) continue;
            const double value = node.*measure.value;
            if (value > max) fullest = node.address;
            min = std::min(min, value);
            max = std::max(max, value);
            mean += value / members;
        }
    }

    double min = std::numeric_limits<double>::infinity(), mean = 0, max = 0;
    std::string_view fullest;
};

/// Returns why a ring with one coordinator must keep it, or "".
std::string why_not_to_shard(const ScalingStatus& status, const ScalingRules& rules) {
    if (rules.shard == ScalingRules::Shard::no) return "the autoscaler's file says 'shard no'";
    for (const ScalingNode& node : status.nodes) {
        if (node.role == Role::outside) continue;
        if (node.has_redis_replica)
            return fmt::format("{} has a Redis replica, which can't follow a sharded ring", node.address);
        if (!node.allows_transactions) return "a member may run an older release. Upgrade all nodes";
        if (node.wants_one_coordinator && rules.shard != ScalingRules::Shard::yes)
            return fmt::format(
                "{} has 'cluster-coordinators one' or a sentinel-port. Use larger machines, or put 'shard "
                "yes' in the autoscaler's file",
                node.address);
    }
    return "";
}

/// A new node takes a part of what all nodes share, but not of what only some have.
bool is_hot_spot(const ScalingStatus& status, const Measure& measure, double threshold) {
    const Spread spread(status, measure);
    const auto overloaded = std::ranges::count_if(status.nodes, [&](const ScalingNode& node) {
        return node.role != Role::outside && node.*measure.value > threshold;
    });
    const bool others_have_room = spread.mean <= threshold || 2 * overloaded < members_of(status);
    return others_have_room && spread.max - spread.min > threshold;
}

/// Returns the slot that has most of the measure, or a share of 0.
SlotShare dominant_slot(const ScalingStatus& status, const Measure& measure) {
    SlotShare slot = status.*measure.slot_share;
    if (is_sharded(status)) {
        // A slot with most of the keys may have few of the bytes. If it had most, the nodes would differ.
        const Spread spread(status, measure);
        if (spread.max <= 2 * spread.min) return {};
        // By default the nodes don't time their slots. The keys under a rule then stand for its load, unless
        // several nodes are busy: a slot has only one coordinator.
        const auto is_busy = [&](const ScalingNode& node) { return 2 * (node.*measure.value) >= spread.max; };
        if (slot.share == 0 && !status.largest_slot.rule_advice.empty() &&
            std::ranges::count_if(status.nodes, is_busy) == 1)
            slot = status.largest_slot;
    }
    return slot.share > 0.5 ? slot : SlotShare();
}

/// Returns why a further node would not relieve the fullest one, or "". The text has no figures, so the log
/// doesn't repeat it.
std::string why_no_node_helps(const ScalingStatus& status, const ScalingRules& rules,
                              const Measure& measure) {
    const double threshold = rules.*measure.threshold;
    const Spread spread(status, measure);
    if (members_of(status) < status.replicas && (status.has_one_coordinator || !measure.is_load()))
        return "load is high, but a new node would only hold another copy of all keys. Add nodes up to the "
               "replication factor, or lower it";
    const SlotShare slot = dominant_slot(status, measure);
    const auto remedy = [&](std::string_view without_rule) {
        return slot.rule_advice.empty() ? without_rule : std::string_view(slot.rule_advice);
    };
    // A node still pays if it can take most of the load away from the slot's node.
    if (spread.max * slot.share > threshold)
        return fmt::format(
            "load is high, but one slot alone exceeds the threshold, so a new node would not help. {}",
            remedy("Find it with CLUSTER SLOT-STATS and split its keys, or use larger machines"));
    if (status.has_one_coordinator) {
        const std::string why = why_not_to_shard(status, rules);
        return why.empty() ? ""
                           : "load is high, but a new node would be a spare without keys, and the ring must "
                             "not be sharded: " +
                                 why;
    }
    // The coordinator of a provisional ring is no hot spot, since growth shards that ring.
    if (!status.is_provisional && is_hot_spot(status, measure, threshold))
        return fmt::format(
            "load is high on {}, but other nodes have room, so a new one would not help. {}", spread.fullest,
            remedy("Look for hot or large keys and hash tags, and spread the clients over the nodes"));
    return "";
}

/// Returns `shard` or `start_machine` if a node is above a threshold and a further node would help, `wait` if
/// it wouldn't, and nothing if all nodes are below the thresholds.
std::optional<Advice> advice_on_overload(const ScalingStatus& status, const ScalingRules& rules) {
    std::optional<Advice> advice;
    for (const Measure& measure : kMeasures) {
        const double threshold = rules.*measure.threshold;
        const Spread spread(status, measure);
        if (threshold == 0 || spread.max <= threshold) continue;
        advice = wait(why_no_node_helps(status, rules, measure));
        if (advice->why.empty())
            return Advice{has_spares(status) ? Act::shard : Act::start_machine, "",
                          fmt::format("{} has {:.0f} {}", spread.fullest, spread.max * measure.shown_times,
                                      measure.unit)};
    }
    return advice;
}

bool asks_for_node(const std::optional<Advice>& advice) {
    return advice && advice->act != Act::wait;
}

bool can_lose_a_node(const ScalingStatus& status, const ScalingRules& rules) {
    const unsigned members = members_of(status);
    if (members <= std::max({rules.min_nodes, status.replicas, 1U})) return false;
    const double rise = members / (members - 1.0);
    const double rise_of_fullest = status.has_one_coordinator ? 1 : rise;  // a spare has nothing to hand over
    const bool returns_to_one_coordinator = status.has_grown && members - 1 == status.replicas;
    return std::ranges::all_of(kMeasures, [&](const Measure& measure) {
        const double threshold = rules.*measure.threshold;
        const Spread spread(status, measure);
        const double fullest = returns_to_one_coordinator && measure.is_load() ? spread.mean * members
                                                                               : spread.max * rise_of_fullest;
        return threshold == 0 || (spread.mean * rise <= threshold * rules.calm && fullest <= threshold);
    });
}

/// Compares in natural order, so torc-10 follows torc-9. Orchestrators stop the last one first.
bool comes_before(const std::string& a, const std::string& b) {
    const auto is_digit = [](char letter) { return letter >= '0' && letter <= '9'; };
    for (size_t i = 0, j = 0; i < a.size() && j < b.size();) {
        if (!is_digit(a[i]) || !is_digit(b[j])) {
            if (a[i] != b[j]) return a[i] < b[j];
            ++i, ++j;
            continue;
        }
        uint64_t left = 0, right = 0;
        i = static_cast<size_t>(std::from_chars(a.data() + i, a.data() + a.size(), left).ptr - a.data());
        j = static_cast<size_t>(std::from_chars(b.data() + j, b.data() + b.size(), right).ptr - b.data());
        if (left != right) return left < right;
    }
    return a.size() < b.size();
}

}  // namespace

unsigned members_of(const ScalingStatus& status) {
    return static_cast<unsigned>(std::ranges::count_if(
        status.nodes, [](const ScalingNode& node) { return node.role != Role::outside; }));
}

/// A sharded ring needs them also to name the rule behind a hot spot.
bool needs_slot_shares(const ScalingStatus& status, const ScalingRules& rules) {
    const std::optional<Advice> overload = advice_on_overload(status, rules);
    return why_not_well(status).empty() &&
           (is_sharded(status) ? overload.has_value() : asks_for_node(overload));
}

std::string ScalingNote::text() const {
    return fmt::format("{} {} {} {}", grows ? "grow" : "shrink", node.empty() ? "-" : node, members,
                       since_ms);
}

std::optional<ScalingNote> ScalingNote::parse(const std::string& text) {
    std::istringstream words(text);
    std::string kind;
    ScalingNote note;
    if (!(words >> kind >> note.node >> note.members >> note.since_ms) ||
        (kind != "grow" && kind != "shrink"))
        return std::nullopt;
    note.grows = kind == "grow";
    if (note.grows) note.node.clear();
    return note;
}

Advice Autoscaler::look(const std::optional<ScalingStatus>& status, bool command_runs, int64_t now_ms) {
    if (!status) {
        forget_history();
        return wait("the cluster's state is unknown");
    }
    if (status->note) {
        forget_history();
        return go_on(*status, *status->note, command_runs, now_ms);
    }
    // A small ring may be sharded between two looks, and the earlier load says nothing about it.
    if (std::exchange(had_spares_, has_spares(*status)) && !had_spares_) forget_history();
    if (std::string why = why_not_well(*status); !why.empty()) {
        forget_history();
        return wait(std::move(why));
    }
    if (command_runs) return wait("the previous command is still running");
    return begin(*status, now_ms);
}

Advice Autoscaler::go_on(const ScalingStatus& status, const ScalingNote& note, bool command_runs,
                         int64_t now_ms) {
    if (!note.grows) return go_on_shrinking(status, note, command_runs, now_ms);
    if (members_of(status) > note.members) return finish_growing(status, now_ms);
    if (command_runs) return wait("a machine is being started");
    // Unless the command has failed, the machine gets some time to join.
    const bool failed = now_ms < not_before_ms_;
    if (!failed && now_ms - note.since_ms < rules_.appear_within_ms)
        return wait("waiting for the new machine to join");
    if (!failed) not_before_ms_ = now_ms + rules_.retry_after_ms;
    return {Act::finish, "",
            failed ? "the start command failed" : "the machine that was started hasn't joined"};
}

Advice Autoscaler::finish_growing(const ScalingStatus& status, int64_t now_ms) const {
    if (std::string why = why_not_well(status); !why.empty()) return wait(std::move(why));
    if (!has_spares(status)) return {Act::finish, "", "the new node has its data"};
    const std::string why =
        now_ms < not_before_ms_ ? "the last attempt failed" : why_not_to_shard(status, rules_);
    if (!why.empty()) return {Act::finish, "", "the new node stays a spare for now: " + why};
    return {Act::shard, "", "the new node has joined as a spare"};
}

Advice Autoscaler::go_on_shrinking(const ScalingStatus& status, const ScalingNote& note, bool command_runs,
                                   int64_t now_ms) {
    const auto node = std::ranges::find(status.nodes, note.node, &ScalingNode::id);
    if (node == status.nodes.end()) return {Act::finish, "", "the node is gone"};
    switch (node->role) {
        case Role::member:
        case Role::joining:
            // A node that restarts forgets its drain, so the request is repeated while the cluster is
            // healthy.
            if (std::string why = why_not_well(status); !why.empty()) {
                if (status.moving) return wait(std::move(why));
                return {Act::finish, "", "postponed: " + why};
            }
            return {Act::drain, node->id, "the other nodes can carry the load"};
        case Role::leaving:
            return wait(fmt::format("{} is handing over its data", node->address));
        case Role::outside:
            break;
    }
    if (!node->alive) return {Act::forget, node->id, fmt::format("{} has stopped", node->address)};
    if (node->hints != 0) return wait(fmt::format("{} is delivering its remaining hints", node->address));
    if (command_runs) return wait(fmt::format("the machine of {} is being stopped", node->address));
    if (now_ms < not_before_ms_) return wait("the stop command failed and will be retried");
    const bool loses_history = lacks_backup(status, *node, note.since_ms);
    if (loses_history && may_wait_for_backup(status, note.since_ms, now_ms))
        return wait(fmt::format("waiting for torc backup to copy the log of {}", node->address));
    not_before_ms_ = now_ms + rules_.retry_after_ms;
    return {Act::end_machine, node->id,
            fmt::format("{} has left the ring{}", node->address,
                        loses_history
                            ? "; warning: no backup has the end of its log, so the history may get a gap"
                            : "")};
}

/// A drain moves the keys, but not their history. Only a backup that begins after the node has left has all
/// of that.
bool Autoscaler::lacks_backup(const ScalingStatus& status, const ScalingNode& node, int64_t drained_ms) {
    BackupWait& state = backup_wait_;
    if (state.drained_ms != drained_ms) state = {drained_ms, node.last_backup_ms, 2};
    if (std::exchange(state.last_backup_ms, node.last_backup_ms) != node.last_backup_ms)
        --state.missing_backups;
    if (!node.backup_runs) state.missing_backups = std::min(state.missing_backups, 1);
    const auto is_backed_up = [&](const ScalingNode& any) {
        return any.backup_runs || any.last_backup_ms > drained_ms - rules_.backup_within_ms;
    };
    return state.missing_backups > 0 && (node.retains_log || node.backup_runs) &&
           std::ranges::any_of(status.nodes, is_backed_up);
}

/// No other step can begin meanwhile, so the wait also ends when the cluster has to grow.
bool Autoscaler::may_wait_for_backup(const ScalingStatus& status, int64_t drained_ms, int64_t now_ms) {
    std::optional<int64_t>& busy_since_ms = backup_wait_.busy_since_ms;
    if (!asks_for_node(advice_on_overload(status, rules_)))
        busy_since_ms.reset();
    else if (!busy_since_ms)
        busy_since_ms = now_ms;
    const bool must_grow = busy_since_ms && now_ms - *busy_since_ms >= rules_.grow_after_ms;
    return !must_grow && now_ms - drained_ms < rules_.backup_within_ms;
}

Advice Autoscaler::begin(const ScalingStatus& status, int64_t now_ms) {
    const unsigned members = members_of(status);
    const std::optional<Advice> overload = advice_on_overload(status, rules_);
    const bool is_calm = can_lose_a_node(status, rules_);
    if (!asks_for_node(overload)) busy_since_ms_ = -1;
    if (!is_calm) calm_since_ms_ = -1;
    if (asks_for_node(overload)) {
        if (busy_since_ms_ < 0) busy_since_ms_ = now_ms;
        if (overload->act == Act::start_machine && members >= rules_.max_nodes)
            return wait("load is high, but no more nodes are allowed (max-nodes)");
        if (now_ms - busy_since_ms_ < rules_.grow_after_ms)
            return wait("load is high: a node will be added if it stays high");
        if (now_ms < not_before_ms_) return wait("load is high, but the last attempt failed: retrying later");
    }
    if (overload) return *overload;
    if (!is_calm) return wait("all is well");
    if (calm_since_ms_ < 0) calm_since_ms_ = now_ms;
    if (now_ms - calm_since_ms_ < rules_.shrink_after_ms)
        return wait("load is low: a node will be removed if it stays low");
    if (now_ms < not_before_ms_) return wait("load is low, but the last attempt failed: retrying later");
    const ScalingNode* last = nullptr;
    for (const ScalingNode& node : status.nodes)
        if (node.role == Role::member && !node.stays &&
            (last == nullptr || comes_before(last->address, node.address)))
            last = &node;
    if (last == nullptr) return wait("load is low, but none of the remaining nodes may be removed");
    return {Act::drain, last->id, fmt::format("load is low for {} nodes", members)};
}

}  // namespace torc
