#include "export/directory_export.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/time.h"
#include "cluster/paxos/cluster_file.h"
#include "engine/format/manifest.h"
#include "engine/store.h"
#include "export/cluster_data.h"
#include "export/function_file.h"
#include "export/index_file.h"
#include "export/snapshot.h"
#include "keyspace/cells/sorted_set_repair.h"
#include "keyspace/cells/torn_values.h"
#include "keyspace/page_snapshots.h"

namespace torc {
namespace {

constexpr unsigned kBucketsAtOnce = 4096;

std::unexpected<Error> refuse_cluster_node(const std::string& directory) {
    return fail(
        ErrorKind::refused,
        fmt::format("{}: it belongs to a cluster node, which holds only a part of the keys", directory));
}

Result<unsigned> databases_of(Disk& disk, const std::string& directory) {
    if (disk.exists(fmt::format("{}/{}", directory, kNodeFileName))) return refuse_cluster_node(directory);
    const auto manifest = load_manifest(disk, directory);
    if (!manifest) return fail(manifest.error());
    return static_cast<unsigned>(std::max<size_t>(manifest->databases.size(), 1));
}

}  // namespace

Result<DirectoryExport> export_directory(Disk& disk, const std::string& directory, RdbWriter& out,
                                         const std::function<void(double)>& progress) {
    const auto databases = databases_of(disk, directory);
    if (!databases) return fail(databases.error());
    const auto functions = load_function_file(disk, directory);
    if (!functions) return fail(functions.error());
    const auto indexes = load_index_file(disk, directory);
    if (!indexes) return fail(indexes.error());
    Store::Options options;
    options.directory = directory;
    options.databases = *databases;
    options.all_types = false;    // no record is written, so the directory keeps its format version
    options.log_enabled = false;  // corrections to values stay in memory
    const auto store = Store::open(disk, system_clock(), options);
    if (!store) return fail(store.error());
    const auto loaded = (*store)->load();
    if (!loaded) return fail(loaded.error());
    if (holds_only_cells(**store, *databases)) return refuse_cluster_node(directory);

    const int64_t now_ms = system_clock().wall_ms();
    const LoadedDirectory data{**store, nullptr, disk, directory};
    if (auto checked = give_up_torn_values(data, loaded->lost_after, now_ms); !checked)
        return fail(checked.error());
    if (needs_sorted_set_repair(disk, directory)) repair_sorted_sets(data, now_ms);
    out.begin(now_ms);
    for (const std::string& source : *functions) out.add_function(source);
    out.add_indexes(*indexes);
    const auto pages = std::make_unique<PageSnapshots>();
    const auto snapshot = std::make_unique<Snapshot>(**store, *pages);
    snapshot->begin({&out, *databases, now_ms, true});
    for (auto state = Snapshot::State::goes_on; state == Snapshot::State::goes_on && !out.failed();) {
        state = snapshot->step(kBucketsAtOnce);
        if (state == Snapshot::State::failed) return fail(snapshot->error());
        progress(snapshot->progress());
    }
    if (const auto ended = out.end(); !ended) return fail(ended.error());
    if (const auto closed = (*store)->log().close(); !closed) return fail(closed.error());
    return DirectoryExport{out.keys(), functions->size(), snapshot->unreadable()};
}

}  // namespace torc
