// A sorted set as its key's record holds it: all elements in the record (zset_columns.h), or, when they're
// many, in pages that it names (paged_zset.h). Members are in the order of their scores, then of their bytes.
//
// Look-ups allocate nothing, and the first change copies a record. Members and scores together stay below
// 4 GB; at most 2^32 - 1 elements. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "types/common/page_set.h"
#include "types/zset/packed_zset.h"
#include "types/zset/zset_columns.h"

namespace torc {

class PagedZset;

class ZsetValue {
  public:
    ZsetValue();
    /// Views a trusted record, which must live until the first change. Empty bytes give an empty set. `pages`
    /// is required if the record names any.
    explicit ZsetValue(std::string_view record_bytes, PageSet* pages = nullptr);
    ZsetValue(ZsetValue&&) noexcept;
    ZsetValue& operator=(ZsetValue&&) noexcept;
    ~ZsetValue();

    size_t size() const { return count_; }
    /// Null unless it is in pages.
    PageSet* pages() const;
    /// Returns the bytes to store under the key.
    std::string_view bytes() const {
        if (__builtin_expect(paged_ != nullptr, 0)) return paged_bytes();
        return packed_.bytes();
    }

    /// Ranks count from 0, the lowest score.
    std::optional<size_t> rank(std::string_view member) const;
    std::optional<double> score(std::string_view member) const;
    ZsetElement at(size_t rank) const {
        if (paged_ == nullptr) return packed_.columns().at(rank);
        const Part part = part_at(rank, 0);
        return ZsetColumns(part.elements).at(rank - part.first);
    }
    std::string_view member_at(size_t rank) const { return at(rank).member; }
    double score_at(size_t rank) const { return at(rank).score; }

    /// How many elements have a lower score, or one that is at most `score`.
    size_t below(double score) const;
    size_t up_to(double score) const;
    /// These compare members instead, which is meaningful only if all scores are equal.
    size_t below(std::string_view member) const;
    size_t up_to(std::string_view member) const;

    /// Calls visit(member, score) for the elements of ranks [first, end), from the last one when `backwards`,
    /// until it returns false. Members stay valid until the next change, except in a PageStream.
    template <class Visit>
    void walk_while(size_t first, size_t end, bool backwards, Visit&& visit) const {
        while (first < end) {
            const Part part = paged_ == nullptr ? Part{packed_.bytes(), 0}
                              : backwards       ? part_at(end - 1, 0)
                                                : part_at(first, end - first);
            const ZsetColumns page(part.elements);
            const size_t from = std::max(first, part.first);
            const size_t to = std::min(end, part.first + page.size());
            for (size_t i = 0; i < to - from; ++i) {
                const size_t rank = (backwards ? to - 1 - i : from + i) - part.first;
                if (!visit(page.member_at(rank), page.score_at(rank))) return;
            }
            (backwards ? end : first) = backwards ? from : to;
            if (first < end && paged_ != nullptr) pages()->pass();
        }
    }
    template <class Visit>
    void walk(size_t first, size_t end, bool backwards, Visit&& visit) const {
        walk_while(first, end, backwards, [&](std::string_view member, double score) {
            visit(member, score);
            return true;
        });
    }

    /// Calls visit(member, score) for some elements in hash order, and returns the next cursor. A scan begins
    /// and ends with 0, and visits every element that exists throughout it.
    uint64_t scan(uint64_t cursor, size_t wanted, const auto& visit) const {
        std::vector<ZsetElement> found;
        const uint64_t next = find_next(cursor, wanted, found);
        for (const ZsetElement& element : found) visit(element.member, element.score);
        return next;
    }

    /// Maps a member's present score, if any, to its new one, which must not be NaN. Returning nothing leaves
    /// the member unchanged. Passing a lambda as std::cref(lambda) saves an allocation.
    using NewScore = std::function<std::optional<double>(const std::optional<double>& present)>;
    /// Gives a member another score, or adds it. The member is no view into this value.
    void change(std::string_view member, const NewScore& new_score);
    void put(std::string_view member, double score) {
        change(member, [score](const std::optional<double>&) { return std::optional(score); });
    }
    /// False when it isn't there.
    bool erase(std::string_view member);
    /// Returns how many of the members were there. Those that follow each other in the set's order are
    /// removed as a range. They are no views into this value.
    size_t erase_all(std::span<const std::string_view> members);
    using Popped = std::function<void(const ZsetElement&)>;
    /// Shows the lowest or the highest element to `popped`, and removes it. There must be one.
    void pop(bool highest, const Popped& popped);
    /// Elements of ranks [first, end).
    void erase_ranks(size_t first, size_t end);
    /// Ascending ranks, each once.
    void erase_ranks(const std::vector<size_t>& ranks);
    /// Replaces all elements; each member stands once, in any order. They may be views into this value.
    void assign(std::vector<ZsetElement> elements);

    /// redis-server's limits of its compact encoding (zset-max-listpack-entries, -value). Call it after
    /// changes, before bytes().
    void note_compact_limits(uint64_t entries, uint64_t member_bytes);
    /// True once Redis would have left its compact encoding. It never becomes false again.
    bool outgrown() const;
    std::string_view encoding() const { return outgrown() ? "skiplist" : "listpack"; }

    /// Saves a byte per element if the members are few and short. Not on a cluster.
    void narrow_ends() {
        if (paged_ == nullptr && changed_) packed_.narrow_ends();
    }

    bool is_paged() const { return paged_ != nullptr; }
    /// True if the value is so large that changes are cheaper in pages.
    bool wants_pages() const {
        constexpr size_t kMaxInRecord = 4000;
        return paged_ == nullptr && packed_.bytes().size() > kMaxInRecord && outgrown();
    }
    void move_to_pages(PageSet& pages);
    /// Returns PageSet::random_seed(), or nothing for an unpaged set.
    std::optional<uint64_t> random_seed() const;

  private:
    /// Elements in one page, from a rank on.
    struct Part {
        std::string_view elements;
        size_t first = 0;
    };
    Part part_at(size_t rank, size_t ahead) const;
    std::string_view paged_bytes() const;
    void change_in_pages(std::string_view member, const NewScore& new_score);

    uint64_t find_next(uint64_t cursor, size_t wanted, std::vector<ZsetElement>& found) const;
    void note_change();

    PackedZset packed_;
    std::unique_ptr<PagedZset> paged_;  // if set, it has the elements instead of packed_
    size_t count_ = 0;
    size_t longest_added_ = 0;
    bool changed_ = false;
    ElementJournal* journal_ = nullptr;
};

}  // namespace torc
