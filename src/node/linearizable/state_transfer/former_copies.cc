#include "node/linearizable/state_transfer/former_copies.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "bus/bus_message.h"
#include "engine/table/table.h"
#include "keyspace/entries/entry_applier.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"

namespace torc {
namespace {

constexpr size_t kDeletionBytesPerFrame = size_t{16} << 10;

/// Returns false if keys are left, because the ring has changed or the disk fails. It blocks.
bool delete_linearizable_keys(const GroupCopy& copy, ShardId shard, int64_t now_ms) {
    EntryApplier applier(copy.store, copy.cluster);
    for (unsigned i = 0; i < kSlotsPerShard; ++i) {
        const auto keys = list_slot_keys(copy, slot_in_shard(shard, i), kAllLeaves);
        if (!keys) return false;
        KeptBlocks blocks;
        for (auto key = keys->begin(); key != keys->end();) {
            std::string changes;
            for (; key != keys->end() && changes.size() < kDeletionBytesPerFrame; ++key) {
                append_patched_change(changes, key->name, {});
                // The applier would read a block for each key.
                const std::lock_guard lock(copy.store.shard_lock(shard));
                (void)load_in_place(copy.store, 0, make_key_ref(key->name, copy.store.hash_seed()), &blocks);
            }
            if (copy.cluster.topology()->ring->epoch() != copy.ring->epoch()) return false;
            if (applier.apply(changes, std::nullopt, {.may_block = true}, now_ms).status !=
                EntryApplier::Status::done)
                return false;
            if (!copy.store.log_enabled()) continue;
            copy.store.log().flush();
            if (!copy.store.log().has_room()) return false;
        }
    }
    return true;
}

}  // namespace

FormerCopies::FormerCopies(const TransferContext& context, IsBusy is_busy)
    : context_(context), is_busy_(std::move(is_busy)) {}

void FormerCopies::on_timer() {
    if (!deleting_) delete_next();
}

void FormerCopies::follow_ring() {
    const RingTable& ring = context_.ring();
    if (std::exchange(epoch_, ring.epoch()) == ring.epoch()) return;
    shards_.clear();
    const NodeId self = context_.peers.cluster.self;
    // A node that was removed by force may hold the only copy of the last writes.
    if (ring.state().linearizable.empty() || std::ranges::binary_search(ring.state().barred, self)) return;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (!ring.owns(self, shard) && !ring.will_own(self, shard)) shards_.push_back(shard);
}

bool FormerCopies::is_given_up(ShardId shard) const {
    const GroupId id = group_of(shard);
    const SharedGroup::Locked group = context_.groups[id].lock();
    return group->last() == Position{} && context_.is_stored(id, group->generation()) && !is_busy_(id);
}

void FormerCopies::delete_next() {
    follow_ring();
    std::erase_if(shards_, [this](ShardId shard) {
        return is_given_up(shard) && context_.worker.node.store->shard_size(0, shard) == 0;
    });
    const auto next = std::ranges::find_if(shards_, [this](ShardId shard) { return is_given_up(shard); });
    if (next == shards_.end() || context_.worker.node.log_is_failing()) return;
    const ShardId shard = *next;
    deleting_ = group_of(shard);
    GroupCopy copy = context_.copy_of(*deleting_);
    copy.on_lost_key = [] {};
    context_.run_in_background(
        lives_,
        [copy, shard, now_ms = context_.worker.now_ms] {
            return delete_linearizable_keys(copy, shard, now_ms);
        },
        [this, shard](bool is_done) {
            deleting_.reset();
            std::erase(shards_, shard);
            if (is_done) return delete_next();
            shards_.push_back(shard);
        });
}

}  // namespace torc
