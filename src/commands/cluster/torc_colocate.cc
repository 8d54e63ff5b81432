#include "commands/cluster/torc_colocate.h"

#include <fmt/format.h>

#include "commands/cluster/ring_change.h"
#include "commands/errors.h"
#include "commands/server/reply_field.h"

namespace torc {
namespace {
namespace torc_colocate_cc {

void list(ReplyWriter& reply, const Colocation& colocation) {
    reply.map(3);
    reply_field(reply, "auto", colocation.learns ? "on" : "off");
    reply_field(reply, "moving", colocation.is_changing() ? "yes" : "no");
    reply.bulk("rules");
    reply.array(colocation.rules.all().size());
    for (const ColocationRule& rule : colocation.rules.all()) {
        reply.map(3);
        reply_field(reply, "keys", rule.keys.written());
        reply_field(reply, "slot", int64_t{rule.slot});
        reply_field(reply, "origin", rule.learned_in != 0 ? "learned" : "manual");
    }
}

/// The first pattern's keys stay where they are, if they have one slot.
ColocationEdit addition(Args patterns, const ColocationRules& rules) {
    const SlotId slot = rules.slot_of(RulePattern::parse(patterns.front()).text);
    ColocationEdit edit;
    for (const std::string_view pattern : patterns) edit.added.push_back({RulePattern::parse(pattern), slot});
    return edit;
}

Result<ColocationEdit> removal(Args patterns, const ColocationRules& rules) {
    ColocationEdit edit;
    for (const std::string_view pattern : patterns) {
        const RulePattern& keys = edit.removed.emplace_back(RulePattern::parse(pattern));
        if (std::ranges::none_of(rules.all(),
                                 [&](const ColocationRule& rule) { return keys.covers(rule.keys); }))
            return fail(ErrorKind::not_found, fmt::format("ERR Nothing was changed: there is no rule {:?}",
                                                          pattern.substr(0, RulePattern::kMaxBytes)));
    }
    return edit;
}

/// An error's message is the reply.
Result<ColocationEdit> edit_of(std::string_view verb, Args rest, const ColocationRules& rules) {
    if (rest.size() > ColocationRules::kMaxRules)
        return fail(ErrorKind::invalid,
                    fmt::format("ERR A ring has at most {} rules", ColocationRules::kMaxRules));
    if (word_is(verb, "add") && !rest.empty()) return addition(rest, rules);
    if (word_is(verb, "remove") && !rest.empty()) return removal(rest, rules);
    if (word_is(verb, "auto") && rest.size() == 1 && (word_is(rest[0], "on") || word_is(rest[0], "off")))
        return ColocationEdit{.learns = word_is(rest[0], "on")};
    return fail(ErrorKind::invalid, std::string(errors::kSyntax));
}

}  // namespace torc_colocate_cc
}  // namespace

void ring_colocate(Call& call, ClusterView& view) {
    const RingState ring = view.ring();
    if (call.args.size() == 3 && word_is(call.args[2], "list"))
        return torc_colocate_cc::list(call.reply, ring.colocation);
    auto edit = torc_colocate_cc::edit_of(call.args[2], call.args.subspan(3), ring.colocation.rules);
    if (!edit) return call.reply.error(edit.error().message);
    if (call.client.in_multi)
        return call.reply.error("ERR Co-location can't be changed inside a transaction");
    const LevelChange change{.kind = LevelChange::Kind::colocate, .edit = std::move(*edit)};
    if (const auto checked = change.applied_to(ring); !checked)
        return call.reply.error("ERR Nothing was changed: " + checked.error().message);
    await_ring_change(call, view, change);
}

}  // namespace torc
