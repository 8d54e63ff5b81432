// The manifest: which sealed segments and tables make up the data directory, and what is fixed with it. Replaced
// as a whole by an atomic rename; it changes when a segment is sealed, when compaction replaces segments, when a
// merge replaces tables, and at start.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/types.h"
#include "engine/format/format.h"
#include "engine/format/pages.h"

namespace torc {

inline constexpr std::string_view kManifestName = "MANIFEST";

struct ManifestSegment {
    uint64_t id = 0;
    uint64_t bytes = 0;
    Lsn lowest_lsn = 0;
    Lsn highest_lsn = 0;
    format::SegmentOrigin origin = format::SegmentOrigin::log;
    friend bool operator==(const ManifestSegment&, const ManifestSegment&) = default;
};

struct ManifestTable {
    uint64_t id = 0;
    uint64_t bytes = 0;
    /// The table has all changes of its shard up to this LSN, so the log's older records of the shard are dead
    /// (see is_kept_in_tables()). A later flush record hides the table's entries of its database.
    Lsn watermark = 0;
    ShardId shard = 0;
    friend bool operator==(const ManifestTable&, const ManifestTable&) = default;
};

/// False for the records that merges leave in the log, so that a start finds them: the marks of pages to free, and
/// home records (pages.h). No watermark applies to them.
inline bool is_kept_in_tables(SpaceId space, ValueType type) {
    return !holds_pages(space) || type == kPageType;
}

/// 2: there may be records of types other than string and cell, and pages, which programs of version 1 would
/// misread. A directory stays at 1 until such a record may come.
inline constexpr uint32_t kManifestWithPages = 2;
/// 3: there may be page deltas and tables, which programs of version 2 would ignore.
inline constexpr uint32_t kManifestWithDeltas = 3;
/// 4: keys may have deltas too, which programs of version 3 would ignore.
/// 5: cells may have origins and logs of blind additions, which programs of version 4 would take for damage.
inline constexpr uint32_t kNewestManifest = 5;

struct Manifest {
    uint32_t version = 1;
    uint64_t directory_id = 0;
    uint64_t hash_seed = 0;
    uint64_t next_segment_id = 1;
    /// A segment of origin `log` that isn't listed belongs to the directory (it wasn't sealed yet) when its
    /// id is at or above log_tail_id and its base LSN at or above sealed_lsn, the highest LSN of all log
    /// segments that were ever sealed. Others are leftovers of compaction.
    uint64_t log_tail_id = 1;
    Lsn sealed_lsn = 0;
    Lsn highest_lsn = 0;  // at least of everything sealed so far: LSNs never go back
    /// logical -> physical database, with all swap records up to databases_lsn applied.
    std::vector<DbId> databases;
    Lsn databases_lsn = 0;
    /// Run of the operating system under which the unlisted segments were written (Disk::boot_id).
    std::string boot_id;
    std::vector<ManifestSegment> segments;  // by id
    std::vector<ManifestTable> tables;      // by shard, at most one each
    friend bool operator==(const Manifest&, const Manifest&) = default;
};

std::string encode_manifest(const Manifest& manifest);
/// `path` is only for the message. corrupt: fails its checksum; refused: a newer version.
Result<Manifest> decode_manifest(std::string_view bytes, const std::string& path);

/// not_found when there's none.
Result<Manifest> load_manifest(Disk& disk, const std::string& directory);
/// Durable on return.
Result<void> store_manifest(Disk& disk, const std::string& directory, const Manifest& manifest);

}  // namespace torc
