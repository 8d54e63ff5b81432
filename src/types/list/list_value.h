// A list as its key's record holds it: all elements in the record, or, when they're many, in pages that it
// names.
//
//   [layout 1][count 4][elements]             types/list/list_run.h
//   types/list/paged_list.h                        when bit 0 of the layout is set
//
// Reading copies nothing but numbers, and the first change copies the record. A view of an element is valid
// until its cursor moves or the list changes. Indexes start at 0 and must be in range.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "types/common/value_bytes.h"
#include "types/list/list_run.h"
#include "types/list/packed_list.h"
#include "types/list/paged_list.h"

namespace torc {

/// One element and its place, for walking; cheap to copy.
class ListCursor {
  public:
    bool at_end() const { return left_ == 0; }
    /// Valid until the cursor moves; longer if it views the value's own bytes.
    std::string_view element() const { return found_.element(); }
    bool views_value() const { return !found_.is_number(); }
    void next() {
        if (--left_ == 0) return;
        const auto size = static_cast<std::ptrdiff_t>(found_.entry_bytes());
        at_ += backwards_ ? -size : size;
        if (--left_here_ == 0) enter_next_page();
        read();
    }

  private:
    friend class ListValue;
    void enter_next_page();
    void enter(size_t index);
    void enter(std::string_view run, size_t count, size_t index);
    void read_number();
    void read() {
        if (in_numbers_) return read_number();
        const size_t bytes =
            backwards_ ? packed_list::entry_bytes_before(at_) : packed_list::entry_bytes_at(at_);
        // In place: copying what was just written in parts stalls.
        std::construct_at(&found_, backwards_ ? at_ - bytes : at_, bytes);
    }

    const char* at_ = nullptr;  // the left side of the next element, or the right side when walking backwards
    packed_list::Found found_;
    size_t left_ = 0;
    size_t left_at_start_ = 0;
    size_t left_here_ = 0;              // in this page
    const PagedList* pages_ = nullptr;  // null for an unpaged list
    size_t next_page_ = 0;              // index of its nearest element
    bool backwards_ = false;
    bool in_numbers_ = false;  // the present run is one of numbers
};

class ListValue {
  public:
    /// A larger list moves into pages, unless Redis would keep it in one listpack.
    static constexpr size_t kMaxInRecord = 4000;

    ListValue() = default;
    /// `bytes` must outlive this value, or its first change. A paged record needs `pages`.
    explicit ListValue(std::string_view bytes, PageSet* pages = nullptr);

    size_t size() const;
    /// Returns the bytes to store under the key.
    std::string_view bytes() const;

    /// Elements from this index on, towards the end or, backwards, towards the beginning.
    ListCursor from(size_t index, bool backwards = false) const;
    std::string at(size_t index) const { return std::string(from(index).element()); }

    void push_front(std::string_view element) { insert(0, element); }
    void push_back(std::string_view element);
    /// The new element gets this index, which may be size().
    void insert(size_t index, std::string_view element);
    void replace(size_t index, std::string_view element);
    void erase(size_t index, size_t count = 1);
    /// Removes what `match` picks, going on until it says so.
    struct Removal {
        std::string_view element;
        size_t max_count;  // 0: all
        bool backwards;
        bool is_streamed = false;  // a PageStream is on
    };
    size_t remove(const Removal& removal);

    /// redis-server would keep it as a quicklist by now.
    bool is_large() const;
    void set_large(bool large);
    /// Bytes that redis-server's listpack would take for it.
    size_t listpack_bytes() const;

    /// Stores the elements as varints if all are numbers, and so will later ones while they are. Not for a
    /// list in pages, and not on a cluster.
    void pack_numbers();
    /// Whether the record, or the first leaf, is a run of numbers. The list is not empty.
    bool begins_with_numbers() const;

    bool is_paged() const { return paged_ != nullptr; }
    /// Null unless it is in pages.
    PageSet* pages() const { return paged_ == nullptr ? nullptr : &paged_->pages(); }
    /// Lets a stream allocate more of the same pages. Null for an unpaged list.
    PageNumbers* page_numbers() { return paged_ == nullptr ? nullptr : &paged_->numbers(); }
    /// Takes over the journal, if there is one, for an owner that reports its changes itself.
    ElementJournal* take_journal() { return std::exchange(journal_, nullptr); }
    void move_to_pages(PageSet& pages);
    /// Puts everything back into one record, if it takes no more bytes than this.
    void leave_pages(size_t max_bytes);

  private:
    size_t remove_from_pages(const Removal& removal, size_t first, size_t max_count);
    size_t offset_of(size_t index) const;
    std::string_view elements() const;
    char* splice(size_t offset, size_t removed, size_t added);
    list_run::Editor editor();
    void set_size(size_t size);

    ValueBytes record_{{}};  // unless it is in pages
    std::unique_ptr<PagedList> paged_;
    ElementJournal* journal_ = nullptr;
    bool paged_is_large_ = false;
};

}  // namespace torc
