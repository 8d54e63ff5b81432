#include "tools/restore/past_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "consensus/position.h"
#include "keyspace/cells/sorted_set_repair.h"
#include "keyspace/entries/position_records.h"
#include "tools/restore/log_slice.h"

namespace torc {
namespace {

/// The last entry of each consensus group that one node's copy has. One thread.
class GroupPositions {
  public:
    /// A group's records are spread over its shards, which may be added in any order.
    void add(const LoadedPositions& loaded) {
        for (const StoredPosition& record : loaded.records) {
            GroupCopy& group = groups_[record.group];
            if (record.generation < group.generation) continue;
            if (record.generation > group.generation)
                group = {record.generation, false, group.is_unreadable, {}};
            group.is_broken |= record.position.number == StoredPosition::kBroken;
            group.position = std::max(group.position, record.position);
        }
        for (const GroupId group : loaded.unreadable) groups_[group].is_unreadable = true;
    }

    /// Zero if the copy has no entry since that epoch of the ring, and nothing if the copy is unusable.
    std::optional<Position> of(GroupId group, uint64_t since_epoch) const {
        const GroupCopy& copy = groups_[group];
        if (copy.is_broken || copy.is_unreadable) return std::nullopt;
        return copy.position.term.epoch < since_epoch ? Position{} : copy.position;
    }

  private:
    struct GroupCopy {
        uint32_t generation = 0;
        bool is_broken = false, is_unreadable = false;
        Position position;
    };
    std::vector<GroupCopy> groups_ = std::vector<GroupCopy>(kGroups);
};

}  // namespace

Result<PastKeys> PastKeys::open(const RestorePlan& plan, const std::string& scratch, const ValueTerms& terms,
                                uint64_t memory_bytes, const Progress& progress) {
    PastKeys keys;
    keys.ring_ = plan.ring;
    if (plan.ring) {
        keys.databases_ = plan.ring->state().databases;
        keys.colocation_ = plan.ring->state().colocation;
        // Other members may have begun to move keys. The later phase looks under both names too.
        if (plan.ring->state().announces_rules()) keys.colocation_ = keys.colocation_.advanced();
    }
    keys.terms_ = terms;
    keys.logs_.reserve(plan.nodes.size());
    ShardBytes bytes{};
    for (const PlannedNode& node : plan.nodes) {
        const auto done = static_cast<double>(keys.logs_.size());
        const std::string directory = fmt::format("{}/node-{}", scratch, keys.logs_.size());
        auto log = cut_log(node.files, plan.moment, directory, memory_bytes, [&](double part) {
            progress((done + part) / static_cast<double>(plan.nodes.size()));
        });
        if (!log) return fail(log.error());
        keys.last_change_ = std::max(keys.last_change_, log->manifest.highest_lsn);
        log->had_damage = keys.note_damage(node.files);
        log->weights.add_bytes_to(bytes, log->manifest);
        keys.logs_.push_back(std::move(*log));
    }
    // The two names of a moving key must be in one part.
    keys.parts_ = keys.colocation_.is_changing() ? std::vector<ShardRange>{{0, kShards}}
                                                 : split_shards(bytes, memory_bytes);
    const bool has_groups = keys.ring_ && has_linearizable_cells(*keys.ring_);
    const auto opened = has_groups ? keys.choose_replicas_for_groups(plan) : keys.open_part(0);
    if (!opened) return fail(opened.error());
    if (keys.ring_ && keys.ring_->traits().has_transactions)
        if (const auto read = keys.read_lock_tables(); !read) return fail(read.error());
    return keys;
}

size_t PastKeys::part_of(std::string_view key) const {
    return part_of_slot(colocation_.rules.slot_of(key));
}

size_t PastKeys::part_of_slot(SlotId slot) const {
    const unsigned shard = shard_of(slot);
    return static_cast<size_t>(std::ranges::upper_bound(parts_, shard, {}, &ShardRange::end) -
                               parts_.begin());
}

Result<void> PastKeys::open_part(size_t part) {
    if (part == open_part_) return {};
    for (const auto& node : nodes_)
        if (!node->loss().empty()) losses_.insert(node->loss());
    nodes_.clear();
    nodes_.reserve(logs_.size());
    open_part_ = kNone;
    for (const CutLog& log : logs_) {
        const std::string directory = parts_.size() == 1 ? log.directory : log.directory + "-part";
        if (parts_.size() > 1)
            if (auto sliced = slice_log(log, parts_[part], directory); !sliced) return sliced;
        const PossibleFaults faults{log.had_damage, may_have_broken_sorted_sets(log.manifest)};
        auto copy = NodeCopy::open(directory, parts_[part], faults);
        if (!copy) return fail(copy.error());
        nodes_.push_back(std::move(*copy));
    }
    open_part_ = part;
    return {};
}

/// Returns true if a file has damage.
bool PastKeys::note_damage(const MomentFiles& files) {
    bool has_damage = false;
    const auto note = [&](const MomentFile& file) {
        has_damage |= file.has_damage;
        if (file.has_damage)
            losses_.insert(file.path + (file.bytes == 0 ? ": it was missing on the node"
                                                        : ": it was already damaged on the node"));
    };
    std::ranges::for_each(files.base_files, note);
    std::ranges::for_each(files.log, note, &MomentSegment::file);
    return has_damage;
}

Result<void> PastKeys::choose_replicas_for_groups(const RestorePlan& plan) {
    std::vector<GroupPositions> positions(logs_.size());
    for (size_t part = parts_.size(); part-- > 0;) {  // the walk then finds its first part open
        if (auto opened = open_part(part); !opened) return opened;
        for (size_t node = 0; node < nodes_.size(); ++node)
            positions[node].add(load_positions(nodes_[node]->store(), plan.nodes[node].id));
    }
    const RingState& ring = ring_->state();
    linearizable_from_.assign(kShards, kNone);
    for (ShardId shard = 0; shard < kShards; ++shard) {
        std::optional<Position> highest;
        for (const NodeId owner : ring_->owners(shard)) {
            const auto node = static_cast<size_t>(std::ranges::find(plan.nodes, owner, &PlannedNode::id) -
                                                  plan.nodes.begin());
            if (node == positions.size()) continue;
            const auto position =
                positions[node].of(ring.has_one_group ? kGroupOfAllShards : shard, ring.groups_since);
            if (position <= highest) continue;
            highest = position;
            linearizable_from_[shard] = node;
        }
    }
    if (const auto unusable = std::ranges::count(linearizable_from_, kNone); unusable != 0)
        losses_.insert(fmt::format("{} shards have no usable copy of their linearizable keys", unusable));
    return {};
}

Result<void> PastKeys::read_lock_tables() {
    std::set<std::string> datacenters;
    for (const RingMember& member : ring_->state().members) datacenters.insert(member.datacenter);
    PendingChanges changes;
    const auto add = [&](ShardId shard, bool is_linearizable, std::string_view datacenter) {
        const auto find = [this](const std::string& name) { return find_cell(name, terms_); };
        if (!changes.add_table(lock_table_name(shard, is_linearizable, datacenter), find, terms_.moment_ms))
            losses_.insert("the record of a transaction on several slots is damaged");
    };
    for (size_t part = parts_.size(); part-- > 0;) {
        if (auto opened = open_part(part); !opened) return opened;
        for (ShardId shard = 0; shard < kShards; ++shard) {
            if (!parts_[part].contains(shard)) continue;
            if (has_linearizable_cells(*ring_)) add(shard, true, {});
            for (const std::string& datacenter : datacenters) add(shard, false, datacenter);
        }
    }
    pending_ = changes.by_cell_name();
    return {};
}

std::vector<std::string> PastKeys::losses() const {
    std::set<std::string> losses = losses_;
    for (const auto& node : nodes_)
        if (!node->loss().empty()) losses.insert(node->loss());
    return {losses.begin(), losses.end()};
}

bool PastKeys::is_reported(size_t node, ShardId shard) const {
    return reported_[node][shard] != 0 &&
           reported_[node][shard] == nodes_[node]->store().shard_size(0, shard);
}

std::vector<KeyCopy> PastKeys::gather(size_t node, const RecordView& record) {
    const ShardId shard = shard_of(record.slot);
    const bool is_linearizable = ring_ && is_linearizable_cell(*ring_, record.key);
    if (is_linearizable && linearizable_from_[shard] != node) return {};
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

Result<void> PastKeys::walk_node(size_t index, const KeyFilter& filter, const Visit& visit,
                                 const Progress& progress) {
    NodeCopy& node = *nodes_[index];
    PastValue plain;
    const auto report = [&](const RecordView& record) -> Result<void> {
        if (record.db == 0 && is_reported(index, shard_of(record.slot))) return {};
        if (record.type == ValueType::cell && is_lock_table(record.key)) return {};
        const DatabaseKey name =
            record.type == ValueType::cell
                ? databases_.key_of(record.key)
                : DatabaseKey{static_cast<DbId>(node.logical_db(static_cast<DbId>(record.db))), record.key};
        if (!filter.takes(name.db, name.key)) return {};
        if (!ring_ && take_plain_string(record, terms_, plain)) return visit(name.db, name.key, plain);
        std::vector<KeyCopy> copies = gather(index, record);
        if (copies.empty() || pending_.contains(record.key) || is_superseded(record.key)) return {};
        const PastValue value = past_value_of(std::move(copies), terms_);
        if (value.state == PastValue::State::absent) return {};
        return visit(name.db, name.key, value);
    };
    return node.walk(report, progress);
}

Result<void> PastKeys::walk(const KeyFilter& filter, const Visit& visit, const Progress& progress) {
    reported_.assign(logs_.size(), Reported{});
    const size_t steps = parts_.size() * logs_.size();
    for (size_t step = 0; step < steps; ++step) {
        if (auto opened = open_part(step / logs_.size()); !opened) return opened;
        const auto show = [&](double done) {
            progress((static_cast<double>(step) + done) / static_cast<double>(steps));
        };
        if (auto walked = walk_node(step % logs_.size(), filter, visit, show); !walked) return walked;
        if (step % logs_.size() == 0)
            if (auto walked = walk_pending(filter, visit); !walked) return walked;
    }
    return {};
}

Result<void> PastKeys::walk_pending(const KeyFilter& filter, const Visit& visit) {
    for (const auto& [cell, changes] : pending_) {
        const DatabaseKey name = databases_.key_of(cell);
        if (part_of_slot(key_slot(cell)) != open_part_ || !filter.takes(name.db, name.key) ||
            is_superseded(cell))
            continue;
        const PastValue value = find_with_pending(cell);
        if (value.state == PastValue::State::absent) continue;
        if (auto visited = visit(name.db, name.key, value); !visited) return visited;
    }
    return {};
}

PastValue PastKeys::find_cell(std::string_view name, const ValueTerms& terms) {
    const SlotId slot = key_slot(name);
    const bool is_linearizable = is_linearizable_cell(*ring_, name);
    std::vector<KeyCopy> copies;
    for (size_t index = 0; index < nodes_.size(); ++index) {
        if (is_linearizable && linearizable_from_[shard_of(slot)] != index) continue;
        if (auto copy = nodes_[index]->find(0, slot, name)) copies.push_back(*std::move(copy));
    }
    return copies.empty() ? PastValue{} : past_value_of(std::move(copies), terms);
}

PastValue PastKeys::find(unsigned db, std::string_view key) {
    const SlotId slot = colocation_.rules.slot_of(key);
    TORC_CHECK(open_part_ != kNone && parts_[open_part_].contains(shard_of(slot)));
    if (!ring_) {
        std::vector<KeyCopy> copies;
        for (const auto& node : nodes_)
            if (auto copy = node->find(node->store().physical_db(db), slot, key))
                copies.push_back(*std::move(copy));
        return copies.empty() ? PastValue{} : past_value_of(std::move(copies), terms_);
    }
    PastValue value;
    colocation_.for_each_name(databases_.stored(static_cast<DbId>(db)), key, [&](std::string_view name) {
        if (value.state == PastValue::State::absent) value = find_with_pending(name);
    });
    return value;
}

PastValue PastKeys::find_with_pending(std::string_view name) {
    const auto pending = pending_.find(name);
    if (pending == pending_.end()) return find_cell(name, terms_);
    const int64_t time_ms = pending->second.time_ms();
    return pending->second.apply(split_cell_name(name).key, find_cell(name, {time_ms, time_ms}), terms_);
}

/// True for a cell that no command would have read, because its key has moved to another name.
bool PastKeys::is_superseded(std::string_view name) {
    if (!colocation_.has_had_rules() || !colocation_.rules.is_misplaced(name)) return false;
    const auto [db, key] = split_cell_name(name);
    return colocation_.other_slot_of(key) != key_slot(name) ||
           find_with_pending(colocation_.rules.name_of(db, key).view()).state != PastValue::State::absent;
}

}  // namespace torc
