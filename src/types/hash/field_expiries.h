// The expiry times of a paged hash: a sorted set of field names scored by time, in the same collection.
// Looking up a time costs one page, and counting the expired fields costs one rank.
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
    /// Offsets in the record. They are the same for an unpaged hash.
    static constexpr size_t kLastExpiryAt = 13, kKeyExpiryAt = 21;

    /// Creates an empty set for a hash that has `field_pages` pages.
    FieldExpiries(PageSet& pages, PageNumber field_pages);
    FieldExpiries(PageSet& pages, std::string_view record);

    /// The fields' part of a record, and of the pages.
    static std::string_view fields_record(std::string_view record);
    PageSet& field_pages() { return of_fields_; }
    /// The sorted set's part of them.
    static std::string_view times_record(std::string_view record) {
        return record.substr(record.size() - PagedZset::kRecordBytes);
    }
    PageSet& time_pages() { return of_times_; }

    struct Fields {
        std::string_view record;
        PageNumber pages = 0;
        uint64_t count = 0;  // expired ones too
    };
    /// Returns the key's record, with the fields' layout byte and without a key expiry. Valid until the next
    /// call.
    std::string_view record(const Fields& fields);

    /// Returns the field's expiry time, or kNoExpiry.
    int64_t of(std::string_view name) const;
    size_t expired_by(int64_t now_ms) const;
    /// Returns the field that expires first. The set must not be empty.
    std::string first_name() const { return std::string(at_rank(0).member); }
    /// Returns the names in the order of expiry, until they take about `max_bytes` of memory.
    std::vector<std::string> names(size_t max_bytes) const;
    /// Reads the pages that hold these ranks in the order of expiry, as far as there are such ranks.
    void read_ranks(size_t first, size_t end) const;

    /// Sets a time or kNoExpiry, and returns the previous one.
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
