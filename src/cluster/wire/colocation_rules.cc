#include "cluster/wire/colocation_rules.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

std::string_view text_of_rule(const ColocationRule& rule) {
    return rule.keys.text;
}

}  // namespace

RulePattern RulePattern::parse(std::string_view written) {
    const bool is_prefix = written.ends_with('*');
    return {std::string(written.substr(0, written.size() - (is_prefix ? 1 : 0))), is_prefix};
}

bool RulePattern::is_valid() const {
    return !text.empty() && text.size() <= kMaxBytes && text.find_first_of("{*") == std::string::npos;
}

std::span<const ColocationRule> ColocationRules::all() const {
    return empty() ? std::span<const ColocationRule>() : table_->rules;
}

/// Any rule between a prefix and one of its keys would overlap that prefix, so only the nearest can match.
const ColocationRule* ColocationRules::search(std::string_view key) const {
    const std::string_view hashed = hashed_part(key);
    if (hashed.empty() || !table_->first_bytes[static_cast<uint8_t>(hashed.front())]) return nullptr;
    const auto after = std::ranges::upper_bound(table_->rules, hashed, {}, text_of_rule);
    if (after == table_->rules.begin()) return nullptr;
    const ColocationRule& nearest = *std::prev(after);
    return nearest.keys.matches(hashed) ? &nearest : nullptr;
}

bool ColocationRules::is_misplaced(std::string_view name) const {
    if (is_lock_table(name) || (!has_cell_name_header(name) && find(name) == nullptr)) return false;
    return key_slot(name) != slot_of(split_cell_name(name).key);
}

const ColocationRule* ColocationRules::covering(const RulePattern& keys) const {
    const ColocationRule* const rule = find(keys.text);
    return rule != nullptr && rule->keys.covers(keys) ? rule : nullptr;
}

Result<void> ColocationRules::add(ColocationRule rule) {
    if (!rule.keys.is_valid())
        return fail(
            ErrorKind::invalid,
            fmt::format(
                "a pattern is a key, or a prefix followed by '*'. Either has 1 to {} bytes, without a "
                "'{{' or another '*'",
                RulePattern::kMaxBytes));
    if (const ColocationRule* const present = covering(rule.keys)) {
        if (present->slot == rule.slot) return {};
        if (present->keys != rule.keys)
            return fail(ErrorKind::refused,
                        fmt::format("the rule {:?} keeps some of these keys in another slot",
                                    present->keys.written()));
    }
    std::vector<ColocationRule> rules(all().begin(), all().end());
    std::erase_if(rules, [&](const ColocationRule& each) { return rule.keys.covers(each.keys); });
    if (rules.size() == kMaxRules) {
        // Single keys go first, since names with a date or a counter soon fall out of use.
        const auto oldest = std::ranges::min_element(rules, {}, [](const ColocationRule& each) {
            return std::tuple(each.learned_in == 0, each.keys.is_prefix, each.learned_in);
        });
        if (oldest->learned_in == 0)
            return fail(ErrorKind::refused, fmt::format("a ring has at most {} rules", kMaxRules));
        rules.erase(oldest);
    }
    const auto place = std::ranges::upper_bound(rules, text_of_rule(rule), {}, text_of_rule);
    rules.insert(place, std::move(rule));
    assign(std::move(rules));
    return {};
}

void ColocationRules::remove(const RulePattern& keys) {
    std::vector<ColocationRule> rules(all().begin(), all().end());
    std::erase_if(rules, [&](const ColocationRule& each) { return keys.covers(each.keys); });
    assign(std::move(rules));
}

void ColocationRules::assign(std::vector<ColocationRule> sorted) {
    Table table{std::move(sorted)};
    for (const ColocationRule& rule : table.rules)
        table.first_bytes.set(static_cast<uint8_t>(rule.keys.text.front()));
    table_ = table.rules.empty() ? nullptr : std::make_shared<const Table>(std::move(table));
}

void ColocationRules::write(WireWriter& out) const {
    out.varint(all().size());
    for (const ColocationRule& rule : all()) {
        out.string(rule.keys.text);
        out.u8(rule.keys.is_prefix ? 1 : 0);
        out.varint(rule.slot);
        out.varint(rule.learned_in);
    }
}

ColocationRules ColocationRules::read(WireReader& in) {
    std::vector<ColocationRule> rules;
    for (uint64_t left = in.varint(kMaxRules); left != 0 && in.ok(); --left) {
        RulePattern keys{std::string(in.string(RulePattern::kMaxBytes)), in.flag()};
        const bool follows =
            rules.empty() || (rules.back().keys.text < keys.text && !rules.back().keys.covers(keys));
        if (!follows || !keys.is_valid()) in.fail();
        rules.push_back({std::move(keys), static_cast<SlotId>(in.varint(kSlots - 1)), in.varint()});
    }
    ColocationRules result;
    if (in.ok()) result.assign(std::move(rules));
    return result;
}

bool operator==(const ColocationRules& a, const ColocationRules& b) {
    return a.table_ == b.table_ || std::ranges::equal(a.all(), b.all());
}

}  // namespace torc
