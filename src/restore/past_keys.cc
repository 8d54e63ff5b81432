#include "restore/past_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "restore/log_cut.h"

namespace torc {

Result<PastKeys> PastKeys::open(const RestorePlan& plan, const std::string& scratch, const ValueTerms& terms,
                                const Progress& progress) {
    PastKeys keys;
    keys.ring_ = plan.ring;
    keys.terms_ = terms;
    keys.nodes_.reserve(plan.nodes.size());
    for (const PlannedNode& node : plan.nodes) {
        const auto done = static_cast<double>(keys.nodes_.size());
        const std::string directory = fmt::format("{}/node-{}", scratch, keys.nodes_.size());
        const auto last = cut_log(node.files, plan.moment, directory, [&](double part) {
            progress((done + part) / static_cast<double>(plan.nodes.size()));
        });
        if (!last) return fail(last.error());
        keys.last_change_ = std::max(keys.last_change_, *last);
        keys.note_damage(node.files);
        auto copy = NodeCopy::open(directory, node.id);
        if (!copy) return fail(copy.error());
        keys.nodes_.push_back(std::move(*copy));
    }
    if (keys.ring_ && has_linearizable_cells(*keys.ring_)) keys.choose_replicas_for_groups();
    return keys;
}

void PastKeys::note_damage(const MomentFiles& files) {
    const auto note = [&](const MomentFile& file) {
        if (file.has_damage) losses_.push_back(file.path + ": it was already damaged on the node");
    };
    std::ranges::for_each(files.base_files, note);
    std::ranges::for_each(files.log, note, &MomentSegment::file);
}

void PastKeys::choose_replicas_for_groups() {
    const RingState& ring = ring_->state();
    linearizable_from_.resize(kShards);
    unsigned unusable = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        std::optional<Position> highest;
        for (const NodeId owner : ring_->owners(shard)) {
            const auto node = std::ranges::find(nodes_, owner, &NodeCopy::id);
            if (node == nodes_.end()) continue;
            const auto position =
                (*node)->position(ring.has_one_group ? kGroupOfAllShards : shard, ring.groups_since);
            if (position <= highest) continue;
            highest = position;
            linearizable_from_[shard] = node->get();
        }
        unusable += highest ? 0 : 1;
    }
    if (unusable != 0)
        losses_.push_back(fmt::format("{} shards have no usable copy of their linearizable keys", unusable));
}

std::vector<std::string> PastKeys::losses() const {
    std::vector<std::string> losses = losses_;
    for (const auto& node : nodes_)
        if (!node->loss().empty()) losses.push_back(node->loss());
    return losses;
}

bool PastKeys::is_reported(size_t node, ShardId shard) const {
    return reported_[node][shard] != 0 &&
           reported_[node][shard] == nodes_[node]->store().shard_size(0, shard);
}

std::vector<KeyCopy> PastKeys::gather(size_t node, const RecordView& record) {
    const ShardId shard = shard_of(record.slot);
    const bool is_linearizable = ring_ && is_linearizable_cell(*ring_, record.key);
    if (is_linearizable && linearizable_from_[shard] != nodes_[node].get()) return {};
    std::vector<KeyCopy> copies;
    copies.reserve(nodes_.size());
    copies.push_back(nodes_[node]->copy_of(record));
    if (is_linearizable) return copies;
    for (size_t other = 0; other < nodes_.size(); ++other) {
        if (other == node) continue;
        auto copy = nodes_[other]->find(static_cast<DbId>(record.db), record.slot, record.key);
        if (!copy || copy->is_damaged) continue;
        if (other < node || record.value_damaged) return {};  // the first intact copy's node reports the key
        ++reported_[other][shard];
        copies.push_back(*std::move(copy));
    }
    return copies;
}

Result<void> PastKeys::walk(const KeyFilter& filter, const Visit& visit, const Progress& progress) {
    reported_.assign(nodes_.size(), Reported{});
    for (size_t index = 0; index < nodes_.size(); ++index) {
        NodeCopy& node = *nodes_[index];
        const auto report = [&](const RecordView& record) -> Result<void> {
            if (record.db == 0 && is_reported(index, shard_of(record.slot))) return {};
            const DatabaseKey name =
                record.type == ValueType::cell
                    ? split_cell_name(record.key)
                    : DatabaseKey{static_cast<DbId>(node.logical_db(static_cast<DbId>(record.db))),
                                  record.key};
            if (!filter.takes(name.db, name.key)) return {};
            std::vector<KeyCopy> copies = gather(index, record);
            if (copies.empty()) return {};
            PastValue value = past_value_of(std::move(copies), terms_);
            if (value.state == PastValue::State::absent) return {};
            return visit(name.db, name.key, std::move(value));
        };
        const auto show = [&](double part) {
            progress((static_cast<double>(index) + part) / static_cast<double>(nodes_.size()));
        };
        if (auto walked = node.walk(report, show); !walked) return walked;
    }
    return {};
}

PastValue PastKeys::find(unsigned db, std::string_view key) {
    const SlotId slot = key_slot(key);
    const CellName cell(static_cast<DbId>(db), key);
    const bool is_linearizable = ring_ && is_linearizable_cell(*ring_, cell.view());
    std::vector<KeyCopy> copies;
    for (const auto& node : nodes_) {
        if (is_linearizable && linearizable_from_[shard_of(slot)] != node.get()) continue;
        auto copy =
            ring_ ? node->find(0, slot, cell.view()) : node->find(node->store().physical_db(db), slot, key);
        if (copy) copies.push_back(*std::move(copy));
    }
    return copies.empty() ? PastValue{} : past_value_of(std::move(copies), terms_);
}

}  // namespace torc
