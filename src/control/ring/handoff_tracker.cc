#include "control/ring/handoff_tracker.h"

#include <algorithm>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

/// Returns the holders that stop keeping the shard's keys with so many copies. Returns none if each new
/// majority still overlaps each old one.
std::vector<NodeId> demoted_owners(const RingTable& before, std::span<const NodeId> holders,
                                   const RingTable& after, ShardId shard, Copies copies) {
    std::vector<NodeId> demoted;
    size_t replicas = 0;
    for (const NodeId id : holders) {
        if (before.rank(holders, id) >= copies) continue;
        ++replicas;
        if (after.rank(after.owners(shard), id) >= copies) demoted.push_back(id);
    }
    const size_t overlap = 2 * (replicas / 2 + 1) - replicas;
    if (demoted.size() < overlap) demoted.clear();
    return demoted;
}

}  // namespace

std::string HandoffTracker::report(const RingTable& ring, const ShardSet& unfinished) {
    WireWriter writer;
    writer.u64(ring.epoch());
    writer.raw(shard_set_bytes(unfinished));
    return writer.take();
}

void HandoffTracker::on_ring(const RingTable& before, const RingTable& after, const KeyPlacement& placement) {
    // A move has copied the keys by the time it ends. A switch may come during it, or be adopted with its
    // end.
    const bool has_moved = before.state().move && before.state().tokens != after.state().tokens;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const auto holders = has_moved ? before.next_owners(shard) : before.owners(shard);
        for (const auto& kind : placement.kinds())
            for (const NodeId id : demoted_owners(before, holders, after, shard, kind->copies))
                add(id, kind->copies, shard);
    }
    release_if([&](const FormerReplica& former, ShardId shard) {
        return placement.kind(former.copies) == nullptr || !after.owns(former.node, shard) ||
               after.rank(after.owners(shard), former.node) < former.copies;
    });
}

void HandoffTracker::on_report(const RingTable& ring, NodeId from, std::string_view message) {
    WireReader reader(message);
    const uint64_t epoch = reader.u64();
    const ShardSet unfinished = shard_set_of(reader.raw(kShardSetBytes));
    if (!reader.finished() || epoch != ring.epoch()) return;
    release_if([&](const FormerReplica& former, ShardId shard) {
        return former.node == from && !unfinished[shard];
    });
}

void HandoffTracker::on_absent(NodeId node) {
    for (FormerReplica& former : former_)
        if (former.node == node) former.was_absent = true;
}

std::string HandoffTracker::save() const {
    WireWriter writer;
    for (const FormerReplica& former : former_) {
        writer.u64(former.node);
        writer.u8(former.copies);
        writer.raw(shard_set_bytes(former.shards));
    }
    return writer.take();
}

void HandoffTracker::restore(std::string_view saved) {
    for (WireReader reader(saved); reader.ok() && reader.left() != 0;) {
        const FormerReplica former{.node = reader.u64(),
                                   .copies = reader.u8(),
                                   .shards = shard_set_of(reader.raw(kShardSetBytes)),
                                   .was_absent = true};
        if (reader.ok()) former_.push_back(former);
    }
}

void HandoffTracker::add(NodeId node, Copies copies, ShardId shard) {
    auto at = std::ranges::find_if(
        former_, [&](const FormerReplica& former) { return former.node == node && former.copies == copies; });
    if (at == former_.end()) at = former_.insert(at, {.node = node, .copies = copies, .shards = {}});
    at->shards.set(shard);
    has_changed_ = true;
}

void HandoffTracker::release_if(const std::function<bool(const FormerReplica&, ShardId)>& is_done) {
    for (FormerReplica& former : former_) {
        ShardSet done;
        for_each_shard(former.shards, [&](ShardId shard) { done[shard] = is_done(former, shard); });
        former.shards &= ~done;
        has_changed_ |= done.any();
    }
    std::erase_if(former_, [](const FormerReplica& former) { return former.shards.none(); });
}

}  // namespace torc
