#include "tools/autoscale_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "base/config/config_file.h"
#include "tools/quantity_arguments.h"

namespace torc {
namespace {

using Words = std::vector<std::string>;
/// Gets the words of a line: the directive's name, and at least one value.
using Setter = std::function<Result<void>(AutoscaleConfig&, const Words&)>;

std::unexpected<Error> takes(const Words& line, std::string_view wanted) {
    return fail(ErrorKind::invalid, fmt::format("{} takes {}", line[0], wanted));
}

/// A number and its unit may be two words.
std::string value_of(const Words& line) {
    return fmt::format("{}", fmt::join(line.begin() + 1, line.end(), " "));
}

Setter duration(int64_t ScalingRules::* into) {
    return [into](AutoscaleConfig& config, const Words& line) {
        constexpr int64_t kLongestMs = int64_t{30} * 86'400'000;
        return set_argument(config.rules.*into, duration_argument(line[0], value_of(line), 0, kLongestMs));
    };
}

Setter nodes(unsigned ScalingRules::* into) {
    return [into](AutoscaleConfig& config, const Words& line) {
        return set_argument(config.rules.*into, count_argument(line[0], value_of(line), 1, 256));
    };
}

Setter percentage(double ScalingRules::* into, double max) {
    return [into, max](AutoscaleConfig& config, const Words& line) {
        return set_argument(config.rules.*into, percent_argument(line[0], value_of(line), max));
    };
}

Setter command(Words AutoscaleConfig::* into) {
    return [into](AutoscaleConfig& config, const Words& line) -> Result<void> {
        if (line[1].empty()) return takes(line, "a program and its arguments");
        config.*into = {line.begin() + 1, line.end()};
        return {};
    };
}

Result<void> set_shard(AutoscaleConfig& config, const Words& line) {
    using enum ScalingRules::Shard;
    static const std::map<std::string, ScalingRules::Shard> kChoices = {
        {"auto", automatic}, {"yes", yes}, {"no", no}};
    if (!kChoices.contains(value_of(line))) return takes(line, "auto, yes or no");
    config.rules.shard = kChoices.at(line[1]);
    return {};
}

const std::map<std::string, Setter>& directives() {
    static const std::map<std::string, Setter> kDirectives = {
        {"nodes",
         [](AutoscaleConfig& config, const Words& line) -> Result<void> {
             config.nodes = {line.begin() + 1, line.end()};
             if (std::ranges::all_of(config.nodes,
                                     [](const std::string& word) { return word.contains(':'); }))
                 return {};
             return takes(line, "HOST:PORT ...");
         }},
        {"user",
         [](AutoscaleConfig& config, const Words& line) -> Result<void> {
             if (line.size() != 2) return takes(line, "one name");
             config.user = line[1];
             return {};
         }},
        {"start-command", command(&AutoscaleConfig::start_command)},
        {"stop-command", command(&AutoscaleConfig::stop_command)},
        {"grow-load",
         [](AutoscaleConfig& config, const Words& line) {
             return set_argument(config.rules.load,
                                 count_argument(line[0], value_of(line), 0, 1'000'000'000));
         }},
        {"grow-memory", percentage(&ScalingRules::memory, 100)},
        {"grow-disk", percentage(&ScalingRules::disk, 100)},
        {"shrink-below", percentage(&ScalingRules::calm, 90)},
        {"shard", set_shard},
        {"min-nodes", nodes(&ScalingRules::min_nodes)},
        {"max-nodes", nodes(&ScalingRules::max_nodes)},
        {"least-nodes", nodes(&ScalingRules::min_nodes)},  // alias of min-nodes
        {"most-nodes", nodes(&ScalingRules::max_nodes)},   // alias of max-nodes
        {"grow-after", duration(&ScalingRules::grow_after_ms)},
        {"shrink-after", duration(&ScalingRules::shrink_after_ms)},
        {"appear-within", duration(&ScalingRules::appear_within_ms)},
        {"backup-within", duration(&ScalingRules::backup_within_ms)},
        {"retry-after", duration(&ScalingRules::retry_after_ms)},
        {"interval",
         [](AutoscaleConfig& config, const Words& line) {
             return set_argument(config.interval_ms,
                                 duration_argument(line[0], value_of(line), 1000, 60'000));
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
        if (line.words.size() < 2) return fail(config_error(line, "invalid value: it is missing"));
        if (const auto set = directive->second(config, line.words); !set)
            return fail(config_error(line, "invalid value: " + set.error().message));
    }
    if (const std::string missing = what_is_missing(config); !missing.empty())
        return fail(ErrorKind::invalid, fmt::format("{}: {}", path, missing));
    return config;
}

}  // namespace torc
