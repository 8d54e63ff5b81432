// A value in pages as it was at one moment, readable while commands go on changing or deleting it. Freezing
// copies only the key's record. A page is copied when a command first changes it (keyspace/page_snapshots.h).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/store.h"
#include "export/stored_value.h"

namespace torc {

class PageSnapshots;
class ReadOnlyPages;
struct PageSnapshot;

class FrozenValue {
  public:
    /// `key` must own pages, and the caller holds the lock of their `home`. Call release() once afterwards.
    FrozenValue(Store& store, PageSnapshots& snapshots, const StoredKey& key, PagePlace home);

    /// The key's record as it was. The view lives as long as this object.
    StoredKey key() const;
    /// The pages as they were. Each read takes the shard's lock briefly. Valid until release().
    std::unique_ptr<ReadOnlyPages> pages() const;
    /// As dump_stored(). Takes the shard's lock briefly for each page, so the caller must hold no lock.
    std::optional<DumpedKey> dump(int64_t now_ms, bool compress) const;
    /// An error once the disk has failed to read a page. A missing page then proves no damage.
    const Result<void>& read_status() const { return read_status_; }
    /// Frees the copied pages, and lets the store free a deleted value. The caller must hold no lock.
    void release();

  private:
    Store* store_;
    PageSnapshots* snapshots_;
    PageSnapshot* snapshot_;
    DbId db_;      // of the key
    SlotId slot_;  // of the pages
    int64_t expire_at_ms_;
    mutable Result<void> read_status_;
};

/// Returns the payload of a cell that exists, or nothing if a page can't be read. Expired fields are
/// included, because a Redis replica keeps them until its primary deletes them. `pages` holds the pages of a
/// head, and the caller then holds no shard's lock.
std::optional<DumpedKey> dump_cell(const CellView& cell, const std::optional<FrozenValue>& pages,
                                   bool compress);

}  // namespace torc
