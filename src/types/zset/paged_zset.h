// A sorted set that is larger than one record should be, in pages of two kinds: elements spread by the hash
// of their members, which tell a member's score, and the same elements in their order, in leaves under a tree
// that counts them. So a score costs one page, and a rank as many as the tree is high.
//
//   record   [layout 1][collection 8][bound 4]
//            [pages by hash 4][their weight 8]                                      even numbers
//            (hashed_pages.h) [pages in order 4][free page 4][top page 4][elements 8][height 1]      odd ones
//            (counted_tree.h)
//
// Every page with elements is a small sorted set as zset_columns.h has it; but in those by hash the elements
// have no order. Ranks must be in range; views of members stay valid until the next change.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "types/common/counted_tree.h"
#include "types/common/element_hash.h"
#include "types/common/hashed_pages.h"
#include "types/common/page_numbers.h"
#include "types/common/page_share.h"
#include "types/common/reused_memory.h"
#include "types/zset/packed_zset.h"
#include "types/zset/zset_value.h"

namespace torc {

struct ZsetLimits {
    // With the 24 bytes that a page's record adds, a full leaf and a full node each fill a size class.
    size_t leaf_bytes = 1000;  // an element that is longer has a leaf of its own
    size_t hashed_bytes = 350;
    size_t node_children = 408;     // two levels for two million short members
    size_t cached_elements = 4096;  // so few are likely to be in the processor's cache without prefetching
};

class PagedZset final : public ReusedMemory<PagedZset> {
  public:
    static constexpr size_t kRecordBytes = 46;

    explicit PagedZset(PageSet& pages, const ZsetLimits& limits = {});
    PagedZset(PageSet& pages, std::string_view record, const ZsetLimits& limits = {});
    PagedZset(const PagedZset&) = delete;
    PagedZset& operator=(const PagedZset&) = delete;

    /// Returns the key's record, valid until the next call. `flags` are added to its layout byte.
    std::string_view record(uint8_t flags);

    PageSet& pages() const { return pages_; }
    size_t size() const { return order_.size(); }
    std::optional<double> score(std::string_view member) const;
    std::optional<size_t> rank(std::string_view member) const;

    /// The elements of the leaf that has this rank.
    struct Run {
        std::string_view elements;  // as ZsetColumns
        size_t first = 0;           // rank
    };
    /// `ahead` is the number of following elements that will be read too, or 0 when walking backwards.
    Run run_at(size_t rank, size_t ahead = 0) const;

    /// ZsetValue describes these functions.
    size_t below(double score) const;
    size_t up_to(double score) const;
    size_t below(std::string_view member) const;
    size_t up_to(std::string_view member) const;
    void find(const ScanStep& step, std::vector<ZsetElement>& found) const;

    bool is_worth_prefetching() const { return size() > limits_.cached_elements; }
    /// Hints (PageSet::prefetch) at the page that has a member's score, and at the leaf where an element is
    /// or belongs. The latter reads inner pages.
    void prefetch_score(std::string_view member) const { members_.prefetch(member); }
    void prefetch_leaf(const ZsetElement& element) const;

    void change(std::string_view member, const ZsetValue::NewScore& new_score);
    void put(std::string_view member, double score) {
        change(member, [score](const std::optional<double>&) { return std::optional(score); });
    }
    bool erase(std::string_view member);
    void erase_ranks(size_t first, size_t end);
    void pop(bool highest, const ZsetValue::Popped& popped);
    /// Fills an empty set with sorted elements.
    void fill(const std::vector<ZsetElement>& elements);
    /// Adds the members of the ordered pages that the hash table lacks. A member that is in those pages more
    /// than once keeps the score of the hash table, or else its lowest.
    void complete_hash_table();
    /// See PageSet::random_seed().
    uint64_t random_seed() const { return pages_.random_seed(); }

  private:
    using Place = CountedTree::Place;

    struct Bucket {
        explicit Bucket(std::string_view page) : elements(page) {}
        std::string_view bytes() {
            if (!added.empty()) take_added();
            return elements.bytes();
        }
        ValueBytes& page_bytes() { return elements.page_bytes(); }
        size_t size() const { return elements.columns().size(); }
        template <class Visit>
        void walk(const Visit& visit) const {
            const ZsetColumns columns = elements.columns();
            for (size_t i = 0; i < columns.size(); ++i) visit(columns.at(i));
        }
        static std::string_view name_of(const ZsetElement& element) { return element.member; }
        void add_element(const ZsetElement& element) {
            constexpr size_t kUsualElements = 32;
            if (added.empty()) added.reserve(kUsualElements);
            added.push_back(element);
        }
        void take_added();

        PackedZset elements;
        std::vector<ZsetElement> added;  // until bytes()
    };

    /// One hash gives both scan_place() and ZsetColumns::fingerprint().
    class MemberHash {
      public:
        explicit MemberHash(std::string_view member) : hash_(hash64(member, 0)) {}
        uint64_t place() const { return hash_ >> 16; }
        uint8_t print() const { return static_cast<uint8_t>(hash_); }

      private:
        uint64_t hash_;
    };
    /// An element with its fingerprint, which is computed once for all pages.
    struct Printed : ZsetElement {
        uint8_t print = 0;
    };

    ZsetColumns leaf_at(const Place& place) const { return ZsetColumns(in_order_.read(place.leaf.page)); }
    ZsetElement first_of(const CountedTree::Child& child, unsigned height) const;
    Place find_leaf(const ZsetElement& element) const;
    std::optional<double> score(std::string_view member, MemberHash hash) const;
    void prefetch_members(const ZsetColumns& leaf, size_t first, size_t end) const;
    void prefetch_pops(bool highest) const;
    void add_by_hash(const ZsetElement& element);
    std::optional<double> erase_by_hash(std::string_view member, MemberHash hash);
    void sweep_by_hash(size_t first, size_t end);
    void write_leaf(PageNumber page, std::span<const ZsetElement> elements);
    void add_in_order(const Printed& element);
    void add_to_leaf(const Place& place, const Printed& element);
    void add_leaf(const Place& place, const ZsetElement& element, bool before, double border);
    void split(const Place& place, PackedZset& leaf, size_t kept);
    void move_in_order(double old_score, const Printed& element);
    void erase_in_leaf(const Place& place, size_t first, size_t end);
    void join_with_next(const Place& place);

    PageSet& pages_;
    ZsetLimits limits_;
    mutable PageShare by_hash_, in_order_;
    HashedPages<Bucket> members_;
    PageNumbers numbers_;  // for the sorted pages
    CountedTree order_;
    std::array<char, kRecordBytes> record_;
};

}  // namespace torc
