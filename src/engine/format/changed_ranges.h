// The ranges in which a page differs from its last logged state. A page delta (page_delta.h) is made from
// them and from the page's present bytes, so a range that changes many times in one frame is logged once.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace torc {

/// At `offset` of a page, `added` bytes took the place of `removed` ones.
struct PageSplice {
    size_t offset = 0;
    size_t removed = 0;
    size_t added = 0;
};

/// One thread at a time.
class ChangedRanges {
  public:
    /// Adding a splice takes time in proportion to the ranges. Beyond this number they aren't tracked.
    static constexpr size_t kMaxRanges = 256;

    void clear();
    /// The splice's offset counts in the page as all earlier splices have left it.
    void add(const PageSplice& splice);
    /// The page was replaced as a whole. Finds changes in place, and one insertion or removal behind them.
    /// Any other change gives wider ranges than necessary.
    void add_difference(std::string_view before, std::string_view after);

    /// False when there were too many ranges: the page has to be logged whole.
    bool is_complete() const { return is_complete_; }
    /// Ascending and apart. Offsets count in the present page, so applying them in order gives that page.
    std::span<const PageSplice> ranges() const { return ranges_; }
    size_t added_bytes() const;

  private:
    std::vector<PageSplice> ranges_;
    bool is_complete_ = true;
};

}  // namespace torc
