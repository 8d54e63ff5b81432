#include "tools/autoscale_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "base/config/config_file.h"

namespace torc {
namespace {

using Words = std::vector<std::string>;
using Setter = std::function<bool(AutoscaleConfig&, const Words&)>;

/// A whole number in its bounds.
bool read_whole(const Words& words, int64_t min, int64_t max, const std::function<void(int64_t)>& set) {
    if (words.size() != 1 || words[0].empty() || words[0].size() > 18 ||
        !std::ranges::all_of(words[0], [](char letter) { return letter >= '0' && letter <= '9'; }))
        return false;
    const int64_t number = std::stoll(words[0]);
    if (number < min || number > max) return false;
    set(number);
    return true;
}

Setter seconds(int64_t ScalingRules::* into) {
    return [into](AutoscaleConfig& config, const Words& words) {
        return read_whole(words, 0, 30 * 86400, [&](int64_t number) { config.rules.*into = number * 1000; });
    };
}

Setter nodes(unsigned ScalingRules::* into) {
    return [into](AutoscaleConfig& config, const Words& words) {
        return read_whole(words, 1, 256,
                          [&](int64_t number) { config.rules.*into = static_cast<unsigned>(number); });
    };
}

Setter threshold(double ScalingRules::* into, double whole, int64_t max) {
    return [=](AutoscaleConfig& config, const Words& words) {
        return read_whole(words, 0, max,
                          [&](int64_t number) { config.rules.*into = static_cast<double>(number) / whole; });
    };
}

Setter command(Words AutoscaleConfig::* into) {
    return [into](AutoscaleConfig& config, const Words& words) {
        config.*into = words;
        return !words.empty() && !words[0].empty();
    };
}

bool set_shard(AutoscaleConfig& config, const Words& words) {
    using enum ScalingRules::Shard;
    static const std::map<std::string, ScalingRules::Shard> kChoices = {
        {"auto", automatic}, {"yes", yes}, {"no", no}};
    if (words.size() != 1 || !kChoices.contains(words[0])) return false;
    config.rules.shard = kChoices.at(words[0]);
    return true;
}

const std::map<std::string, Setter>& directives() {
    static const std::map<std::string, Setter> kDirectives = {
        {"nodes",
         [](AutoscaleConfig& config, const Words& words) {
             config.nodes = words;
             return !words.empty() &&
                    std::ranges::all_of(words, [](const std::string& word) { return word.contains(':'); });
         }},
        {"user",
         [](AutoscaleConfig& config, const Words& words) {
             if (words.size() == 1) config.user = words[0];
             return words.size() == 1;
         }},
        {"start-command", command(&AutoscaleConfig::start_command)},
        {"stop-command", command(&AutoscaleConfig::stop_command)},
        {"grow-load", threshold(&ScalingRules::load, 1, 1'000'000'000)},
        {"grow-memory", threshold(&ScalingRules::memory, 100, 100)},
        {"grow-disk", threshold(&ScalingRules::disk, 100, 100)},
        {"shrink-below", threshold(&ScalingRules::calm, 100, 90)},
        {"shard", set_shard},
        {"min-nodes", nodes(&ScalingRules::min_nodes)},
        {"max-nodes", nodes(&ScalingRules::max_nodes)},
        {"least-nodes", nodes(&ScalingRules::min_nodes)},  // alias of min-nodes
        {"most-nodes", nodes(&ScalingRules::max_nodes)},   // alias of max-nodes
        {"grow-after", seconds(&ScalingRules::grow_after_ms)},
        {"shrink-after", seconds(&ScalingRules::shrink_after_ms)},
        {"appear-within", seconds(&ScalingRules::appear_within_ms)},
        {"backup-within", seconds(&ScalingRules::backup_within_ms)},
        {"retry-after", seconds(&ScalingRules::retry_after_ms)},
        {"interval",
         [](AutoscaleConfig& config, const Words& words) {
             return read_whole(words, 1, 60, [&](int64_t number) { config.interval_ms = number * 1000; });
         }},
    };
    return kDirectives;
}

std::string what_is_missing(const AutoscaleConfig& config) {
    if (config.nodes.empty()) return "nodes HOST:PORT ... is needed";
    if (config.start_command.empty() || config.stop_command.empty())
        return "start-command and stop-command are needed";
    const ScalingRules& rules = config.rules;
    if (rules.load == 0 && rules.memory == 0 && rules.disk == 0)
        return "one of grow-load, grow-memory and grow-disk is needed";
    return rules.min_nodes > rules.max_nodes ? "min-nodes is greater than max-nodes" : "";
}

}  // namespace

Result<AutoscaleConfig> read_autoscale_config(const std::string& path) {
    const auto lines = read_config_file(path);
    if (!lines) return fail(lines.error());
    AutoscaleConfig config;
    for (const ConfigLine& line : *lines) {
        const auto directive = directives().find(line.words[0]);
        if (directive == directives().end()) return fail(config_error(line, "there's no such directive"));
        if (!directive->second(config, {line.words.begin() + 1, line.words.end()}))
            return fail(config_error(line, "invalid value"));
    }
    if (const std::string missing = what_is_missing(config); !missing.empty())
        return fail(ErrorKind::invalid, fmt::format("{}: {}", path, missing));
    return config;
}

}  // namespace torc
