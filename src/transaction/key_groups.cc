#include "transaction/key_groups.h"

#include <algorithm>
#include <ranges>

#include "transaction/key_namespace.h"

namespace torc {
namespace {

constexpr size_t kMinRecurrences = 4;
using SamplesByKey = std::map<std::string_view, std::vector<const TransactionSample*>>;

struct DescribedSample {
    const TransactionSample* sample;
    std::set<RulePattern> patterns = {};            // of the keys that recur or have a rule
    std::optional<std::string_view> changing = {};  // the namespace that the other keys share
};
using DescribedSamples = std::vector<DescribedSample>;

/// Nothing if the application has chosen the slot of a key.
std::optional<DescribedSample> describe_sample(const TransactionSample& sample, const SamplesByKey& users,
                                               const ColocationRules& rules) {
    DescribedSample described{&sample};
    for (const auto& [key, bytes] : sample.keys) {
        if (const ColocationRule* const rule = rules.find(key))
            described.patterns.insert(rule->keys);
        else if (hashed_part(key) != key)
            return std::nullopt;
        else if (users.at(key).size() >= kMinRecurrences)
            described.patterns.insert({key});
        else
            described.changing = shared_namespace(described.changing.value_or(key), key);
    }
    return described;
}

/// The longest namespace that the changing keys share with one of the others.
std::string_view enclosing_namespace(const DescribedSample& described) {
    std::string_view longest;
    for (const RulePattern& keys : described.patterns)
        longest = std::ranges::max(longest, shared_namespace(*described.changing, keys.text), {},
                                   &std::string_view::size);
    return longest;
}

/// `samples` must not be empty.
std::string_view changing_namespace(const DescribedSamples& samples) {
    std::string_view shared = *samples.front().changing;
    for (const DescribedSample& each : samples) shared = shared_namespace(shared, *each.changing);
    return shared;
}

/// The recurring keys that are in at least one of every `period` samples.
SampledKeys common_keys(const DescribedSamples& samples, size_t period) {
    SampledKeys common;
    std::map<std::string_view, size_t> counts;
    for (const DescribedSample& each : samples)
        for (const auto& [key, bytes] : each.sample->keys)
            if (++counts[key] >= std::max(kMinRecurrences, samples.size() / period)) common[key] = bytes;
    return common;
}

/// An eighth leaves room for a few kinds of transactions, and is more than a popular user or item gets.
SampledKeys hub_keys(const DescribedSamples& samples) {
    return common_keys(samples, 8);
}

/// A job passes through stages, and meets other hub keys in each: `rq:queue:default`, then `rq:wip:default`.
/// A session or a rate limiter's counter always meets the same ones. Returns the samples with a changing key
/// that the window shows in a second stage.
DescribedSamples samples_of_jobs(const DescribedSamples& samples, const SamplesByKey& users) {
    const SampledKeys hubs = hub_keys(samples);
    std::map<const TransactionSample*, std::vector<std::string_view>> stages;
    const auto stage_of = [&](const TransactionSample* sample) -> const auto& {
        const auto [stage, is_new] = stages.try_emplace(sample);
        if (is_new)
            for (const auto& [key, bytes] : sample->keys)
                if (hubs.contains(key)) stage->second.emplace_back(key);
        return stage->second;
    };
    const auto has_job = [&](const DescribedSample& described) {
        const auto& stage = stage_of(described.sample);
        const auto is_other_stage = [&](const TransactionSample* other) {
            return !stage_of(other).empty() && stage_of(other) != stage;
        };
        return !stage.empty() && std::ranges::any_of(described.sample->keys, [&](const auto& key) {
            const auto& others = users.at(key.first);
            return others.size() < kMinRecurrences && std::ranges::any_of(others, is_other_stage);
        });
    };
    return samples | std::views::filter(has_job) | std::ranges::to<std::vector>();
}

/// True if scripts that compute their keys' names seem to have the namespace to themselves: it holds many
/// keys that most runs use, or one such key and the new ones directly, as `bull:mail:7`. A script that adds
/// `app:user:7` to `app:users` does neither.
bool scripts_own_namespace(std::string_view enclosing, const DescribedSamples& samples,
                           const SamplesByKey& users) {
    const auto is_inside = [&](const auto& key) { return key.first.starts_with(enclosing); };
    const auto is_direct_job = [&](const auto& key) {
        return is_inside(key) && key.first.rfind(enclosing.back()) < enclosing.size() &&
               users.at(key.first).size() < kMinRecurrences;
    };
    const ptrdiff_t with_direct_jobs = std::ranges::count_if(samples, [&](const DescribedSample& each) {
        return std::ranges::any_of(each.sample->keys, is_direct_job);
    });
    const size_t needed = 2 * with_direct_jobs > std::ssize(samples) ? 1 : kMinKeysOfQueueScript;
    return std::cmp_greater_equal(std::ranges::count_if(common_keys(samples, 2), is_inside), needed);
}

/// Gives the samples of one enclosing namespace a prefix for their changing keys, and drops those that get
/// none.
DescribedSamples with_job_prefix(std::string_view enclosing, DescribedSamples samples,
                                 const SamplesByKey& users) {
    RulePattern prefix{std::string(enclosing), true};
    if (!samples.front().sample->finds_keys || !scripts_own_namespace(enclosing, samples, users)) {
        const DescribedSamples jobs = samples_of_jobs(samples, users);
        if (2 * jobs.size() <= samples.size()) return {};
        prefix.text = changing_namespace(jobs);
    }
    std::erase_if(samples, [&](const DescribedSample& each) { return !prefix.matches(*each.changing); });
    for (DescribedSample& each : samples) {
        std::erase_if(each.patterns, [&](const RulePattern& keys) { return prefix.covers(keys); });
        each.patterns.insert(prefix);
    }
    return samples;
}

/// Leaves out the samples with a key that no pattern should match.
DescribedSamples describe_window(const SampleWindow& window, const ColocationRules& rules) {
    SamplesByKey users;
    for (const TransactionSample& sample : window.samples)
        for (const auto& [key, bytes] : sample.keys) users[key].push_back(&sample);
    DescribedSamples complete;
    std::map<std::pair<std::string_view, bool>, DescribedSamples> by_namespace;
    for (const TransactionSample& sample : window.samples) {
        std::optional<DescribedSample> described = describe_sample(sample, users, rules);
        if (!described) continue;
        if (!described->changing)
            complete.push_back(std::move(*described));
        else if (const std::string_view enclosing = enclosing_namespace(*described); !enclosing.empty())
            by_namespace[{enclosing, sample.finds_keys}].push_back(std::move(*described));
    }
    for (auto& [kind, samples] : by_namespace)
        complete.append_range(with_job_prefix(kind.first, std::move(samples), users) | std::views::as_rvalue);
    return complete;
}

}  // namespace

KeyGroups find_key_groups(const SampleWindow& window, const ColocationRules& rules) {
    std::map<std::set<RulePattern>, DescribedSamples> alike;
    for (DescribedSample& each : describe_window(window, rules))
        if (std::ranges::all_of(each.patterns, &RulePattern::is_valid))
            alike[std::move(each.patterns)].push_back({each.sample});

    KeyGroups groups;
    for (const auto& [patterns, samples] : alike) {
        uint64_t sampled_uses = 0;
        for (const DescribedSample& each : samples) sampled_uses += each.sample->keys.size();
        KeyGroup group{window.estimate(sampled_uses), hub_keys(samples)};
        if (group.key_uses >= KeyGroup::kMinKeyUses && !group.recurring.empty())
            groups.emplace(patterns, std::move(group));
    }
    return groups;
}

}  // namespace torc
