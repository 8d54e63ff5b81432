// A string that is changed in parts and larger than one record should be: page i has its bytes from i *
// kPageBytes on. A page that is shorter than its part goes on with zeros, so a bit far behind the end costs
// little.
//
//   record   [layout 1][collection 8][pages 4][length 8][type 1, only if it is escaped]
//
// APPEND, SETRANGE, SETBIT and BITFIELD create such strings. SET stores one record of any size. A string
// shrinks only by being replaced.
//
// With bit 1 of the layout, page 0 holds the whole string, which is read without a copy and keeps its length.
// A change of its expiry, or of a few registers of a HyperLogLog, then logs little.
//
// A large value of a module type is such a string too. Its record names the type (base/types.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "types/common/page_set.h"

namespace torc {

/// The record type of such a string. Keyspace::look() reports a plain string unless it gets kInParts.
inline constexpr auto kLargeString = static_cast<ValueType>(7);
/// A flag beside Keyspace::Trace: look() returns the string's record without reading its pages.
inline constexpr unsigned kInParts = 1U << 16;

class LargeString {
  public:
    static constexpr size_t kMaxInRecord = 8000;
    static constexpr size_t kPageBytes = 1000;  // with its name and header a record of 1024

    /// A longer string leaves its key's record when its expiry is changed.
    static constexpr size_t kMaxBesideExpiry = size_t{16} * 1024;

    /// Stores `bytes` as the only page of the empty `pages`, and returns the record for the key.
    static std::string store_in_one_page(PageSet& pages, std::string_view bytes);
    /// Changes only the bytes that differ. `bytes` is as long as the string, and lies outside its page.
    static void update_one_page(PageSet& pages, std::string_view bytes);
    static bool is_in_one_page(std::string_view record) { return record[0] == kOnePageLayout; }

    explicit LargeString(PageSet& pages, size_t page_bytes = kPageBytes)
        : pages_(&pages), page_bytes_(page_bytes) {}
    /// An empty one whose record names a module type (base/types.h), if `type` is one.
    static LargeString of_type(PageSet& pages, ValueType type);
    LargeString(PageSet& pages, std::string_view record, size_t page_bytes = kPageBytes);

    /// Returns the bytes to store under the key.
    std::string record() const;
    uint64_t size() const { return size_; }
    PageSet* pages() const { return pages_; }

    /// visit(std::string_view) for the bytes [first, end) in parts, until it returns false; end <= size().
    template <class Visit>
    void visit(uint64_t first, uint64_t end, const Visit& visit) const {
        while (first < end) {
            pages_->pass();
            const uint64_t in_page = first % page_bytes_;
            const auto wanted = static_cast<size_t>(std::min(page_bytes_ - in_page, end - first));
            const std::string_view page = read(static_cast<PageNumber>(first / page_bytes_), end);
            const std::string_view stored = page.substr(std::min<size_t>(in_page, page.size()), wanted);
            if (!stored.empty() && !visit(stored)) return;
            if (stored.size() < wanted && !visit(zeros().substr(0, wanted - stored.size()))) return;
            first += wanted;
        }
    }
    std::string copy(uint64_t first, uint64_t end) const;
    /// Writes bytes at an offset, and fills any gap with zeros. The string must not be one in a single page.
    void write(uint64_t at, std::string_view bytes);
    /// Comes before a write() at `at` that may lie far behind the end, and makes the pages in between within
    /// the memory limit. Views of pages end here, and the command must then put `key`.
    void reserve(std::string_view key, uint64_t at);

  private:
    static constexpr char kOnePageLayout = 3;

    static std::string_view zeros();
    std::string_view read(PageNumber page, uint64_t end) const;

    PageSet* pages_;
    size_t page_bytes_;
    PageNumber bound_ = 0;
    uint64_t size_ = 0;
    ValueType type_ = kLargeString;
};

}  // namespace torc
