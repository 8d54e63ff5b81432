#include "node/linearizable/groups/promise_file.h"

#include <fmt/format.h>

#include <set>

#include "base/mutant.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr size_t kLongestBootId = 256;

/// Sets each group's highest position of its present generation. Returns the groups whose copy is broken.
std::set<GroupId> take_positions(const LoadedPositions& positions, std::vector<GroupTable::Stored>& groups) {
    std::set<GroupId> broken(positions.unreadable.begin(), positions.unreadable.end());
    for (const StoredPosition& record : positions.records) {
        GroupTable::Stored& group = groups[record.group];
        if (record.generation > group.promise.generation) {
            // The copy was given up, and the node stopped before it had stored the promise that says so.
            group.promise.generation = record.generation;
            broken.insert(record.group);
        }
        if (record.generation != group.promise.generation) continue;
        if (record.position.number == StoredPosition::kBroken) broken.insert(record.group);
        if (record.position < group.last) continue;
        group.last = record.position;
        group.time_ms = record.time_ms;
    }
    return broken;
}

}  // namespace

Result<std::vector<GroupTable::Stored>> PromiseFile::open(const LoadedPositions& positions,
                                                          bool has_lost_records, AckDurability durability) {
    at_start_ = {0, durability, {}};
    std::vector<GroupTable::Stored> groups(kGroups);
    if (!exists()) {
        if (positions.records.empty()) return groups;
        return fail(cluster_file_lost(directory_, kPromiseFileName, "missing"));
    }
    const auto found = load();
    if (!found) return fail(found.error());
    const AckDurability before = found->promises.durability;
    const bool has_whole_log =
        before == AckDurability::synced ||
        (before == AckDurability::written && is_same_boot(found->boot_id, disk_.boot_id()));
    at_start_ = {found->promises.cluster_id, durability, found->promises.of_groups};
    for (const auto& [id, promise] : at_start_.of_groups) groups[id].promise = promise;
    const std::set<GroupId> broken = take_positions(positions, groups);
    for (auto& [id, promise] : at_start_.of_groups) {
        const bool gives_up_copy =
            has_lost_records || before == AckDurability::unlogged || broken.contains(id);
        promise.is_amnesiac |= gives_up_copy || (!has_whole_log && !mutant("amnesia-ignored"));
        if (gives_up_copy) {
            promise.generation = groups[id].promise.generation + 1;
            groups[id].last = {};
        }
        groups[id].promise = promise;
    }
    if (auto stored = store(at_start_); !stored) return fail(stored.error());
    return groups;
}

Result<void> PromiseFile::store(const Promises& promises) {
    WireWriter out;
    out.u64(promises.cluster_id);
    out.u8(static_cast<uint8_t>(promises.durability));
    out.string(disk_.boot_id());
    for (const auto& [id, promise] : promises.of_groups) {
        out.u16(id);
        for (const uint64_t field : {promise.term.epoch, promise.term.round, promise.term.node})
            out.u64(field);
        out.u32(promise.generation);
        out.u8(promise.is_amnesiac ? 1 : 0);
    }
    return store_cluster_file(disk_, directory_, kPromiseFileName, out.bytes());
}

Result<void> PromiseFile::note_clean_stop() {
    if (!exists()) return {};
    auto found = load();
    if (!found) return fail(found.error());
    found->promises.durability = AckDurability::synced;
    return store(found->promises);
}

bool PromiseFile::exists() const {
    return disk_.exists(fmt::format("{}/{}", directory_, kPromiseFileName));
}

Result<PromiseFile::Contents> PromiseFile::load() const {
    const auto bytes = load_cluster_file(disk_, directory_, kPromiseFileName);
    if (!bytes) return fail(bytes.error());
    WireReader in(*bytes);
    Contents contents;
    contents.promises.cluster_id = in.u64();
    const uint8_t durability = in.u8();
    if (durability > static_cast<uint8_t>(AckDurability::synced)) in.fail();
    contents.promises.durability = static_cast<AckDurability>(durability);
    contents.boot_id = in.string(kLongestBootId);
    while (in.ok() && in.left() != 0) {
        const GroupId id = in.u16();
        if (id >= kGroups) in.fail();
        Promise& promise = contents.promises.of_groups[id];
        promise.term = {in.u64(), in.u64(), in.u64()};
        promise.generation = in.u32();
        promise.is_amnesiac = in.u8() != 0;
    }
    if (!in.finished()) return fail(cluster_file_lost(directory_, kPromiseFileName, "damaged"));
    return contents;
}

}  // namespace torc
