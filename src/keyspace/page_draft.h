// A *draft*: the pages of a collection that no key names yet, and that a restart would free. They are logged
// in frames of their own and unloaded window by window, so a draft may be larger than memory. The frame that
// gives the draft to a key makes it count.
//
// Thread rule: under the lock of the key's shard. Waits for the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/store.h"

namespace torc {

class PageDraft {
  public:
    /// `db` and `key`: the key that will name the pages. With `frame`, all pages go there and stay in RAM.
    PageDraft(Store& store, DbId db, const KeyRef& key, int64_t now_ms, WriteBatch* frame = nullptr);

    uint64_t collection() const { return owner_.collection; }
    uint64_t unwritten_bytes() const { return own_batch_.byte_size(); }

    /// Makes a restart free the pages below `bound`. Call it before writing them.
    void cover(PageNumber bound);
    /// Replaces or erases a page that is new or in RAM.
    void set(PageNumber page, const std::optional<std::string>& bytes);
    /// Logs the pages that were set, each at most once, and unloads them if memory is limited. Returns false
    /// if the disk takes no more.
    bool write();
    /// Keeps the pages if the key names them now, and frees them otherwise. `batch`: the command's.
    void finish(WriteBatch& batch, bool is_stored);

  private:
    void erase_mark(WriteBatch& batch);

    Store& store_;
    const DbId db_;
    const SlotId slot_;
    const std::string key_;
    PageOwner owner_;
    WriteBatch own_batch_;
    WriteBatch& batch_;
    std::vector<Record*> unwritten_;
};

}  // namespace torc
