#include "commands/keys/key_patterns.h"

#include <algorithm>
#include <vector>

#include "base/types.h"
#include "cluster/wire/slots.h"

namespace torc {

bool patterns_leave_slot(const CommandSpec& spec, Args args) {
    if (spec.key_pattern == nullptr) return false;
    SlotId slot = key_slot(args[1]);
    std::vector<std::string_view> patterns;
    for (size_t i = 2; i + 1 < args.size(); ++i) {
        if (word_is(args[i], "store"))
            slot = key_slot(args[++i]);
        else if (word_is(args[i], "by") || word_is(args[i], "get"))
            patterns.push_back(args[++i]);
    }
    return std::ranges::any_of(patterns, [slot](std::string_view pattern) {
        const size_t star = pattern.find('*'), open = pattern.find('{'), close = pattern.find('}', open);
        const bool has_fixed_tag = close < star && close > open + 1;
        return star != std::string_view::npos && !(has_fixed_tag && key_slot(pattern) == slot);
    });
}

}  // namespace torc
