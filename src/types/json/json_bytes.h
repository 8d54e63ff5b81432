// The bytes of a large document while one command works on them. They are those of a record, or of a
// LargeString in pages.
//
// Writes go to private copies of pages. So a command that fails halfway has changed nothing, and store() can
// pass on just the bytes that differ, which are all that the log and the replicas get.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "types/common/page_set.h"
#include "types/large_string.h"

namespace torc {

class JsonBytes {
  public:
    /// `pages` is null unless the record names them. Their exceptions pass through.
    JsonBytes(std::string_view record, PageSet* pages);

    uint64_t size() const { return old_size_ + appended_.size(); }
    bool is_in_pages() const { return paged_.has_value(); }
    PageSet* pages() const { return paged_ ? paged_->pages() : nullptr; }
    /// The size of the old pages that have been written to.
    uint64_t changed_bytes() const { return changed_.size() * kPageBytes; }
    uint64_t appended_bytes() const { return appended_.size(); }

    /// A range beyond the end counts as damage. Later writes don't change the view. It lasts until store(),
    /// or until the end of the innermost Views.
    std::string_view read(uint64_t at, size_t count);
    void copy(uint64_t at, size_t count, char* to);
    void write(uint64_t at, std::string_view bytes);
    /// Adds zeros at the end.
    void grow(size_t count);

    /// Frees the copies that read() has made during its life. `bytes` may be null.
    class Views {
      public:
        explicit Views(JsonBytes* bytes) : bytes_(bytes), kept_(bytes == nullptr ? 0 : bytes->copy_count_) {}
        ~Views();
        Views(const Views&) = delete;
        Views& operator=(const Views&) = delete;

      private:
        JsonBytes* bytes_;
        size_t kept_;
    };

    /// These two end the object's use. take_whole() returns all bytes.
    std::string take_whole();
    /// Writes the changes into the pages and returns the new root. It needs no page that wasn't read before.
    std::string store();

  private:
    static constexpr size_t kPageBytes = LargeString::kPageBytes;

    void check_range(uint64_t at, size_t count) const;
    /// `last` is the last page that the caller is going to need.
    std::string_view old_page(PageNumber page, PageNumber last);
    static void store_page(LargeString& paged, PageNumber page, std::string_view bytes);

    std::string_view record_;
    std::optional<LargeString> paged_;
    uint64_t old_size_;
    std::map<PageNumber, std::string> changed_;
    std::string appended_;
    std::forward_list<std::string> copies_;  // the newest first
    size_t copy_count_ = 0;
    PageNumber cached_number_ = 0;
    std::string_view cached_page_;
    uint64_t pages_read_ = 0;
};

}  // namespace torc
