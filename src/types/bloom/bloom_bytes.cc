#include "types/bloom/bloom_bytes.h"

#include "base/types.h"

namespace torc {

BloomBytes::BloomBytes(std::string_view record, PageSet* pages) : viewed_(record) {
    if (pages != nullptr) paged_.emplace(*pages, record);
}

uint8_t BloomBytes::byte_at(uint64_t at) const {
    if (!paged_) return static_cast<uint8_t>(whole()[at]);
    const std::string_view page =
        paged_->pages()->read(static_cast<PageNumber>(at / LargeString::kPageBytes));
    const size_t in_page = at % LargeString::kPageBytes;
    return in_page < page.size() ? static_cast<uint8_t>(page[in_page]) : 0;
}

std::string BloomBytes::copy(uint64_t first, uint64_t end) const {
    return paged_ ? paged_->copy(first, end) : std::string(whole().substr(first, end - first));
}

void BloomBytes::fetch_too(uint64_t at) const {
    if (paged_) paged_->pages()->fetch_too(static_cast<PageNumber>(at / LargeString::kPageBytes));
}

void BloomBytes::write(uint64_t at, std::string_view bytes) {
    if (paged_) return paged_->write(at, bytes);
    if (own_.empty()) own_ = viewed_;
    if (own_.size() < at + bytes.size()) own_.resize(at + bytes.size());
    bytes.copy(own_.data() + at, bytes.size());
}

void BloomBytes::move_to_pages(PageSet& pages) {
    LargeString paged = LargeString::of_type(pages, ValueType::bloom);
    paged.write(0, whole());
    paged_ = paged;
}

std::string_view BloomBytes::record() {
    if (paged_) own_ = paged_->record();
    return whole();
}

}  // namespace torc
