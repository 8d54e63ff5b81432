#include "base/config/config_remarks.h"

#include <fmt/format.h>

#include <filesystem>

#include "base/config/directive.h"

namespace torc {

std::vector<std::string> config_remarks(const Config& config) {
    std::vector<std::string_view> idle;
    for (const Directive& directive : all_directives())
        if (directive.is_without_effect && config.text(directive.name) != directive.default_text)
            idle.push_back(directive.name);
    std::vector<std::string> remarks = config.value_warnings();
    // Redis starts on a directory too. Docker mounts one where the host's file is missing.
    if (std::error_code ignored; std::filesystem::is_directory(config.file_path(), ignored))
        remarks.push_back(
            fmt::format("The configuration file {} is a directory, so NO directive was read from it",
                        config.file_path()));
    if (!idle.empty())
        remarks.push_back(fmt::format("These directives have no effect in Torc: {}", fmt::join(idle, ", ")));
    if (config.text("save").empty() && !config.was_given("appendonly"))
        remarks.emplace_back(
            "save \"\" does not turn persistence off: unlike Redis, Torc keeps a log of all writes by "
            "default. Set "
            "appendonly no to keep data in memory only, or appendonly yes to silence this warning");
    if (config.live.cluster_client_port.load() != 0 && !config.live.cluster_enabled.load())
        remarks.emplace_back("cluster-client-port has no effect without cluster-enabled yes");
    constexpr std::pair<char, std::string_view> kAbsentEvents[] = {
        {'a', "array commands"}, {'b', "compressed bitmaps"}, {'p', "path hashes"}, {'r', "rate limiters"}};
    for (const auto& [letter, what] : kAbsentEvents)
        if (config.text("notify-keyspace-events").contains(letter))
            remarks.push_back(fmt::format(
                "Keyspace events of the class {} are never published: Torc has no {}", letter, what));
    return remarks;
}

}  // namespace torc
