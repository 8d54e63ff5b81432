// Users' rules, and the glob patterns in them and in KEYS or PSUBSCRIBE. Each line of the input is a word of
// ACL SETUSER, and a pattern for the line behind it.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/text/glob.h"
#include "commands/acl/access_rules.h"
#include "commands/command_table.h"

namespace torc {
namespace {

std::vector<std::string_view> lines_of(std::string_view text) {
    constexpr size_t kMaxLines = 24;
    std::vector<std::string_view> lines;
    while (!text.empty() && lines.size() < kMaxLines) {
        lines.push_back(text.substr(0, text.find('\n')));
        text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
    }
    return lines;
}

void check_glob(std::string_view pattern, std::string_view text) {
    const bool matches = glob_matches(pattern, text);
    if (glob_is_literal(pattern)) TORC_CHECK(matches == (pattern == text));
    if (matches) TORC_CHECK(glob_matches("*" + std::string(pattern), "x" + std::string(text)));
    std::string escaped;
    for (const char c : text) escaped += {'\\', c};
    TORC_CHECK(glob_matches(escaped, text, true));
}

/// What ACL SAVE writes and peers are sent gives the same rights.
void check_description(const AccessRules& rules, std::string_view name) {
    // As in Redis, there's no way to write down a selector's rule that ends with a parenthesis.
    for (const AccessSelector& selector : rules.selectors())
        if (selector.describe().contains(')')) return;
    AccessRules again;
    TORC_CHECK(!again.apply_all(split_rules(rules.describe())));
    TORC_CHECK(again.is_on() == rules.is_on() && again.passwords() == rules.passwords());
    for (const std::string_view command : {"mget", "set", "rename", "publish", "psubscribe"}) {
        const CommandSpec& spec = *CommandTable::instance().find(command);
        const std::vector<std::string_view> words = {command, name, name};
        TORC_CHECK(again.allows(spec, words) == rules.allows(spec, words));
    }
}

}  // namespace
}  // namespace torc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    const auto lines = torc::lines_of({reinterpret_cast<const char*>(data), size});
    if (lines.empty()) return 0;
    for (size_t i = 1; i < lines.size(); ++i) torc::check_glob(lines[i - 1], lines[i]);
    torc::AccessRules rules;
    for (const std::string_view line : lines) rules.apply(line);
    torc::check_description(rules, lines.back());
    return 0;
}
