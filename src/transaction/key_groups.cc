#include "transaction/key_groups.h"

#include <algorithm>

namespace torc {
namespace {

constexpr size_t kMinRecurrences = 4;
using SampleCounts = std::map<std::string_view, size_t>;

std::string_view shared_namespace(std::string_view a, std::string_view b) {
    const std::string_view shared =
        a.substr(0, static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin()));
    const size_t separator = shared.find_last_of(":._-/|#");
    return separator == std::string_view::npos ? std::string_view() : shared.substr(0, separator + 1);
}

/// Empty if no valid patterns describe the keys.
std::set<RulePattern> patterns_of(const SampledKeys& sample, const SampleCounts& counts,
                                  const ColocationRules& rules) {
    std::set<RulePattern> patterns;
    std::optional<std::string_view> changing;  // the prefix of the keys that don't recur
    for (const auto& [key, bytes] : sample) {
        if (const ColocationRule* const rule = rules.find(key))
            patterns.insert(rule->keys);
        else if (hashed_part(key) != key)
            return {};  // the application has chosen its slot
        else if (counts.at(key) >= kMinRecurrences)
            patterns.insert({key});
        else
            changing = shared_namespace(changing.value_or(key), key);
    }
    if (changing) {
        RulePattern prefix{{}, true};
        for (const RulePattern& recurring : patterns)
            if (const std::string_view shared = shared_namespace(*changing, recurring.text);
                shared.size() > prefix.text.size())
                prefix.text = shared;
        std::erase_if(patterns, [&](const RulePattern& each) { return prefix.covers(each); });
        patterns.insert(std::move(prefix));
    }
    if (!std::ranges::all_of(patterns, &RulePattern::is_valid)) patterns.clear();
    return patterns;
}

/// The group's recurring keys are those in at least half of its samples.
KeyGroup summarize_group(const std::vector<const SampledKeys*>& samples, const SampleWindow& window) {
    KeyGroup group;
    SampleCounts counts;
    for (const SampledKeys* const sample : samples) {
        group.key_uses += sample->size();
        for (const auto& [key, bytes] : *sample)
            if (++counts[key] >= std::max(kMinRecurrences, samples.size() / 2)) group.recurring[key] = bytes;
    }
    group.key_uses = group.key_uses * window.transactions / window.samples.size();
    return group;
}

}  // namespace

KeyGroups find_key_groups(const SampleWindow& window, const ColocationRules& rules) {
    SampleCounts counts;
    for (const SampledKeys& sample : window.samples)
        for (const auto& [key, bytes] : sample) ++counts[key];
    std::map<std::set<RulePattern>, std::vector<const SampledKeys*>> alike;
    for (const SampledKeys& sample : window.samples)
        alike[patterns_of(sample, counts, rules)].push_back(&sample);
    alike.erase(std::set<RulePattern>());

    KeyGroups groups;
    for (const auto& [patterns, samples] : alike)
        if (KeyGroup group = summarize_group(samples, window);
            group.key_uses >= KeyGroup::kMinKeyUses && !group.recurring.empty())
            groups.emplace(patterns, std::move(group));
    return groups;
}

}  // namespace torc
