// The frames of a table file, and the entries and due times inside them.
//
//   frame   [checksum 4][varint: length x 2 + is compressed][bytes]
//   entry   [type and flags 1][varint key length][varint value length][expiry 8, if flagged][key][value]
//
// The checksum covers the rest of the frame and depends on its offset, so a misplaced write is noticed too.
// Pure functions: any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "engine/table/table_entry.h"

struct ZSTD_CCtx_s;

namespace torc {

/// The state of zstd, for one thread at a time.
class TableCompressor {
  public:
    TableCompressor();
    ~TableCompressor();
    TableCompressor(const TableCompressor&) = delete;
    TableCompressor& operator=(const TableCompressor&) = delete;

    /// Appends a frame that will lie at `offset`. It is compressed if that saves a sixteenth.
    void append_frame(std::string& to, std::string_view raw, uint64_t seed, uint64_t offset);

  private:
    ZSTD_CCtx_s* context_;
    std::string packed_;
};

void append_plain_table_frame(std::string& to, std::string_view raw, uint64_t seed, uint64_t offset);
/// Appends a sound frame of another file or offset, with a new checksum.
void append_moved_table_frame(std::string& to, std::string_view frame, uint64_t seed, uint64_t offset);

/// The size of the frame that begins with these bytes, not yet verified; 0 if they announce none.
uint64_t announced_table_frame_size(std::string_view head);
/// Verifies exactly one frame and puts its contents into `raw`. False if it is damaged, or if it is
/// compressed and larger than `max_raw_bytes`.
bool unpack_table_frame(std::string_view frame, uint64_t seed, uint64_t offset, uint64_t max_raw_bytes,
                        std::string& raw);

size_t table_entry_size(const TableEntry& entry);
void append_table_entry(std::string& to, const TableEntry& entry);
/// Fills in all but space, slot and hash. False if the bytes are malformed.
bool read_table_entry(ByteReader& from, TableEntry& entry);

/// `lines`: of one shard, sorted by time, none negative.
std::string encode_table_dues(std::span<const TableDue> lines);
/// Replaces `lines`. False if the bytes are malformed or hold no line.
bool decode_table_dues(std::string_view bytes, ShardId shard, std::vector<TableDue>& lines);

}  // namespace torc
