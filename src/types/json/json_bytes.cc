#include "types/json/json_bytes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "types/json/json_text.h"

namespace torc {
namespace {

PageNumber json_page_of(uint64_t at) {
    return static_cast<PageNumber>(at / LargeString::kPageBytes);
}

}  // namespace

JsonBytes::JsonBytes(std::string_view record, PageSet* pages) : record_(record), old_size_(record.size()) {
    if (pages != nullptr) old_size_ = paged_.emplace(*pages, record).size();
}

JsonBytes::Views::~Views() {
    if (bytes_ == nullptr) return;
    for (; bytes_->copy_count_ > kept_; --bytes_->copy_count_) bytes_->copies_.pop_front();
}

void JsonBytes::check_range(uint64_t at, size_t count) const {
    if (at > size() || count > size() - at) throw_json_damaged();
}

std::string_view JsonBytes::old_page(PageNumber page, PageNumber last) {
    constexpr uint64_t kPagesOfLookup = 16, kMaxFetchedAhead = 4096;
    const uint64_t begin = uint64_t{page} * kPageBytes;
    if (!paged_) return record_.substr(begin, kPageBytes);
    if (page == cached_number_ && !cached_page_.empty()) return cached_page_;
    try {
        cached_page_ = paged_->pages()->read(page);
    } catch (...) {
        // A command that has read many pages is walking the document, which lies mostly in order.
        const uint64_t ahead =
            std::max<uint64_t>(last - page, pages_read_ > kPagesOfLookup ? 4 * pages_read_ : 0);
        const uint64_t end =
            std::min<uint64_t>(page + std::min(ahead, kMaxFetchedAhead), json_page_of(old_size_ - 1));
        for (PageNumber next = page + 1; next <= end; ++next) paged_->pages()->fetch_too(next);
        throw;
    }
    cached_number_ = page;
    ++pages_read_;
    if (cached_page_.size() != std::min<uint64_t>(kPageBytes, old_size_ - begin)) throw_json_damaged();
    return cached_page_;
}

std::string_view JsonBytes::read(uint64_t at, size_t count) {
    check_range(at, count);
    if (count == 0) return {};
    if (at + count <= old_size_) {
        const PageNumber page = json_page_of(at);
        if (!paged_ && changed_.empty()) return record_.substr(at, count);
        if (page == json_page_of(at + count - 1) && !changed_.contains(page))
            return old_page(page, page).substr(at % kPageBytes, count);
    }
    std::string& bytes = copies_.emplace_front(count, '\0');
    ++copy_count_;
    copy(at, count, bytes.data());
    return bytes;
}

void JsonBytes::copy(uint64_t at, size_t count, char* to) {
    check_range(at, count);
    while (count != 0 && at < old_size_) {
        const PageNumber page = json_page_of(at);
        const auto changed = changed_.find(page);
        const std::string_view bytes =
            changed != changed_.end() ? changed->second : old_page(page, json_page_of(at + count - 1));
        const size_t copied = bytes.copy(to, count, at % kPageBytes);
        at += copied;
        to += copied;
        count -= copied;
    }
    if (count != 0) appended_.copy(to, count, at - old_size_);
}

void JsonBytes::write(uint64_t at, std::string_view bytes) {
    check_range(at, bytes.size());
    while (!bytes.empty() && at < old_size_) {
        const PageNumber page = json_page_of(at);
        auto changed = changed_.find(page);
        if (changed == changed_.end())
            changed = changed_.emplace(page, old_page(page, json_page_of(at + bytes.size() - 1))).first;
        const size_t in_page = at % kPageBytes;
        const size_t written = bytes.copy(changed->second.data() + in_page, changed->second.size() - in_page);
        at += written;
        bytes.remove_prefix(written);
    }
    if (!bytes.empty()) bytes.copy(appended_.data() + (at - old_size_), bytes.size());
}

void JsonBytes::grow(size_t count) {
    if (paged_ && appended_.empty()) read(old_size_ - 1, 1);  // store() will add to that page
    appended_.append(count, '\0');
}

std::string JsonBytes::take_whole() {
    if (old_size_ == 0) return std::move(appended_);
    std::string whole(size(), '\0');
    copy(0, whole.size(), whole.data());
    return whole;
}

void JsonBytes::store_page(LargeString& paged, PageNumber page, std::string_view bytes) {
    constexpr size_t kMinGap = 12;  // a shorter one costs less than describing another range
    const std::string_view old = paged.pages()->read(page);
    std::vector<std::pair<size_t, size_t>> ranges;
    for (size_t at = 0;;) {
        at = static_cast<size_t>(std::mismatch(bytes.begin() + at, bytes.end(), old.begin() + at).first -
                                 bytes.begin());
        if (at == bytes.size()) break;
        size_t end = at + 1;
        for (size_t next = end; next < std::min(end + kMinGap, bytes.size()); ++next)
            if (bytes[next] != old[next]) end = next + 1;
        ranges.emplace_back(at, end);
        at = end;
    }
    for (const auto& [begin, end] : ranges)
        paged.write(uint64_t{page} * kPageBytes + begin, bytes.substr(begin, end - begin));
}

std::string JsonBytes::store() {
    if (!paged_) check_failed("the document is in pages", __FILE__, __LINE__);
    for (const auto& [page, bytes] : changed_) store_page(*paged_, page, bytes);
    paged_->write(old_size_, appended_);
    return paged_->record();
}

}  // namespace torc
