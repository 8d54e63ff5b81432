#include "repl/collection/field_expiry.h"

#include <algorithm>
#include <optional>

#include "base/bytes/coding.h"
#include "repl/collection/collection_parts.h"

namespace torc {

void record_expiry(const Atom& shown, std::vector<Atom>& beside, const Dot& dot, Texts& texts) {
    std::erase_if(beside, is_expiry);
    std::string& parts = texts.emplace_front();
    if (is_part(shown)) append_le(parts, sum_of_origin(shown));
    for (const Atom& part : beside) append_le(parts, sum_of_origin(part));
    beside.push_back({{shown.element.name, parts, shown.element.number}, dot, 0, Atom::Role::expiry});
}

bool applies_to(const Atom& expiry, const Atom& atom) {
    const uint64_t sought = sum_of_origin(atom);
    const std::string_view parts = expiry.element.value;
    for (size_t at = 0; at + sizeof sought <= parts.size(); at += sizeof sought)
        if (load_le<uint64_t>(&parts[at]) == sought) return true;
    return false;
}

uint64_t shown_field_expiry(std::span<const Atom> parts, std::span<const Atom> expiries) {
    static_assert(static_cast<uint64_t>(kNoExpiry) == UINT64_MAX, "as a number, `never` is the latest time");
    if (parts.front().role == Atom::Role::stored) parts = parts.first(1);
    std::optional<uint64_t> latest;
    for (const Atom& expiry : expiries)
        if (std::ranges::any_of(parts, [&expiry](const Atom& part) { return applies_to(expiry, part); }))
            latest = std::max(latest.value_or(0), expiry.element.number);
    return latest.value_or(parts.front().element.number);
}

}  // namespace torc
