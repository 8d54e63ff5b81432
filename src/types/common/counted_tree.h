// A sequence of leaves, each a page with a number of elements, under inner pages that add these numbers up:
// so the n-th element is found without reading what's before it, and a leaf is put between two others at the
// cost of the pages above it (a B+ tree by rank instead of key; Bayer and McCreight 1972, Knuth 6.2.3).
//
//   inner page   [page 4][elements 8][low 8]...     of each child, in order
//
// The owner defines the leaves' contents. If it sorts them by a number, it gives each leaf a separator `low`:
// no earlier element is above it, and no other is below. So find_last() seldom reads a leaf. The separator of
// a page's first child is unused. Indexes count elements and must be in range.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/bisect.h"
#include "types/common/page_numbers.h"
#include "types/common/page_set.h"

namespace torc {

class CountedTree {
  public:
    struct Child {
        PageNumber page = PageNumbers::kNone;
        uint64_t count = 0;
        double low = 0;
    };
    /// The position of a leaf. Valid until the tree changes.
    struct Place {
        Child leaf;
        uint64_t skipped = 0;  // elements of the tree before the leaf
        struct Step {
            PageNumber page;
            uint32_t index;
        };
        /// The path from the root. Its fixed capacity exceeds the height of any tree.
        class Path {
          public:
            Path() {}  // leaves the steps uninitialized
            bool empty() const { return size_ == 0; }
            size_t size() const { return size_; }
            const Step* begin() const { return steps_.data(); }
            const Step* end() const { return steps_.data() + size_; }
            const Step& operator[](size_t index) const { return steps_[index]; }
            const Step& back() const { return steps_[size_ - 1]; }
            void push_back(const Step& step) {
                TORC_CHECK(size_ < steps_.size());
                steps_[size_++] = step;
            }
            void pop_back() { --size_; }

          private:
            size_t size_ = 0;
            std::array<Step, 24> steps_;
        };
        Path path;
    };
    /// The root, which the owner stores. At height 0 it is a leaf, or the tree is empty.
    struct Top {
        Child child;
        uint8_t height = 0;
    };

    CountedTree(PageSet& pages, PageNumbers& numbers, Top top, size_t max_children)
        : pages_(pages), numbers_(numbers), top_(top), max_children_(max_children) {}

    const Top& top() const { return top_; }
    uint64_t size() const { return top_.child.count; }
    bool empty() const { return top_.child.page == PageNumbers::kNone; }

    Place find(uint64_t index) const;
    /// Returns the last leaf for which begins_before(child, height of its subtree) holds, or else the first
    /// leaf. The predicate must hold for a prefix of each page's children.
    template <class BeginsBefore>
    Place find_last(const BeginsBefore& begins_before) const {
        Place place = find_last_leaf(begins_before);
        place.skipped = elements_before(place);
        return place;
    }
    /// As find_last(), but doesn't compute `skipped`, which needs the counts of all earlier children.
    template <class BeginsBefore>
    Place find_last_leaf(const BeginsBefore& begins_before) const {
        return descend([&](std::string_view node, unsigned below) {
            return count_leading(children_of(node) - 1,
                                 [&](size_t i) { return begins_before(child_at(node, i + 1), below); });
        });
    }
    /// As find_last_leaf(), for leaves in the order of `low`. It asks begins_before() only about children
    /// that have exactly this `low`.
    template <class BeginsBefore>
    Place find_by_low(double low, const BeginsBefore& begins_before) const {
        return descend([&](std::string_view node, unsigned below) {
            const size_t last = children_of(node) - 1;
            const size_t found =
                count_leading(last, [&](size_t i) { return child_at(node, i + 1).low < low; });
            if (found == last || child_at(node, found + 1).low != low) return found;
            return found + count_leading(last - found, [&](size_t i) {
                       const Child child = child_at(node, found + 1 + i);
                       return child.low == low && begins_before(child, below);
                   });
        });
    }
    uint64_t elements_before(const Place& place) const;
    PageNumber first_leaf(const Child& child, unsigned height) const {
        PageNumber page = child.page;
        while (height-- > 0) page = child_at(pages_.read(page), 0).page;
        return page;
    }
    /// Returns the next leaves under the same parent until they hold `elements`, for reading ahead.
    std::vector<PageNumber> following(const Place& place, uint64_t elements) const;
    void set_count(const Place& place, uint64_t count);
    /// Puts another leaf at the place, with the same `low`. The place stays good for insert_after().
    void replace_leaf(const Place& place, PageNumber page, uint64_t count);
    /// Counts an element as moved between two leaves. The pages above both of them don't change.
    void move_one(const Place& from, const Place& to);
    void push_front(const Child& leaf);
    void push_back(const Child& leaf);
    /// Puts a leaf behind the one at the place.
    void insert_after(const Place& place, const Child& leaf);
    /// Removes a leaf. The caller frees its page.
    void erase(const Place& place);

  private:
    static constexpr size_t kChild = 20, kCountAt = 4;
    [[gnu::always_inline]] static size_t children_of(std::string_view node) { return node.size() / kChild; }
    [[gnu::always_inline]] static Child child_at(std::string_view node, size_t index) {
        const char* const at = node.data() + index * kChild;
        return {load_le<PageNumber>(at), load_le<uint64_t>(at + 4),
                std::bit_cast<double>(load_le<uint64_t>(at + 12))};
    }
    /// choose(node, height of the tree below its children) returns the index of a child.
    template <class Choose>
    Place descend(const Choose& choose) const {
        Place place{top_.child, 0, {}};
        for (unsigned below = top_.height; below-- > 0;) {
            const std::string_view node = pages_.read(place.leaf.page);
            const size_t index = choose(node, below);
            place.path.push_back({place.leaf.page, static_cast<uint32_t>(index)});
            place.leaf = child_at(node, index);
        }
        return place;
    }
    static void store_child(char* at, const Child& child);
    static void set_child(std::string& node, size_t index, const Child& child);
    static void insert_child(std::string& node, size_t index, const Child& child);
    static uint64_t count_of(std::string_view node);

    void insert(Place::Path path, uint32_t index, Child child);
    void add_to_count(const Place::Step& step, int64_t count);
    void add_to_counts(const Place::Path& path, int64_t count);
    void join_small(const Place::Path& path, size_t level);

    PageSet& pages_;
    PageNumbers& numbers_;
    Top top_;
    size_t max_children_;
};

}  // namespace torc
