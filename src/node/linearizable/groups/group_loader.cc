#include "node/linearizable/groups/group_loader.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "engine/format/loss_mark.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/linearizable/groups/promise_keeper.h"

namespace torc {
namespace {

/// A killed process leaves the end of its log in the page cache. This run will acknowledge those entries, and
/// may promise that a power loss can't take them.
Result<void> sync_segments(Disk& disk, const std::string& directory) {
    const auto names = disk.list(directory);
    if (!names) return fail(names.error());
    for (const std::string& name : *names) {
        if (!name.ends_with(".seg")) continue;
        const auto file = disk.open(fmt::format("{}/{}", directory, name), false);
        if (!file) return fail(file.error());
        if (auto synced = (*file)->sync(); !synced) return synced;
    }
    return {};
}

}  // namespace

Result<void> load_groups(NodeCore& node, bool has_gaps) {
    Disk& disk = node.environment.disk;
    const std::string directory = node.config.text("dir");
    const LoadedPositions positions = load_positions(*node.store, node.cluster->self);
    if (!positions.records.empty())
        if (auto synced = sync_segments(disk, directory); !synced) return synced;
    const bool has_lost_records = has_gaps || disk.exists(fmt::format("{}/{}", directory, kLossMarkName));
    auto groups = node.promises->open(positions, has_lost_records, durability_of(node));
    if (!groups) return fail(groups.error());
    node.cluster->groups->load(std::move(*groups));
    return {};
}

}  // namespace torc
