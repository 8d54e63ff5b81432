// Lets a command go through more pages than fit into memory. While a PageStream exists, the command promises
// that it keeps no view of a page beyond the visit of an element. Pages that were read from disk then leave
// memory again as the walk passes them (PageSet::pass()).
//
// A stream is off, and costs nothing, as long as the pages are in memory or few of them have been fetched.
// One stream at a time, on the command's thread.
#pragma once

#include <cstddef>
#include <forward_list>
#include <string>
#include <string_view>
#include <utility>

#include "types/common/page_set.h"

namespace torc {

class PageStream {
  public:
    PageStream() = default;
    /// `pages` may be null. `changed_key` names them if the command removes elements; it must then put or
    /// erase that key, because the pages may move to another collection.
    explicit PageStream(PageSet* pages, std::string_view changed_key = {}) { begin(pages, changed_key); }
    ~PageStream() { end(); }
    PageStream(const PageStream&) = delete;
    PageStream& operator=(const PageStream&) = delete;

    /// For a command that reads several values: call it for each, before the walk.
    void include(PageSet* pages) { begin(pages, {}); }
    /// For a command that adds the pages from `bound` to `new_bound`. If they are too many for one frame of
    /// the log, the stream logs them as it passes them. The command must then put `key`.
    void begin_growth(PageSet& pages, std::string_view key, PageNumber bound, PageNumber new_bound) {
        if (pages.begin_growth(key, bound, new_bound)) pages_ = &pages;
    }
    bool is_on() const { return pages_ != nullptr; }
    /// Views last again from here on. Call it before storing a value, which may walk pages of its own.
    void end() {
        if (is_on()) std::exchange(pages_, nullptr)->end_stream();
    }

    /// Counts bytes of the command's result. Throws, as a page does that can't be read, if they exceed
    /// maxmemory.
    void hold(size_t bytes) {
        if (is_on()) pages_->hold(bytes);
    }
    /// As hold(), and returns the element in a form that lives as long as this stream.
    std::string_view keep(std::string_view element) {
        if (!is_on()) return element;
        pages_->hold(element.size() + sizeof(std::string));
        return kept_.emplace_front(element);
    }

  private:
    void begin(PageSet* pages, std::string_view changed_key) {
        if (!is_on() && pages != nullptr && pages->begin_stream(changed_key)) pages_ = pages;
    }

    PageSet* pages_ = nullptr;  // null: off
    std::forward_list<std::string> kept_;
};

}  // namespace torc
