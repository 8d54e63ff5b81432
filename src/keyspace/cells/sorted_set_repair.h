// Repairs sorted sets from directories of format 2 and 3. Those releases could split a page of the hash table
// in a command without effect, and then didn't store the root. The members that had moved are missing from
// the hash table, but the ordered pages still have them (docs/internals/storage.md).
//
// Thread rule: one thread, before anything else uses the store. The calls wait for the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/format/manifest.h"
#include "keyspace/cells/large_value_walk.h"

namespace torc {

/// This file exists from before the format is raised until the repairs are durable.
inline constexpr std::string_view kUpgradeMarkName = "UPGRADING";

inline bool may_have_broken_sorted_sets(const Manifest& manifest) {
    return manifest.version == kManifestWithPages || manifest.version == kManifestWithDeltas;
}

/// Returns the new root, which is a cell's head if `root` is one. Returns nothing and leaves `pages` without
/// changes if the value is sound, is of another type, or has other damage.
std::optional<std::string> repair_sorted_set(ValueType type, std::string_view root, ChangedPages& pages);

/// Returns true if the directory needs repair_sorted_sets(), or if its manifest can't be read.
bool needs_sorted_set_repair(Disk& disk, const std::string& directory);
/// Call it before Store::load() raises the format, so that a crash doesn't cancel the repair. A failure is
/// only logged, because a server must start on a full disk.
void mark_upgrade(Disk& disk, const std::string& directory);
/// Reads all keys, and the hash table of each large sorted set. If a read or the log fails, it keeps the
/// mark, so that the next start tries again.
void repair_sorted_sets(const LoadedDirectory& loaded, int64_t now_ms);

}  // namespace torc
