#include "transaction/rule_learner.h"

#include <algorithm>

namespace torc {
namespace {

/// The rules of a ring, as one group after another is added to them.
class RulePlan {
  public:
    RulePlan(const RingTable& ring, const RuleLearner::FactsOf& facts_of)
        : ring_(ring), facts_of_(facts_of) {}

    /// Adds nothing if some of the group's keys must stay where they are.
    void add(const std::set<RulePattern>& patterns, const KeyGroup& group) {
        constexpr size_t kMaxTriedRules = 256;  // each copies the table, on a thread that serves clients
        const auto stays_spread = [&](const RulePattern& keys) {
            return keys.is_prefix && !is_worth_moving(keys.text, group);
        };
        const auto is_refused = [&](const RulePattern& keys) {
            return stays_spread(keys) && rules_.covering(keys) == nullptr;
        };
        // Groups that are refused in every window must not use up the tries.
        if (tried_rules_ >= kMaxTriedRules || std::ranges::any_of(patterns, is_refused)) return;
        const SlotId slot = slot_for(patterns, group);
        const auto is_too_large = [&](const auto& key) {
            return key.second > RuleLearner::kMaxKeyBytes && ring_.slot_of(key.first) != slot;
        };
        if (std::ranges::any_of(group.recurring, is_too_large)) return;
        ColocationRules next = rules_;
        for (const RulePattern& keys : with_partners(patterns, slot)) {
            ++tried_rules_;
            if (covers_fixed_rule(keys, slot) || stays_spread(keys) || !next.add({keys, slot, generation_}))
                return;
        }
        rules_ = next;
    }

    size_t size() const { return rules_.all().size(); }
    std::vector<ColocationRule> added() const {
        std::vector<ColocationRule> rules;
        std::ranges::copy_if(rules_.all(), std::back_inserter(rules),
                             [this](const ColocationRule& rule) { return rule.learned_in == generation_; });
        return rules;
    }

  private:
    /// The keys that would cost most to move stay: those of a rule, or a large one.
    SlotId slot_for(const std::set<RulePattern>& patterns, const KeyGroup& group) const {
        const auto rank = [](const ColocationRule* rule) {
            return std::pair(rule->learned_in == 0, rule->keys.is_prefix);
        };
        if (const auto related = rules_of(patterns); !related.empty())
            return std::ranges::max(related, {}, rank)->slot;
        const auto& [largest, bytes] =
            *std::ranges::max_element(group.recurring, {}, &SampledKeys::value_type::second);
        return bytes >= KeyGroup::kLargeKeyBytes ? key_slot(largest) : free_slot_from(key_slot(largest));
    }

    /// The first slot of a node that has the fewest groups for its weight, in a shard without any.
    SlotId free_slot_from(SlotId first) const {
        ShardSet used;
        for (const ColocationRule& rule : rules_.all()) used.set(shard_of(rule.slot));
        std::map<NodeId, double> loads;
        for_each_shard(used, [&](ShardId shard) {
            const NodeId owner = ring_.owners(shard).front();
            loads[owner] += 1.0 / ring_.state().member(owner)->vnodes;
        });
        const auto cost_of = [&](SlotId slot) {
            return std::pair(used.test(shard_of(slot)), loads[ring_.owners(shard_of(slot)).front()]);
        };
        SlotId best = first;
        for (unsigned step = kSlotsPerShard; step < kSlots; step += kSlotsPerShard)
            best = std::ranges::min(best, static_cast<SlotId>((first + step) % kSlots), {}, cost_of);
        return best;
    }

    std::vector<const ColocationRule*> rules_of(const std::set<RulePattern>& patterns) const {
        std::vector<const ColocationRule*> related;
        for (const ColocationRule& rule : rules_.all())
            if (std::ranges::any_of(patterns, [&](const RulePattern& keys) {
                    return keys.covers(rule.keys) || rule.keys.covers(keys);
                }))
                related.push_back(&rule);
        return related;
    }

    /// The patterns that need a rule for that slot. Keys that share a slot already go together, or two groups
    /// would keep taking a key from each other.
    std::set<RulePattern> with_partners(const std::set<RulePattern>& patterns, SlotId slot) const {
        std::set<RulePattern> moved;
        for (const RulePattern& keys : patterns)
            if (rules_.covering(keys) == nullptr) moved.insert(keys);
        std::set<SlotId> merged;
        for (const ColocationRule* const rule : rules_of(patterns)) merged.insert(rule->slot);
        for (const ColocationRule& rule : rules_.all())
            if (rule.slot != slot && merged.contains(rule.slot) &&
                std::ranges::none_of(moved, [&](const RulePattern& keys) { return keys.covers(rule.keys); }))
                moved.insert(rule.keys);
        return moved;
    }

    /// A prefix that ordinary commands use much more is an application's namespace, and must stay spread out.
    bool is_worth_moving(const std::string& prefix, const KeyGroup& group) const {
        const RuleLearner::PrefixFacts facts = facts_of_(prefix);
        return facts.bytes <= RuleLearner::kMaxPrefixBytes && facts.ordinary_uses <= 2 * group.key_uses;
    }

    /// Manual rules stay as they are. A prefix keeps its slot, because it may have grown to any size there.
    bool covers_fixed_rule(const RulePattern& keys, SlotId slot) const {
        return std::ranges::any_of(rules_.all(), [&](const ColocationRule& rule) {
            return keys.covers(rule.keys) &&
                   (rule.learned_in == 0 || (rule.keys.is_prefix && rule.slot != slot));
        });
    }

    const RingTable& ring_;
    const RuleLearner::FactsOf& facts_of_;
    ColocationRules rules_ = ring_.state().colocation.rules;
    const uint64_t generation_ = ring_.state().colocation.generation + 1;
    size_t tried_rules_ = 0;
};

}  // namespace

std::vector<ColocationRule> RuleLearner::end_window(const SampleWindow& window, const RingTable& ring,
                                                    const FactsOf& facts_of) {
    const ColocationRules& rules = ring.state().colocation.rules;
    const KeyGroups earlier = std::exchange(candidates_, find_key_groups(window, rules));
    const QuietQueues::Queues earlier_queues =
        std::exchange(quiet_candidates_, quiet_queues_.end_window(window, rules));
    RulePlan plan(ring, facts_of);
    // Prefixes come first, because they often cover the other groups.
    for (const auto& [prefix, queue] : quiet_candidates_)
        if (queue.has_recurred() && earlier_queues.contains(prefix) && plan.size() < QuietQueues::kMaxRules)
            plan.add({{prefix, true}}, queue.group);
    for (const bool has_prefix : {true, false})
        for (const auto& [patterns, group] : candidates_)
            if (earlier.contains(patterns) &&
                std::ranges::any_of(patterns, &RulePattern::is_prefix) == has_prefix)
                plan.add(patterns, group);
    return plan.added();
}

std::set<std::string> RuleLearner::candidate_prefixes() const {
    std::set<std::string> prefixes;
    for (const auto& [patterns, group] : candidates_)
        for (const RulePattern& keys : patterns)
            if (keys.is_prefix) prefixes.insert(keys.text);
    for (const auto& [prefix, queue] : quiet_candidates_) prefixes.insert(prefix);
    return prefixes;
}

}  // namespace torc
