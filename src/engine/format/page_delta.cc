#include "engine/format/page_delta.h"

#include "base/bytes/byte_writer.h"
#include "base/bytes/varint.h"
#include "base/scratch.h"

namespace torc {
namespace {

/// Takes a varint of at most 35 bits off the front. That holds every number of a delta, and sums can't
/// overflow.
inline bool take_delta_number(std::string_view& bytes, uint64_t& number) {
    constexpr size_t kMaxBytes = 5;
    if (!bytes.empty() && static_cast<unsigned char>(bytes[0]) < 0x80) {
        number = static_cast<unsigned char>(bytes[0]);
        bytes.remove_prefix(1);
        return true;
    }
    number = 0;
    for (size_t i = 0; i < bytes.size() && i < kMaxBytes; ++i) {
        const auto byte = static_cast<unsigned char>(bytes[i]);
        number |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
        if (byte >= 0x80) continue;
        bytes.remove_prefix(i + 1);
        return true;
    }
    return false;
}

}  // namespace

void DeltaWriter::begin(uint64_t collection) {
    key_.clear();
    value_.clear();
    append_le(key_, collection);
}

void DeltaWriter::add(PageNumber page, DeltaLink link, std::span<const PageSplice> ranges,
                      std::string_view bytes) {
    append_varint(key_, page);
    append_ranges(link, ranges, bytes);
}

void DeltaWriter::write_of_key(std::string_view key, DeltaLink link, std::span<const PageSplice> ranges,
                               std::string_view bytes) {
    key_ = key;
    value_.clear();
    append_ranges(link, ranges, bytes);
}

void DeltaWriter::append_ranges(DeltaLink link, std::span<const PageSplice> ranges, std::string_view bytes) {
    size_t max_bytes = sizeof link.value + kLongestVarint;
    for (const PageSplice& range : ranges) max_bytes += 3 * kLongestVarint + range.added;
    ByteWriter writer(value_, max_bytes);
    writer.fixed(link.value);
    writer.varint(ranges.size() * 2 + (link.is_first ? 1 : 0));
    size_t position = 0;
    for (const PageSplice& range : ranges) {
        TORC_CHECK(range.offset + range.added <= bytes.size());
        writer.varint(range.offset - position);
        writer.varint(range.removed);
        writer.text({bytes.data() + range.offset, range.added});
        position = range.offset + range.added;
    }
}

void DeltaWriter::trim() {
    key_.clear();
    value_.clear();
    release_if_large(key_, value_);
}

DeltaPages::DeltaPages(std::string_view key) {
    if (key.size() < sizeof collection_) return;
    collection_ = load_le<uint64_t>(key.data());
    rest_ = key.substr(sizeof collection_);
}

std::optional<PageName> DeltaPages::next() {
    uint64_t number = 0;
    if (take_delta_number(rest_, number) && number <= UINT32_MAX)
        return PageName(collection_, static_cast<PageNumber>(number));
    rest_ = {};
    return std::nullopt;
}

std::vector<std::string> names_in_delta(SpaceId db, std::string_view key) {
    if (!holds_pages(db)) return {std::string(key)};
    std::vector<std::string> names;
    DeltaPages pages(key);
    while (const auto page = pages.next()) names.emplace_back(page->bytes());
    return names;
}

std::optional<DeltaLink> DeltaReader::next_page() {
    while (next_range()) {
    }
    DeltaLink link;
    is_malformed_ = is_malformed_ || rest_.size() < sizeof link.value;
    if (is_malformed_) return std::nullopt;
    link.value = load_le<uint32_t>(rest_.data());
    rest_.remove_prefix(sizeof link.value);
    uint64_t count = 0;
    is_malformed_ = !take_delta_number(rest_, count);
    if (is_malformed_) return std::nullopt;
    link.is_first = count % 2 != 0;
    ranges_left_ = count / 2;
    position_ = 0;
    return link;
}

std::optional<DeltaReader::Range> DeltaReader::next_range() {
    if (ranges_left_ == 0 || is_malformed_) return std::nullopt;
    --ranges_left_;
    uint64_t gap = 0, removed = 0, added = 0;
    is_malformed_ = !take_delta_number(rest_, gap) || !take_delta_number(rest_, removed) ||
                    !take_delta_number(rest_, added) || added > rest_.size();
    if (is_malformed_) return std::nullopt;
    const Range range{position_ + gap, removed, rest_.substr(0, added)};
    rest_.remove_prefix(added);
    position_ = range.offset + added;
    return range;
}

}  // namespace torc
