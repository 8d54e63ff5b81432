// Opening a data directory: its lock, its manifest, and what in it is a leftover. The rest of the set is in
// segment_set_impl.h and segment_set_impl.cc.

#include "engine/log/segment_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

#include "base/random/rng.h"
#include "engine/format/database_map.h"
#include "engine/format/segment_file.h"
#include "engine/log/segment_set_impl.h"
#include "engine/table/table_format.h"

namespace torc {
namespace {

constexpr uint64_t kRoomToStart = 1 << 20;

/// The manifest of the directory; a new one when the directory is empty.
Result<Manifest> load_or_create_manifest(Disk& disk, const std::string& directory,
                                         const std::vector<std::string>& names, uint64_t random_seed,
                                         unsigned databases) {
    auto manifest = load_manifest(disk, directory);
    if (manifest) {
        widen_database_map(manifest->databases, databases);
        return manifest;
    }
    if (manifest.error().kind != ErrorKind::not_found) return fail(manifest.error());
    if (std::any_of(names.begin(), names.end(),
                    [](const auto& name) { return segment_id_of(name) || table_id_of(name); }))
        return fail(ErrorKind::corrupt,
                    fmt::format("{}: there are segments or tables but no {}; put it back, restore a backup, "
                                "or run `torc check --repair`",
                                directory, kManifestName));
    Rng random(random_seed);
    Manifest fresh;
    fresh.directory_id = random.next();
    fresh.hash_seed = random.next();
    fresh.boot_id = disk.boot_id();
    widen_database_map(fresh.databases, databases);
    if (auto stored = store_manifest(disk, directory, fresh); !stored) return fail(stored.error());
    return fresh;
}

}  // namespace

Result<std::unique_ptr<SegmentSet>> SegmentSet::open(Disk& disk, const std::string& directory,
                                                     uint64_t random_seed, unsigned databases) {
    if (auto made = disk.make_directory(directory); !made) return fail(made.error());
    auto lock = disk.lock_directory(directory);
    if (!lock) return fail(lock.error());
    auto names = disk.list(directory);
    if (!names) return fail(names.error());
    auto manifest = load_or_create_manifest(disk, directory, *names, random_seed, databases);
    if (!manifest) return fail(manifest.error());
    names = disk.list(directory);
    if (!names) return fail(names.error());
    auto set = std::make_unique<SegmentSetImpl>(disk, directory, std::move(*lock), std::move(*manifest));
    if (auto loaded = set->load(*names); !loaded) return fail(loaded.error());
    // A start writes some small files, not all of them through this set.
    if (const auto free = disk.free_bytes(directory); free && *free < kRoomToStart) set->disk().release();
    return set;
}

}  // namespace torc
