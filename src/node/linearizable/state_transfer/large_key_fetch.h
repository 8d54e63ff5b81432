// Gets the leader's version of one large collection into a redo file, in steps of bounded size. The leader
// answers from a snapshot (keyspace/cells/collection_fetch.h).
//
// If this node's version is an earlier one of the leader's, the two are compared by ranges, and the file gets
// their difference. A trial merge must first show that the difference leads to the leader's digest, since a
// pruned context can seem to cover writes that the leader never had. In every other case the file gets all
// pages.
//
// Thread rule: on a thread that may block, one call at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "keyspace/cells/locked_cell.h"
#include "node/linearizable/state_transfer/redo_file.h"
#include "repl/paged/range_comparison.h"

namespace torc {

class LargeKeyFetch {
  public:
    /// `file` must outlive this.
    LargeKeyFetch(CellStore cells, RedoFile& file, std::string key)
        : cells_(std::move(cells)), file_(file), key_(std::move(key)) {}

    /// The next question, a TransferQuestion::pages.
    std::string question() const;
    /// Takes a PagesAnswer::snapshot or a PagesAnswer::fetched. Returns true once the file has the key.
    Result<bool> take(std::string_view answer);

  private:
    Result<bool> take_snapshot(std::string_view answer);
    Result<bool> take_pages(std::string_view pages);
    Result<bool> compare(std::optional<std::string_view> answer);
    /// Returns the record of the difference once it's complete. Fails if the pages have to be copied instead.
    Result<std::string> compare_locked(std::optional<std::string_view> answer);

    CellStore cells_;
    RedoFile& file_;
    const std::string key_;
    std::string asked_;  // of the snapshot; empty: a new snapshot is needed
    uint64_t snapshot_ = 0;
    std::string head_;  // the leader's
    bool may_compare_ = true;
    std::optional<RangeComparison> ranges_;
    uint64_t copy_ = 0;  // names the pages in the file
    PageNumber next_page_ = 0;
};

}  // namespace torc
