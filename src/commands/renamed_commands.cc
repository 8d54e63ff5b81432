#include "commands/renamed_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/config_file.h"
#include "base/text/split.h"
#include "commands/absent_commands.h"
#include "commands/command_table.h"

namespace torc {
Result<RenamedCommands> RenamedCommands::parse(std::string_view lines) {
    RenamedCommands renamed;
    const auto bad = [](std::string_view why) {
        return fail(ErrorKind::invalid, fmt::format("rename-command: {}", why));
    };
    for (const std::string_view line : split_at(lines, "\n")) {
        const auto words = split_config_words(line);
        if (!words || words->empty() || words->size() > 2) return bad("expected a command and its new name");
        const CommandSpec* const spec =
            renamed.meaning((*words)[0], CommandTable::instance().find((*words)[0]));
        if (spec == nullptr && only_redis_has(lower_case((*words)[0]))) continue;
        if (spec == nullptr) return bad(fmt::format("there's no command '{}'", (*words)[0]));
        renamed.by_name_.erase(lower_case((*words)[0]));
        renamed.hidden_.insert(spec);
        const std::string name = words->size() == 2 ? lower_case((*words)[1]) : std::string();
        if (name.empty()) continue;
        if (renamed.meaning(name, CommandTable::instance().find(name)) != nullptr)
            return bad(fmt::format("there's a command '{}' already", name));
        renamed.by_name_.emplace(name, spec);
    }
    return renamed;
}

const CommandSpec* RenamedCommands::meaning(std::string_view name, const CommandSpec* usual) const {
    if (!by_name_.empty())
        if (const auto found = by_name_.find(lower_case(name)); found != by_name_.end()) return found->second;
    return usual == nullptr || hidden_.contains(usual) ? nullptr : usual;
}

bool RenamedCommands::is_removed(const CommandSpec& command) const {
    return hidden_.contains(&command) &&
           std::ranges::none_of(by_name_, [&command](const auto& named) { return named.second == &command; });
}

Args RenamedCommands::usual_words(const CommandSpec& command, Args args,
                                  std::vector<std::string_view>& words) const {
    if (__builtin_expect(by_name_.empty(), 1)) return args;
    words.assign(args.begin(), args.end());
    words.front() = command.name;
    return words;
}

}  // namespace torc
