// Reads the records of a chain's log in order, and leaves out those that are damaged.
//
// One thread. Blocks on the disk, and keeps one file open. The chain must outlive the reader.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/format/segment_scanner.h"
#include "tools/backup/moments.h"

namespace torc {

class ChainReader {
  public:
    /// `log`: segments of the chain, in order. Call advance() to get to the first record.
    ChainReader(const CatalogChain& chain, std::vector<MomentSegment> log);

    /// An error is the disk's.
    Result<void> advance();
    bool is_at_end() const { return !scanner_; }

    /// Valid until the next advance().
    const RecordView& record() const { return record_; }
    /// The first LSN of the record's frame.
    Lsn frame() const { return frame_; }
    /// The number by which a single server's clients knew a database at this record.
    unsigned logical_db(SpaceId physical) const;

    const CatalogChain& chain() const { return *chain_; }
    size_t segments() const { return log_.size(); }
    size_t opened_segments() const { return opened_; }

  private:
    Result<void> open_next_segment();
    void take(const RecordView& record);

    const CatalogChain* chain_;
    std::vector<MomentSegment> log_;
    size_t opened_ = 0;
    std::unique_ptr<File> file_;
    std::unique_ptr<SegmentScanner> scanner_;
    RecordView record_;
    Lsn frame_ = 0;
    std::vector<DbId> databases_;  // logical to physical
};

}  // namespace torc
