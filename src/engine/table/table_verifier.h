// Reads every byte of a table and checks it, a little at a time: for the scrubber and for `torc check`.
//
// One thread at a time. It keeps its table alive.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/table/table_cursor.h"

namespace torc {

struct TableFindings {
    uint64_t entries = 0;         // that could be read
    uint64_t damaged_values = 0;  // of those: marked as lost before they came into the table
    /// The ranges of damaged blocks. TableFooter::damage has those that earlier tables lost.
    std::vector<TableRange> damaged_blocks;
    /// Damage that loses no entry and that rewriting the table removes, for example "index at offset 4711".
    std::vector<std::string> flaws;

    bool is_clean() const { return damaged_blocks.empty() && flaws.empty(); }
};

class TableVerifier {
  public:
    explicit TableVerifier(std::shared_ptr<const Table> table);

    /// Checks about `bytes` more of the file; blocks on the disk. False once all is checked. After an error
    /// of the disk the call may be tried again.
    Result<bool> step(uint64_t bytes);
    const TableFindings& findings() const { return findings_; }
    /// Grows to the size of the file.
    uint64_t checked_bytes() const { return checked_bytes_; }

  private:
    /// False at the end of the blocks.
    Result<bool> check_blocks(uint64_t until);
    Result<void> check_sections(size_t part);
    Result<void> check_footers();

    std::shared_ptr<const Table> table_;
    TableCursor cursor_;
    TableFindings findings_;
    size_t next_part_ = 0;
    uint64_t checked_bytes_ = 0;
};

}  // namespace torc
