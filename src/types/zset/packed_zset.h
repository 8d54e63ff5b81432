// Changes a sorted set that lies in one record or one page (zset_columns.h).
//
// A record is copied at its first change. A page is changed where it is, by one small splice in each column,
// because the log records those splices. The caller chooses each element's rank, so the elements of a hash
// table's page can be in any order.
//
// Ranks must be in range, and a score is never NaN. Views of members are valid until the next change. Members
// and scores together stay below 4 GB. Thread rule: see ValueBytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "types/common/value_bytes.h"
#include "types/zset/zset_columns.h"

namespace torc {

class PackedZset {
  public:
    /// A view until the first change. A record without bytes is an empty set.
    explicit PackedZset(std::string_view record = {}) : bytes_(record) {}
    /// Reads a page, and makes its changes in that page.
    PackedZset(PageSet& pages, PageNumber page) : bytes_(pages.read(page)) { bytes_.change_in(pages, page); }

    std::string_view bytes() const { return bytes_.view(); }
    ValueBytes& page_bytes() { return bytes_; }
    /// Valid until the next change.
    ZsetColumns columns() const { return ZsetColumns(bytes_.view()); }

    /// `print` is the member's fingerprint. The member must not be a view into this set.
    void insert(size_t rank, const ZsetElement& element, uint8_t print);
    /// Removes the ranks [first, end). The columns keep their widths.
    void erase(size_t first, size_t end);
    /// Leaves the element at its rank.
    void set_score(size_t rank, double score);
    /// Gives the element at `rank` the score of `element`, and moves it to where that belongs in a sorted
    /// set. `element` has the same member, but not as a view into this set.
    void move(size_t rank, const ZsetElement& element);
    /// Replaces all elements by these, in the given order. They may be views into this set.
    void assign(std::span<const ZsetElement> elements);
    /// Sets ZsetColumns::outgrown(). There must be bytes.
    void mark_outgrown();
    /// Gives each end one byte, if the members are short enough. There must be bytes.
    void narrow_ends();

  private:
    void replace_widening(size_t rank, size_t removed, const ZsetElement& element);
    template <class End>
    void insert_as(const ZsetColumns& old, size_t rank, const ZsetElement& element, uint8_t print);
    template <class End>
    void erase_as(const ZsetColumns& old, size_t first, size_t end);

    ValueBytes bytes_;
};

}  // namespace torc
