// Writes one table from entries that come in order (is_before_in_table()).
//
// It streams: whatever the size of the table, it needs about 2 MB and three times the largest entry. One
// thread at a time; all calls block on the disk. After an error the writer can only be destroyed. A writer
// that is destroyed before finish() has succeeded removes its file.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/table/table_files.h"
#include "engine/table/table_format.h"

namespace torc {

class TableCompressor;
class TableCursor;

class TableWriter {
  public:
    /// A part ends with the block that gives it this many entries or blocks. Tests choose small numbers.
    struct Limits {
        size_t part_entries = 32768;
        size_t part_blocks = 8192;
    };

    /// `id` must never have been used for a table of this directory that a manifest listed.
    static Result<std::unique_ptr<TableWriter>> create(TableFiles& files, uint64_t id, ShardId shard);
    ~TableWriter();
    TableWriter(const TableWriter&) = delete;
    TableWriter& operator=(const TableWriter&) = delete;

    void set_limits(const Limits& limits) { limits_ = limits; }

    /// `due_ms`: when TableDueCursor shall report the entry, or kNoExpiry. invalid: the entry is out of
    /// order, repeated, or of another shard. no_space also if the file would pass kLargestTableBytes.
    Result<void> add(const TableEntry& entry, int64_t due_ms, uint8_t due_kind = 0);
    /// As add() with the entry that the cursor returned last. A large entry isn't compressed again.
    Result<void> copy(const TableCursor& cursor, int64_t due_ms, uint8_t due_kind = 0);
    /// Keys in this range of one slot that the table lacks are reported as damaged. At any time.
    void add_damage(const TableRange& range);
    /// Limits the damage to the keys that may be lost. Those at the points `replaced` are not. After the last
    /// add_damage().
    void set_losses(TableLosses losses, std::span<const TablePoint> replaced);
    /// The size of the file so far, with the bytes that wait to be written.
    uint64_t bytes() const { return written_ + output_.size(); }

    /// Completes and syncs the file, and returns its size. The caller syncs the directory. The table keeps
    /// `annex` for its owner, for example the leaves of the hash tree (Table::read_annex()).
    Result<uint64_t> finish(Lsn watermark, std::string_view annex = {});

  private:
    TableWriter(TableFiles& files, uint64_t id, ShardId shard, std::unique_ptr<File> file);

    bool ends_block(const TablePoint& point, size_t entry_bytes) const;
    void begin_block(const TablePoint& point);
    Result<void> end_block();
    void end_part();
    Result<void> write_output(size_t min_bytes);

    TableFiles& files_;
    const uint64_t id_;
    const uint64_t seed_;
    std::unique_ptr<File> file_;  // null once finished
    std::unique_ptr<TableCompressor> compressor_;
    Limits limits_;
    TableFooter footer_;

    std::string output_;
    uint64_t written_ = 0;

    TablePoint last_point_;
    std::string last_key_;
    uint32_t blocks_ = 0;
    std::string block_;         // entries, not yet compressed
    std::string copied_frame_;  // the same bytes as an older table had them; or empty

    // The current part.
    std::vector<uint64_t> fences_;
    std::vector<uint64_t> filter_keys_;
    std::vector<TableDue> due_;
};

}  // namespace torc
