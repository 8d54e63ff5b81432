#include "types/large_string.h"

#include <cstring>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/element_journal.h"
#include "types/common/page_stream.h"

namespace torc {
namespace {

constexpr uint64_t kFetchedAhead = 256;  // pages

constexpr size_t root_bytes(ValueType type) {
    return kStringRootBytes + (is_escaped_type(type) ? 1 : 0);
}

/// Checks every number that a type may get, with the bytes of a whole value and those of
/// LargeString::record().
constexpr bool module_types_survive_round_trip() {
    for (uint8_t number = kFirstModuleType; number <= kMaxTypeNumber; ++number) {
        const auto type = static_cast<ValueType>(number);
        char root[kStringRootBytes + 1] = {static_cast<char>(module_layout(type) | 1)};
        root[kStringRootBytes] = static_cast<char>(type);
        if (three_bit_type(type) != 7 || type_by_layout(ModulePrefix(type).bytes()) != type ||
            type_by_layout({root, root_bytes(type)}) != type)
            return false;
    }
    return true;
}
static_assert(module_types_survive_round_trip());

}  // namespace

LargeString::LargeString(PageSet& pages, std::string_view record, size_t page_bytes)
    : pages_(&pages), page_bytes_(page_bytes), type_(type_by_layout(record)) {
    TORC_CHECK(record.size() == root_bytes(type_));
    bound_ = load_le<PageNumber>(record.data() + 9);
    size_ = load_le<uint64_t>(record.data() + 13);
    if (is_in_one_page(record)) page_bytes_ = size_;
}

LargeString LargeString::of_type(PageSet& pages, ValueType type) {
    LargeString text(pages);
    if (is_module_type(type)) text.type_ = type;
    return text;
}

std::string LargeString::store_in_one_page(PageSet& pages, std::string_view bytes) {
    LargeString text(pages);
    pages.make(text.bound_++) = bytes;
    text.size_ = bytes.size();
    std::string record = text.record();
    record[0] = kOnePageLayout;
    return record;
}

void LargeString::update_one_page(PageSet& pages, std::string_view bytes) {
    constexpr size_t kBlockBytes = 128;  // compared at once, and changed by one splice
    TORC_CHECK(pages.read(0).size() == bytes.size());
    std::string_view old = pages.read(0);
    for (size_t block = 0; block < bytes.size(); block += kBlockBytes) {
        if (old.substr(block, kBlockBytes) == bytes.substr(block, kBlockBytes)) continue;
        size_t first = block, end = std::min(block + kBlockBytes, bytes.size());
        while (old[first] == bytes[first]) ++first;
        while (old[end - 1] == bytes[end - 1]) --end;
        bytes.copy(pages.splice(0, first, end - first, end - first), end - first, first);
        old = pages.read(0);
    }
}

std::string LargeString::record() const {
    std::string record(1, static_cast<char>(module_layout(type_) | 1));
    append_le(record, pages_->collection());
    append_le(record, bound_);
    append_le(record, size_);
    if (is_escaped_type(type_)) record += static_cast<char>(type_);
    return record;
}

std::string_view LargeString::zeros() {
    static constexpr char bytes[kPageBytes] = {};
    return {bytes, sizeof bytes};
}

std::string_view LargeString::read(PageNumber page, uint64_t end) const {
    try {
        return pages_->read(page);
    } catch (...) {
        const uint64_t last = std::min((end - 1) / page_bytes_, page + kFetchedAhead);
        for (uint64_t next = page + uint64_t{1}; next <= last; ++next)
            pages_->fetch_too(static_cast<PageNumber>(next));
        throw;
    }
}

std::string LargeString::copy(uint64_t first, uint64_t end) const {
    std::string bytes;
    bytes.reserve(end - first);
    try {
        visit(first, end, [&](std::string_view part) {
            bytes += part;
            return true;
        });
    } catch (...) {
        // Each run of the command copies from the start, so the fetches grow with the part that is copied.
        // They don't bring all at once, because the memory limit is checked between them.
        const uint64_t missed_at = first + bytes.size();
        const uint64_t last = std::min(end - 1, missed_at + bytes.size() / 4) / page_bytes_;
        for (uint64_t next = missed_at / page_bytes_ + kFetchedAhead + 1; next <= last; ++next)
            pages_->fetch_too(static_cast<PageNumber>(next));
        throw;
    }
    return bytes;
}

void LargeString::reserve(std::string_view key, uint64_t at) {
    if (at < (uint64_t{bound_} + 1) * page_bytes_) return;
    const auto new_bound = static_cast<PageNumber>(at / page_bytes_);
    PageStream stream;
    stream.begin_growth(*pages_, key, bound_, new_bound);
    for (; stream.is_on() && bound_ < new_bound; pages_->pass()) pages_->make(bound_++);
}

void LargeString::write(uint64_t at, std::string_view bytes) {
    if (bytes.empty()) return;
    if (pages_->journal != nullptr) pages_->journal->insert(at, {{}, bytes});
    while (uint64_t{bound_} * page_bytes_ + page_bytes_ <= at) pages_->make(bound_++);
    size_ = std::max(size_, at + bytes.size());
    while (!bytes.empty()) {
        const auto page = static_cast<PageNumber>(at / page_bytes_);
        const auto in_page = static_cast<size_t>(at % page_bytes_);
        const size_t some = std::min(page_bytes_ - in_page, bytes.size());
        if (page >= bound_) {
            pages_->make(page);
            bound_ = page + 1;
        }
        const size_t stored = pages_->read(page).size();
        const size_t from = std::min(in_page, stored);  // zeros up to in_page, when that's behind the end
        char* const part =
            pages_->splice(page, from, std::min(in_page + some, stored) - from, in_page + some - from);
        std::memset(part, 0, in_page - from);
        std::memcpy(part + in_page - from, bytes.data(), some);
        bytes.remove_prefix(some);
        at += some;
    }
}

}  // namespace torc
