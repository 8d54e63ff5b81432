// Rebuilds the pages and keys whose newest record is a delta: reads their images, then applies the deltas in
// the order of the log. A page is whole only if its chain (format/page_delta.h) leads from its image to the
// last delta that the hints list. Any other page is lost, and is never shown in an older state.
//
// Reads the disk and changes nothing on it. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/result.h"
#include "engine/format/page_delta.h"
#include "engine/index/record.h"
#include "engine/log/segment_set.h"

namespace torc {

struct ReplayedPage {
    struct Destroy {
        void operator()(Record* record) const { Record::destroy(record); }
    };
    std::unique_ptr<Record, Destroy> record;  // null: the page is lost
    Lsn lsn = 0;                              // of the image or the delta that was applied last
    uint32_t link = 0;                        // of that delta
    bool has_delta = false;
};

/// Applies the ranges of the reader's current page. False when the delta is malformed or doesn't continue the
/// page's chain. The page is then of no use.
bool apply_page_delta(ReplayedPage& page, DeltaLink link, DeltaReader& reader);

/// One result for each of the plan's pages, in their order. An error is the disk's; damage is none.
Result<std::vector<ReplayedPage>> replay_pages(SegmentSet& segments, const RedoPlan& plan);

}  // namespace torc
