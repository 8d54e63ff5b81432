// One key's cell, for repair outside of a command. The object holds the shard's lock, and logs its changes in
// one frame.
//
// Thread rule: on a thread that may block; it waits for the lock and for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>

#include "base/result.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/page_overlay.h"
#include "keyspace/watch.h"
#include "repl/paged/paged_join.h"
#include "types/common/read_only_pages.h"

namespace torc {

class LockedCell {
  public:
    /// `key` must outlive this. Throws PageIsDamaged when its record can't be read.
    LockedCell(CellStore& cells, std::string_view key, int64_t now_ms);
    LockedCell(const LockedCell&) = delete;
    LockedCell& operator=(const LockedCell&) = delete;
    ~LockedCell();

    const KeyRef& key() const { return key_; }
    /// Empty when there's no such key.
    std::string_view bytes() const { return record_ == nullptr ? std::string_view() : record_->value(); }
    WriteBatch& batch() { return batch_; }
    /// Opens the pages for writing. The changes take effect when a head is stored.
    PageSet& pages_of_head(std::string_view head);

    void store(const PagedJoin& joined, WatchTable& watches);
    /// Does nothing if the delta was made for another version. Its header must be valid. It throws PageIsCold
    /// rather than read pages from disk, unless this frame has changes already.
    void merge_delta(std::string_view delta, WatchTable& watches);
    /// Does nothing unless wants_pages() holds for the cell.
    void move_to_pages();
    /// Ends the frame, and begins another.
    void commit();

  private:
    CellStore& cells_;
    const KeyRef key_;
    const int64_t now_ms_;
    const std::lock_guard<ShardLock> lock_;
    Record* record_;
    WriteBatch batch_;
    PageOverlay overlay_;
};

/// Returns the Result of `work`, or `corrupt` if it meets a damaged record or page, or `io` if a read fails.
template <class Work>
auto unless_damaged(const Work& work) -> decltype(work()) {
    constexpr const char* kUnreadable = "this node's copy of the key can't be read";
    try {
        return work();
    } catch (const PageIsDamaged& damage) {
        return fail(damage.is_io_error ? ErrorKind::io : ErrorKind::corrupt, kUnreadable);
    } catch (const ReadOnlyPages::Missing&) {
        return fail(ErrorKind::corrupt, kUnreadable);
    }
}

}  // namespace torc
