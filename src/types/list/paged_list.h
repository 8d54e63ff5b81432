// A list that is larger than one record should be: leaves of packed elements, of which the first and the last
// are known to the key's record. So pushing and popping at the ends, the usual life of a list, costs one leaf
// and that record; the leaves in between hang in a counted tree.
//
//   record   [layout 1][collection 8][bound 4][free page 4][head page 4, count 4][tail page 4, count 4]
//            [top page 4][elements in the tree 8][height 1]
//   leaf     list_run.h
//
// While the tree has leaves, so have both ends. An end that is full goes into the tree as it is, and one that
// is empty is replaced by the tree's next leaf, so no element is copied from one page to another.
// Indexes must be in range; views of elements stay valid until the next change.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "types/common/counted_tree.h"
#include "types/common/page_numbers.h"
#include "types/common/page_set.h"
#include "types/common/reused_memory.h"
#include "types/common/value_bytes.h"

namespace torc {

struct ListLimits {
    // With the 24 bytes that a page's record adds, this fills a size class. A longer element has a leaf of
    // its own. An end may grow to twice as much if it would leave much of its size class unused.
    size_t leaf_bytes = 4072;
    size_t node_children = 76;
};

class PagedList final : public ReusedMemory<PagedList> {
  public:
    static constexpr size_t kRecordBytes = 46;

    explicit PagedList(PageSet& pages, const ListLimits& limits = {});
    PagedList(PageSet& pages, std::string_view record, const ListLimits& limits = {});
    PagedList(const PagedList&) = delete;
    PagedList& operator=(const PagedList&) = delete;

    /// Returns the key's record, valid until the next call. `flags` are added to its layout byte.
    std::string_view record(uint8_t flags) const;

    size_t size() const { return head_.count + tree_.size() + tail_.count; }
    PageSet& pages() const { return pages_; }
    PageNumbers& numbers() { return numbers_; }

    /// The elements of the leaf that has this index.
    struct Run {
        std::string_view entries;
        size_t count = 0;
        size_t index = 0;  // of the wanted one in this leaf
    };
    /// `ahead` is the number of following elements that will be read too, or 0 when walking backwards.
    Run run_at(size_t index, size_t ahead = 0) const;

    /// A new end is a run of numbers if the leaf beside it is. This asks for one in a list that is empty.
    void begin_with_numbers() { begins_with_numbers_ = true; }
    void push_front(std::string_view element);
    void push_back(std::string_view element);
    void insert(size_t index, std::string_view element);
    void replace(size_t index, std::string_view element);
    void erase(size_t index, size_t count);

    /// All elements would fit into so many bytes. Never reads a page to find out.
    bool fits(size_t bytes) const;

  private:
    using Leaf = CountedTree::Child;

    ValueBytes bytes_of(const Leaf& leaf);
    void add_to_leaf(Leaf& leaf, size_t index, std::string_view element);
    /// Cuts the leaf where it has about half of its bytes; returns the second half.
    Leaf split(Leaf& leaf);
    size_t erase_from(Leaf& leaf, size_t index, size_t count);

    enum class End : uint8_t { head, tail };
    bool takes_more(size_t size, size_t added) const;
    void push(End end, std::string_view element);
    bool push_number(End end, std::string_view run, std::string_view element);
    void begin_end(End end, std::string_view element, bool beside_numbers);
    void pass_on(End end);
    void refill(End end);
    void settle_ends();
    void join(const CountedTree::Place& place);

    PageSet& pages_;
    ListLimits limits_;
    PageNumbers numbers_;
    Leaf head_, tail_;  // without a page: empty
    CountedTree tree_;
    bool begins_with_numbers_ = false;
    mutable std::array<char, kRecordBytes> record_;
};

}  // namespace torc
