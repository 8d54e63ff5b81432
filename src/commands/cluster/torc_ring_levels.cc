#include "commands/cluster/torc_ring_levels.h"

#include "cluster/ring/level_change.h"
#include "commands/cluster/clustered.h"
#include "commands/errors.h"

namespace torc {
namespace {

/// Block::arguments[0]: the change's number.
void level_change_ended(Call& call, ClusterView& view) {
    const auto outcome = view.level_change_outcome(static_cast<uint64_t>(call.client.block.arguments[0]));
    if (!outcome)
        return call.reply.error(
            "ERR The change continues in the background; this command stopped waiting for it");
    if (!*outcome) return call.reply.error("ERR " + outcome->error().message);
    call.reply.ok();
}

}  // namespace

void change_levels(Call& call, ClusterView& view, const LevelChange& change) {
    if (call.client.in_multi)
        return call.reply.error(
            "ERR Linearizable keys and their groups can't be changed inside a transaction");
    if (const auto wanted = change.applied_to(view.ring()); !wanted)
        return call.reply.error("ERR Nothing was changed: " + wanted.error().message);
    const auto number = view.start_level_change(change);
    if (!number) return call.reply.error(number.error().message);
    call.client.block = {.kind = Block::Kind::level_change,
                         .arguments = {static_cast<int64_t>(*number), 0},
                         .finish = [](Call& later, bool) { clustered<level_change_ended>(later); }};
}

void ring_linearizable(Call& call, ClusterView& view) {
    const std::string_view verb = call.args[2];
    if (call.args.size() == 3 && word_is(verb, "list")) {
        const RingState ring = view.ring();
        call.reply.array(ring.linearizable.prefixes.size());
        for (const std::string& prefix : ring.linearizable.prefixes) call.reply.bulk(prefix);
        return;
    }
    const bool adds = word_is(verb, "add");
    if (call.args.size() != 4 || (!adds && !word_is(verb, "remove")))
        return call.reply.error(errors::kSyntax);
    change_levels(
        call, view,
        {adds ? LevelChange::Kind::add_prefix : LevelChange::Kind::remove_prefix, std::string(call.args[3])});
}

}  // namespace torc
