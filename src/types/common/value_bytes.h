// The bytes of a collection's record during a command. The first change copies them into a buffer that the
// thread reuses. The bytes of a page change in place.
//
// Thread rule: made, changed and destroyed on one thread. A view lives until the next change.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/buffer.h"
#include "base/check.h"
#include "types/common/page_set.h"

namespace torc {

class ValueBytes {
  public:
    explicit ValueBytes(std::string_view record) : view_(record) {}
    /// Makes changes go to this page, from which the bytes have just been read.
    void change_in(PageSet& pages, PageNumber page) {
        pages_ = &pages;
        page_ = page;
    }
    bool are_in_page() const { return pages_ != nullptr; }
    ValueBytes(ValueBytes&& other) noexcept { swap(other); }
    ValueBytes& operator=(ValueBytes&& other) noexcept {
        swap(other);
        return *this;
    }
    ~ValueBytes() {
        if (buffer_ != nullptr) keep_buffer();
    }

    std::string_view view() const { return view_; }
    const char* data() const { return view_.data(); }
    size_t size() const { return view_.size(); }

    /// Replaces `removed` bytes at `at` with `added` bytes, which the caller fills. If the counts are equal,
    /// the old bytes remain.
    [[gnu::always_inline]] char* splice(size_t at, size_t removed, size_t added) {
        TORC_CHECK(at <= size() && removed <= size() - at);
        if (pages_ == nullptr) return splice_copy(at, removed, added);
        char* const place = pages_->splice(page_, at, removed, added);
        view_ = {place - at, size() - removed + added};
        return place;
    }
    /// Several splices at once, as PageSet::splice_all(), which result in `size` bytes. Returns the first
    /// byte.
    char* splice_all(std::span<const PageEdit> edits, size_t size) {
        char* const first = pages_ != nullptr ? pages_->splice_all(page_, edits) : splice_copy(edits, size);
        view_ = {first, size};
        return first;
    }
    /// Returns bytes to be changed in place.
    char* writable(size_t at, size_t count) { return splice(at, count, count); }
    char* writable() { return writable(0, size()); }

  private:
    void swap(ValueBytes& other) noexcept {
        std::swap(view_, other.view_);
        buffer_.swap(other.buffer_);
        std::swap(pages_, other.pages_);
        std::swap(page_, other.page_);
    }
    char* splice_copy(size_t at, size_t removed, size_t added);
    char* splice_copy(std::span<const PageEdit> edits, size_t size);
    void own(size_t at, size_t removed, size_t added);
    void keep_buffer();

    std::string_view view_;
    std::unique_ptr<Buffer> buffer_;  // from the first change on
    PageSet* pages_ = nullptr;
    PageNumber page_ = 0;
};

}  // namespace torc
