#include "health/slot_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

namespace torc {

SlotRules::SlotRules(const ReplyTree& list) {
    for (const ReplyTree& rule : list["rules"].items) {
        const std::string& written = rule["keys"].text;
        Patterns& patterns = by_slot_[rule["slot"].number()];
        (written.ends_with('*') ? patterns.prefixes : patterns.keys).push_back(fmt::format("{:?}", written));
        patterns.may_be_learned_again |= rule["origin"].text == "learned" && list["auto"].text == "on";
    }
}

SlotRules::Description SlotRules::describe(int64_t slot) const {
    const auto found = by_slot_.find(slot);
    if (found == by_slot_.end()) return {};
    const auto& [prefixes, keys, may_be_learned_again] = found->second;
    const std::span all(prefixes.empty() ? keys : prefixes);
    const auto named = all.first(std::min(all.size(), kMaxNamed));
    const std::string others =
        named.size() < all.size() ? fmt::format(" and {} more", all.size() - named.size()) : "";
    return {.name = fmt::format("the co-location rule{} {}{}", all.size() > 1 ? "s" : "",
                                fmt::join(named, ", "), others),
            .remedy = fmt::format(
                "Unless these keys are a job queue, spread them with {}TORC.RING COLOCATE REMOVE {}.",
                may_be_learned_again ? "TORC.RING COLOCATE AUTO OFF and " : "", fmt::join(named, " ")),
            .has_prefix = !prefixes.empty()};
}

}  // namespace torc
