// The bytes of a Bloom filter, wherever they are: in the key's record, in a changed copy of it, or in pages.
//
// On the command's thread. The exceptions of the pages pass through.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "types/common/page_set.h"
#include "types/large_string.h"

namespace torc {

class BloomBytes {
  public:
    /// Views `record` until the first write. `pages` is null unless the record names some.
    BloomBytes(std::string_view record, PageSet* pages);
    explicit BloomBytes(std::string bytes) : own_(std::move(bytes)) {}

    uint64_t size() const { return paged_ ? paged_->size() : whole().size(); }
    PageSet* pages() const { return paged_ ? paged_->pages() : nullptr; }

    /// `at` and `end` lie within size().
    uint8_t byte_at(uint64_t at) const;
    std::string copy(uint64_t first, uint64_t end) const;
    /// As PageSet::fetch_too().
    void fetch_too(uint64_t at) const;

    /// `at` may lie behind the end; zeros come between.
    void write(uint64_t at, std::string_view bytes);
    /// As LargeString::reserve().
    void reserve(std::string_view key, uint64_t at) {
        if (paged_) paged_->reserve(key, at);
    }
    /// `pages` are new.
    void move_to_pages(PageSet& pages);
    /// The bytes for the key's record. They are valid until the next call.
    std::string_view record();

  private:
    std::string_view whole() const { return own_.empty() ? viewed_ : own_; }

    std::string_view viewed_;
    std::string own_;  // in pages: the root
    std::optional<LargeString> paged_;
};

}  // namespace torc
