// The layout of a table file, and its footer. docs/internals/disk-formats.md has the bytes.
//
//   file   [locator][part]...[footer][footer][locator]
//   part   [block]...[index and filter][due list]
//
// Everything between the locators is a checksummed frame (table_frame.h). A block holds about 4 KB of entries
// of one run. A part has a bounded number of entries, so neither the writer nor one lazy load needs memory in
// proportion to the table. Each locator points to one copy of the footer, so one damaged spot never costs the
// whole table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/table/table_entry.h"
#include "engine/table/table_losses.h"

namespace torc {

inline constexpr size_t kTableBlockBytes = 4096;  // before compression; a larger entry has its own block
inline constexpr size_t kTableLocatorBytes = 56;
inline constexpr uint32_t kTableVersion = 1;

/// The index knows the upper 24 bits of each block's first position, its *prefix*, and 40 bits of its offset.
/// Entries of a run with equal prefixes are always in one block.
inline constexpr unsigned kTableOffsetBits = 40;
inline constexpr uint64_t kLargestTableBytes = uint64_t{1} << kTableOffsetBits;
inline constexpr uint64_t table_prefix(uint64_t position) {
    return position & ~(kLargestTableBytes - 1);
}

std::string table_file_name(uint64_t id);  // 16 hex digits + ".table"
/// The id, if `name` is such a file's name.
std::optional<uint64_t> table_id_of(std::string_view name);

struct TableRun {
    SlotId slot = 0;
    SpaceId space = 0;
    uint32_t first_block = 0;  // blocks are numbered through the whole table
    uint64_t entries = 0;
    uint64_t entries_with_ttl = 0;            // with a TTL of the key itself (format/key_ttl.h)
    uint64_t entries_expiring_by_fields = 0;  // hashes without one that expire with their last field
};

struct TablePart {
    TablePoint first;  // of its first block, with the prefix as position
    uint32_t first_block = 0;
    uint32_t blocks = 0;
    uint64_t offset = 0;  // of its first block
    uint64_t index_offset = 0;
    uint64_t due_offset = 0;
    uint64_t end_offset = 0;
    int64_t first_due_ms = kNoExpiry;
};

struct TableFooter {
    ShardId shard = 0;
    Lsn watermark = 0;               // the table has all changes of its shard up to this LSN
    uint64_t raw_bytes = 0;          // of all blocks before compression
    uint64_t largest_raw_block = 0;  // bounds what a reader allocates
    std::vector<TableRun> runs;      // in order; none is empty
    std::vector<TablePart> parts;    // in order
    /// Ranges in which earlier tables lost entries. In order and disjoint; each lies within one slot.
    std::vector<TableRange> damage;
    TableLosses losses;  // within those ranges
};

/// `annex`: bytes that the table keeps for its owner.
std::string encode_table_footer(const TableFooter& footer, std::string_view annex);
/// Nothing if the bytes are malformed, contradict each other, or describe more than `file_bytes`.
std::optional<TableFooter> decode_table_footer(std::string_view bytes, uint64_t file_bytes,
                                               std::string* annex = nullptr);

/// A table repeats what the manifest says of it, so that `torc check --repair` can rebuild a lost manifest.
struct TableIdentity {
    uint64_t id = 0;
    uint64_t directory_id = 0;
    uint64_t hash_seed = 0;
    friend bool operator==(const TableIdentity&, const TableIdentity&) = default;
};

struct TableLocator {
    uint32_t version = kTableVersion;
    TableIdentity identity = {};
    uint64_t footer_offset = 0;
    uint64_t footer_bytes = 0;
};
std::string encode_table_locator(const TableLocator& locator);
std::optional<TableLocator> decode_table_locator(std::string_view bytes);

/// For messages: "slot 7, database 0 (about 1.2 % of its keys)".
std::string describe_table_range(const TableRange& range);
/// Sorts the ranges and joins those that overlap.
void normalize_ranges(std::vector<TableRange>& ranges);

}  // namespace torc
