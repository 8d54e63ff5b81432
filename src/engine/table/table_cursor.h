// Reads a range of a table in order, and its list of due times.
//
// A cursor belongs to one thread at a time, and keeps its table alive. Calls that return a Result block on
// the disk. After an error of the disk the same call may be tried again.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/table/table.h"

namespace torc {

class TableCursor {
  public:
    /// Reads up to `read_ahead_bytes` at once, but no block beyond the range. With 0 it reads single blocks.
    explicit TableCursor(std::shared_ptr<const Table> table, const TableRange& range = {},
                         size_t read_ahead_bytes = size_t{128} * 1024);
    TableCursor(const TableCursor&) = delete;
    TableCursor& operator=(const TableCursor&) = delete;

    /// Starts again with another range. Keeps the bytes that were read ahead, and clears damage().
    void seek(const TableRange& range);
    /// The next entry, valid until the next call; null at the end. Passes over damaged blocks.
    Result<const TableEntry*> next();
    /// The parts of the range in which entries are missing: all that the table has marked, and the damaged
    /// blocks that next() has passed. A merge must give them to TableWriter::add_damage().
    const std::vector<TableRange>& damage() const { return damage_; }
    /// Those of damage() that the table hasn't marked.
    std::span<const TableRange> damaged_blocks() const { return std::span(damage_).subspan(marked_); }
    /// The table's losses, with the damaged blocks added.
    Result<TableLosses> losses() const;
    /// Where the block of the last entry lies in the file: a measure of progress.
    uint64_t block_offset() const { return block_offset_; }

  private:
    friend class TableWriter;

    /// False at the end of the range.
    Result<bool> load_next_block();
    Result<void> load_block(const TableIndex& index, const Table::Block& block);
    Result<void> read_ahead(const TableIndex& index, const Table::Block& block);
    void note_damage(const TableRange& lost);

    std::shared_ptr<const Table> table_;
    size_t read_ahead_bytes_;
    TableRange range_;
    size_t part_ = 0;
    std::optional<uint32_t> next_block_;  // nothing: not yet looked up in the part's index
    std::string window_;                  // bytes of the file
    uint64_t window_offset_ = 0;
    uint64_t block_offset_ = 0;
    std::string_view frame_;  // of the current block, in window_
    std::string raw_;
    std::vector<TableEntry> entries_;  // of the current block, in raw_
    size_t next_entry_ = 0;
    std::vector<TableRange> damage_;
    size_t marked_ = 0;  // how many of those come from the footer
};

/// Hands out each due time of a table once. It needs 24 bytes for each part of the table.
class TableDueCursor {
  public:
    explicit TableDueCursor(std::shared_ptr<const Table> table);

    /// take() has nothing to return before this time; kNoExpiry if nothing is left.
    int64_t next_due_ms() const;
    /// Appends up to `limit` lines that are due at `until_ms` or earlier, in no particular order.
    /// corrupt: some lines are lost, and later calls go on with the others. Rewriting the table restores
    /// them.
    Result<void> take(int64_t until_ms, size_t limit, std::vector<TableDue>& into);

  private:
    struct Place {
        uint64_t offset = 0;  // of a frame
        size_t taken = 0;     // lines of that frame
        int64_t next_ms = kNoExpiry;
    };

    /// Takes from one frame, while `into` is smaller than `full`.
    Result<void> take_from(size_t part, int64_t until_ms, size_t full, std::vector<TableDue>& into);

    std::shared_ptr<const Table> table_;
    std::vector<Place> places_;  // for each part
};

}  // namespace torc
