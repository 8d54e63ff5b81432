// Merges another copy into a collection in pages (paged_cell.h) by changing only the elements that differ.
// The result is that of merge_cells() on the whole cells.
//
// Thread rule: the thread of the pages; throws as PagedAtoms does (paged_atoms.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "types/common/page_set.h"

namespace torc {

/// The changes that another copy has and this one lacks. Atoms are encoded (atom_codec.h).
struct CopyDifference {
    std::string_view cell;         // its head, or all of it
    std::string_view added;        // its atoms that this copy hasn't seen
    std::string_view removed;      // this copy's that it has seen and no longer has; they need no values
    std::string_view groups = {};  // with a stream's head: as that copy shows them
};

struct PagedJoinLimits {
    size_t max_siblings = SIZE_MAX;
    uint64_t min_weight = 0;  // of a result that stays in pages
};

struct PagedJoin {
    /// The next head, or a whole cell. With a whole cell the pages' changes must be dropped.
    std::string cell;
    size_t dropped = 0;  // for the cap on siblings
};

/// The cost is proportional to the difference. If both sides have changed a stream, it also grows with the
/// entries that its groups have passed.
PagedJoin join_difference(std::string_view head, PageSet& pages, const CopyDifference& difference,
                          const PagedJoinLimits& limits);
/// Like join_difference() for a sound whole cell. Finding the difference reads every dot.
PagedJoin join_into_pages(std::string_view head, PageSet& pages, std::string_view whole,
                          const PagedJoinLimits& limits);

}  // namespace torc
