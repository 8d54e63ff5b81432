#include "types/common/page_numbers.h"

#include <utility>

#include "base/bytes/coding.h"
#include "base/check.h"

namespace torc {
namespace {

constexpr size_t kMaxFreeListPageBytes = 4096;

}  // namespace

PageNumber PageNumbers::take(PageSet& pages) {
    if (first_free_ == kNone) {
        TORC_CHECK(bound_ < kNone - 1);
        return bound_++;
    }
    const std::string_view list = pages.read(first_free_);
    const size_t last = list.size() - sizeof(PageNumber);
    const auto number = load_le<PageNumber>(list.data() + last);
    if (last == 0) return std::exchange(first_free_, number);
    pages.read(number);  // only a page that is in memory can be overwritten
    pages.splice(first_free_, last, sizeof(PageNumber), 0);
    return number;
}

void PageNumbers::give_back(PageSet& pages, PageNumber page) {
    if (!pages.is_at_hand(page)) {
        const size_t bytes = first_free_ == kNone ? kMaxFreeListPageBytes : pages.read(first_free_).size();
        if (bytes < kMaxFreeListPageBytes)
            return store_le(pages.splice(first_free_, bytes, 0, sizeof(PageNumber)), page);
        pages.read(page);
    }
    append_le(pages.make(page), first_free_);
    first_free_ = page;
}

}  // namespace torc
