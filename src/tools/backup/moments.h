// The times that a catalog can restore, and the files that each node contributes to one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/ring/ring.h"
#include "tools/backup/backup_files.h"
#include "tools/backup/catalog.h"

namespace torc {

struct TimeWindow {
    int64_t from_ms = 0, until_ms = 0;  // both inclusive
    friend bool operator==(const TimeWindow&, const TimeWindow&) = default;
};

/// All times for which moment_at() succeeds, oldest first.
std::vector<TimeWindow> restorable_windows(const Catalog& catalog);

/// The pointers are into the catalog.
struct Moment {
    /// One chain for each node whose log reaches the time. On a cluster, only members of `ring`.
    std::vector<const CatalogChain*> chains;
    std::optional<RingState> ring;  // the newest that any of these nodes had; none for a single server
    std::vector<NodeId> missing;    // members without a chain
};

/// not_found: no chain covers the time, or some shard has fewer than N - W + 1 of its N replicas, where W is
/// a majority. The message says which.
Result<Moment> moment_at(const Catalog& catalog, int64_t time_ms);

/// If the time needs a log that has dated its changes too late, the time since which those may be missing. On
/// a cluster, a cut there may also have a part of a transaction.
std::optional<int64_t> misdated_since(const Catalog& catalog, int64_t time_ms);

/// "2026-03-01T02:00:00.000Z"
std::string iso_time(int64_t time_ms);

struct MomentFile {
    std::string name;         // in a data directory
    std::string path;         // in the backup; never write to it
    bool has_damage = false;  // see FileChecksum
    uint64_t bytes = 0;
    std::optional<uint64_t> unverified_checksum = {};  // for verify_file(), if only the size was checked
};
struct MomentSegment {
    MomentFile file;
    ChainSegment segment;
};

struct MomentFiles {
    ChainBase base;
    std::vector<MomentFile> base_files;  // all that base.manifest lists, without hint files
    /// The log after the base, in order. Only the last segment can have records after the time.
    std::vector<MomentSegment> log;
    std::string functions;  // as in Chain
};

/// The files that give the node's data at a time that the chain covers. corrupt: one is missing, has another
/// size, or fails its checksum; the message names it.
Result<MomentFiles> files_at(Disk& disk, const std::string& directory, const CatalogChain& chain,
                             int64_t time_ms, CheckDepth depth = CheckDepth::contents);

/// The chain's log segments that overlap the window, with their contents verified.
Result<std::vector<MomentSegment>> log_within(Disk& disk, const std::string& directory,
                                              const CatalogChain& chain, const TimeWindow& window);

}  // namespace torc
