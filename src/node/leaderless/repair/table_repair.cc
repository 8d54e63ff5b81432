#include "node/leaderless/repair/table_repair.h"

#include <algorithm>
#include <mutex>

#include "base/io/log.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/shard_tally.h"
#include "keyspace/entries/damaged_copy.h"

namespace torc {
namespace {

constexpr int64_t kLookForDamageMs = 500;
constexpr int64_t kStrandedByTableMs = 10 * kLookForDamageMs;
constexpr unsigned kCollectionsPerLook = 4;

}  // namespace

void TableRepair::on_timer() {
    const LocalReplica& local = peers_.local;
    const int64_t now_ms = peers_.clock.now_ms();
    if (local.is_loading()) return;
    if (local.thread() == 0 && !has_repaired_pages_) repair_lost_pages();
    if (now_ms < next_look_ms_) return;
    next_look_ms_ = now_ms + kLookForDamageMs;
    if (local.thread() == 0) {
        repair_lost_records();
        local.store().check_all_in_memory();  // scripts then needn't prepare for damage (script_retry.h)
    }
    if (!local.store().has_tables()) return;
    std::erase_if(under_way_, [this](const auto& entry) { return finish(*entry.second); });
    local.release_locks();
    for (unsigned shard = local.thread(); shard < kShards; shard += local.threads())
        if (local.store().is_table_damaged(static_cast<ShardId>(shard))) repair(static_cast<ShardId>(shard));
}

/// A damaged key may have only one other copy, so this node drops it only while all members are up.
bool TableRepair::may_drop_damage() const {
    return peers_.plans.topology().everybody_is_up(peers_.cluster.self) && peers_.local.log_takes_more();
}

void TableRepair::repair_lost_pages() {
    if (!may_drop_damage()) return;
    has_repaired_pages_ = true;
    LostRecords::Slots slots = peers_.cluster.lost_records.take_slots_of_pages();
    if (slots.empty()) return;
    peers_.local.host().run_blocking([cells = CellStore(peers_.local.store(), peers_.cluster),
                                      slots = std::move(slots), now_ms = peers_.local.wall_ms()] {
        for (const SlotId slot : slots) drop_values_with_lost_pages(cells, slot, now_ms);
    });
}

void TableRepair::repair_lost_records() {
    if (!write_off_task_.expired() || !may_drop_damage()) return;
    const auto reported =
        std::make_shared<LostRecords::Addresses>(peers_.cluster.lost_records.take_reported());
    if (reported->empty()) return;
    write_off_task_ = reported;
    peers_.local.host().run_blocking(
        [&store = peers_.local.store(), &cluster = peers_.cluster, reported,
         now_ms = peers_.local.wall_ms()] { write_off_lost_records({store, cluster}, *reported, now_ms); });
}

void TableRepair::repair(ShardId shard) {
    const RingTable& ring = peers_.plans.ring();
    const NodeId self = peers_.cluster.self;
    const auto is_other = [self](NodeId owner) { return owner != self; };
    const auto is_away = [&](NodeId owner) {
        const Peer* const peer = peers_.plans.topology().peer(owner);
        return owner != self && (peer == nullptr || peer->liveness != Liveness::alive);
    };
    if (!ring.owns(self, shard) && !ring.will_own(self, shard)) {
        // Otherwise the hand-off calls it.
        if (has_only_linearizable_cells(ring) || peers_.cluster.cells[shard].bytes <= 0) forget_damage(shard);
        return;
    }
    if (std::ranges::none_of(ring.owners(shard), is_other)) {
        peers_.cluster.stranded_until_ms[shard] = peers_.clock.now_ms() + kStrandedByTableMs;
        return;
    }
    if (under_way_.contains(shard) || std::ranges::any_of(ring.owners(shard), is_away) ||
        !peers_.local.log_takes_more())
        return;
    std::unique_lock lock(peers_.local.store().shard_lock(shard), std::try_to_lock);
    if (!lock) return;
    spoil_all_leaves(peers_.cluster, shard);
    lock.unlock();
    log_warning("The table of shard {} has a damaged block: its keys are fetched from the other replicas",
                shard);
    under_way_[shard] = std::make_shared<Progress>();
    compare_(shard, [this, shard](bool is_complete) {
        if (is_complete) return start_forgetting(shard);
        under_way_.erase(shard);
    });
}

bool TableRepair::forget_damage(ShardId shard) {
    if (!peers_.local.store().is_table_damaged(shard)) return false;
    if (under_way_.emplace(shard, std::make_shared<Progress>()).second) start_forgetting(shard);
    return true;
}

void TableRepair::start_forgetting(ShardId shard) {
    peers_.local.host().run_blocking([&store = peers_.local.store(), &cluster = peers_.cluster, shard,
                                      now_ms = peers_.local.wall_ms(), progress = under_way_.at(shard)] {
        progress->lacking_pages = forget_table_damage({store, cluster}, shard, now_ms);
        progress->is_forgotten.store(true);
    });
}

bool TableRepair::finish(Progress& progress) {
    if (!progress.is_forgotten.load()) return false;
    for (unsigned n = 0; n < kCollectionsPerLook && !progress.lacking_pages.empty(); ++n) {
        peers_.runner.check_pages(progress.lacking_pages.back());
        progress.lacking_pages.pop_back();
    }
    return progress.lacking_pages.empty();
}

}  // namespace torc
