// The dirty pages of one shard: those whose newest state in the log is an image followed by deltas
// (format/page_delta.h). Such a page stays in RAM. Its record is flagged, and holds its position in this
// table in place of a log address. A key with deltas counts as a page here.
//
// Under the shard's lock. References are valid until the next add() or remove().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/space.h"
#include "engine/index/record.h"

namespace torc {

struct DirtyPage {
    static constexpr uint32_t kNotInBatch = UINT32_MAX;

    Record* record = nullptr;
    LogAddress image;
    uint32_t image_bytes = 0;         // as counted in its segment's live bytes
    uint32_t bytes = 0;               // that a new image would take
    uint32_t link = 0;                // of the last delta
    uint32_t in_batch = kNotInBatch;  // position of its edits in the batch that isn't committed yet
    SpaceId db = 0;
    SlotId slot = 0;
    bool has_delta = false;  // false until the first one is committed
#ifdef TORC_CHECK_PAGE_DELTAS
    std::string logged = {};  // the page as replay would give it, to catch changes outside a splice
#endif
};

class DirtyPages {
  public:
    size_t size() const { return pages_.size(); }
    DirtyPage& at(size_t position) { return pages_[position]; }
    /// The record must be dirty.
    DirtyPage& of(const Record* record) { return pages_[record->address().units]; }

    /// Flags the page's record.
    DirtyPage& add(const DirtyPage& page) {
        page.record->set_dirty(true);
        page.record->set_address({pages_.size()});
        return pages_.emplace_back(page);
    }

    /// Doesn't touch the page's record. The last page takes its position, so a page never moves up: a walk
    /// from the top down meets all pages that were there when it began, even if it lets go of the lock in
    /// between.
    void remove(size_t position) {
        if (position + 1 != pages_.size()) {
            pages_[position] = pages_.back();
            pages_[position].record->set_address({position});
        }
        pages_.pop_back();
    }

    /// Gives memory back after most pages have gone.
    void trim() {
        if (pages_.size() * 4 <= pages_.capacity()) pages_.shrink_to_fit();
    }

  private:
    std::vector<DirtyPage> pages_;
};

}  // namespace torc
