#include "control/levels/key_move_driver.h"

#include "base/io/log.h"
#include "keyspace/cluster_state/transaction_state.h"

namespace torc {

std::optional<RingStep> KeyMoveDriver::on_tick(bool may_propose) {
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    const RingState& ring = topology->ring->state();
    if (!ring.colocation.moves_keys() || ring.move || ring.is_switching()) return std::nullopt;
    advance(*topology);
    if (!may_propose || ring.members.front().id != cluster_.self) return std::nullopt;

    RingStep step{.kind = RingStep::Kind::set_colocation, .of_epoch = ring.epoch};
    if (const std::string failure = reports_.failure(ring); !failure.empty()) {
        log_warning("The change of the co-location rules is being undone: {}", failure);
        step.colocation = ring.colocation.reversed();
        return step;
    }
    if (reports_.member_before(ring, SwitchStage::ready) != 0) return std::nullopt;
    step.colocation = ring.colocation.advanced();
    return step;
}

void KeyMoveDriver::advance(const Topology& topology) {
    const RingState& ring = topology.ring->state();
    KeyMoveBoard& board = cluster_.transactions->key_moves;
    StepReport& own = reports_.own(ring);
    if (std::exchange(epoch_, ring.epoch) != ring.epoch) first_topology_ = topology.version;
    if (own.stage == SwitchStage::begun && cluster_.seen_by_all(first_topology_))
        own.stage = SwitchStage::quiet;
    if (reports_.member_before(ring, SwitchStage::quiet) != 0 || !topology.everybody_is_up(cluster_.self))
        return board.assign(ring.epoch, {});

    const bool checks_all = reports_.member_before(ring, SwitchStage::handed_off) == 0;
    ShardSet shards;
    for (ShardId shard = 0; shard < kShards; ++shard)
        shards[shard] = checks_all || topology.ring->owners(shard).front() == cluster_.self;
    board.assign(ring.epoch, shards);
    if (ring.colocation.phase == Colocation::Phase::moving) own.failure = board.failure();
    if (board.pending(ring.epoch).none())
        own.stage = checks_all ? SwitchStage::ready : SwitchStage::handed_off;
}

}  // namespace torc
