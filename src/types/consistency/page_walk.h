// Walks the numbered pages of a list, a stream or a sorted set's order without trusting them. It notices a
// page that is used twice, and counts that don't add up.
//
// A page that is missing (ReadOnlyPages::Missing) is skipped with all that is below it, and counts as
// fitting.
//
// Thread rule: one thread. It calls PageSet::pass() before each read, so no view of a page outlives a call.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "types/common/counted_tree.h"
#include "types/common/page_set.h"

namespace torc {

/// Returns nothing if the page is missing.
std::optional<std::string> copy_of_page(PageSet& pages, PageNumber page);

/// A sum over a multiset, for comparing two structures that must hold the same items in different orders.
class ItemSum {
  public:
    void add(std::string_view item, uint64_t number = 0, uint64_t times = 1);
    bool operator==(const ItemSum&) const = default;

  private:
    uint64_t sum_ = 0;
};

class PageWalk {
  public:
    using PageCheck = std::function<bool(std::string_view page)>;
    /// `count` is the number of elements that the leaf's parent expects.
    using LeafCheck = std::function<bool(std::string_view leaf, uint64_t count)>;
    using ElementCheck = std::function<bool(std::string_view element)>;

    /// All page numbers must be below `bound`.
    PageWalk(PageSet& pages, PageNumber bound) : pages_(pages), is_used_(bound) {}

    // Each of these returns false if something doesn't fit, or if `check` returns false.
    bool page(PageNumber number, const PageCheck& check);
    bool free_pages(PageNumber first);
    /// Visits the leaves in order.
    bool tree(const CountedTree::Top& top, const LeafCheck& check);
    /// `root` begins with the record of a PagedList. Numbers in a run of numbers are passed as empty
    /// elements.
    bool list(std::string_view root, const ElementCheck& check);

    /// False if a page was missing, so that sums over all elements mean nothing.
    bool is_complete() const { return is_complete_; }

  private:
    bool use(PageNumber number);

    PageSet& pages_;
    std::vector<bool> is_used_;
    bool is_complete_ = true;
};

/// All page numbers of the root's value are below this.
PageNumber bound_of(std::string_view root);
/// Reads [top page 4][elements 8][height 1].
CountedTree::Top load_tree_top(std::string_view bytes);

}  // namespace torc
