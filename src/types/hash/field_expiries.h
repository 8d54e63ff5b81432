// When the fields of a hash in pages expire: a sorted set of their names, with the times as scores, in pages
// of the same collection. So a field's expiry costs a page, and how many have expired as much as a rank.
//
// The pages that the hash had when its first field got an expiry keep their numbers; from there on fields and
// expiries take turns. So that first expiry costs no more than any other.
//
//   record   [layout 1][collection 8][bound 4][the last field expires at 8, -1: never][expiry of the key 8]
//            [no field expires before 8][pages that kept their numbers 4]
//            [record of the fields (hashed_pages.h)][record of the sorted set (paged_zset.h)]
//
// Times are ms since 1970, and exact below 2^53. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "types/common/page_share.h"
#include "types/zset/paged_zset.h"

namespace torc {

class FieldExpiries {
  public:
    /// Where the record has these; a hash in one record has them at the same places.
    static constexpr size_t kLastExpiryAt = 13, kKeyExpiryAt = 21;

    /// None yet, beside so many pages of fields.
    FieldExpiries(PageSet& pages, PageNumber field_pages);
    /// As the record says.
    FieldExpiries(PageSet& pages, std::string_view record);

    /// The fields' part of a record, and of the pages.
    static std::string_view fields_record(std::string_view record);
    PageSet& field_pages() { return of_fields_; }

    struct Fields {
        std::string_view record;
        PageNumber pages = 0;
        uint64_t count = 0;  // expired ones too
    };
    /// What the key's record has to hold now, with the layout of the fields' own and no expiry of the key.
    /// Valid until the next call.
    std::string_view record(const Fields& fields);

    /// kNoExpiry: never.
    int64_t of(std::string_view name) const;
    size_t expired_by(int64_t now_ms) const;
    /// The name of the field that expires first. There is one.
    std::string first_name() const { return std::string(at_rank(0).member); }
    /// Returns the names in the order of expiry, until they take about `max_bytes` of memory.
    std::vector<std::string> names(size_t max_bytes) const;

    /// kNoExpiry: never. Returns what it was.
    int64_t set(std::string_view name, int64_t at_ms);

  private:
    ZsetElement at_rank(size_t rank) const;

    PageNumber kept_;
    PageShare of_fields_, of_times_;
    PagedZset times_;
    int64_t none_before_ms_ = INT64_MAX;
    std::string record_;
};

}  // namespace torc
