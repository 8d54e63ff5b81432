// Gives out numbers for the pages of a collection and takes them back. Free pages form a chain, in which each
// holds the number of the next. A page that is only on disk is not fetched to be freed: its number is
// appended to the chain's first page, and it keeps its bytes until it is used again. All numbers ever given
// out are below bound(), so whoever frees the whole collection finds every page.
#pragma once

#include "types/common/page_set.h"

namespace torc {

class PageNumbers {
  public:
    static constexpr PageNumber kNone = UINT32_MAX;

    PageNumbers() = default;
    PageNumbers(PageNumber bound, PageNumber first_free) : bound_(bound), first_free_(first_free) {}

    /// The caller must make() the page.
    PageNumber take(PageSet& pages);
    void give_back(PageSet& pages, PageNumber page);

    PageNumber bound() const { return bound_; }
    PageNumber first_free() const { return first_free_; }

  private:
    PageNumber bound_ = 0;
    PageNumber first_free_ = kNone;
};

}  // namespace torc
