#include "commands/cluster/ring_change.h"

#include "commands/cluster/clustered.h"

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

void await_ring_change(Call& call, ClusterView& view, const LevelChange& change) {
    const auto number = view.start_level_change(change);
    if (!number) return call.reply.error(number.error().message);
    call.client.block = {.kind = Block::Kind::level_change,
                         .arguments = {static_cast<int64_t>(*number), 0},
                         .finish = [](Call& later, bool) { clustered<level_change_ended>(later); }};
}

}  // namespace torc
