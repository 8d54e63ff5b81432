// A cell in pages that the running command uses: its pages, and the command's changes to its elements. It
// turns those changes into the next head and a delta (repl/paged/paged_cell.h).
//
// Thread rule: the worker's thread, under the command's locks. Exceptions of the pages pass through.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "repl/paged/paged_cell.h"

namespace torc {

class OpenedCell {
  public:
    /// Forgets the previous cell, and keeps its buffers. DeltaRecorder explains `uses_all_kinds`.
    void open(PageSet& pages, bool uses_all_kinds);

    CellPages& pages() { return *pages_; }
    void mark_increment() { recorder_.mark_increment(); }

    /// Adds the changes to the history's pages, replaces `head` and `delta`, and returns a view of `head`.
    /// `record` is the value's new record. Throws PageIsDamaged if the history doesn't fit the elements.
    CellView write(std::string& head, std::string& delta, const CellView& old_head, WriteStamp stamp,
                   std::string_view record, int64_t expire_at_ms);
    /// Makes the next write() repeat these results of the last one, without touching a page.
    void keep_for_next_write(std::string_view head, std::string_view delta) {
        kept_ = {std::string(head), std::string(delta)};
    }

  private:
    struct Written {
        std::string head, delta;
    };

    std::optional<CellPages> pages_;
    DeltaRecorder recorder_;
    std::optional<Written> kept_;
};

}  // namespace torc
