// Page deltas: the log record that holds the changes of some pages of one collection, in place of their
// images.
//
//   key     [collection 8][page number, varint]...
//   value   for each page of the key: [link 4][ranges * 2 + is_first, varint], then for each range
//           [bytes since the range before, varint][bytes removed, varint][bytes added, varint][those bytes]
//
// The page numbers stand in the key, which the header's checksum covers, so a record with a damaged value
// still names its pages.
//
// A delta outside the space of pages changes the value of its key. That value counts as its only page.
//
// The deltas of a page form a chain. The first one after an image has the checksum of the resulting page as
// its link, and each later one has the link before it plus one. Replay thus notices a missing delta or a
// wrong image.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/format/changed_ranges.h"
#include "engine/format/pages.h"

namespace torc {

/// The position of a delta in its page's chain.
struct DeltaLink {
    uint32_t value = 0;
    bool is_first = false;
};

/// A page among all pages of a data directory, as a key of hash maps.
class PageId {
  public:
    PageId(SpaceId db, SlotId slot, const PageName& name) : PageId(db, slot, name.bytes()) {}
    /// `name` has PageName::kBytes.
    PageId(SpaceId db, SlotId slot, std::string_view name)
        : collection_(load_le<uint64_t>(name.data())),
          rest_(load_le<PageNumber>(name.data() + sizeof(uint64_t)) | uint64_t{db} << 32 |
                uint64_t{slot} << 48) {}

    PageName name() const { return {collection_, number()}; }
    PageNumber number() const { return static_cast<PageNumber>(rest_); }
    /// The page of the same collection whose number is the nearest multiple of `step` below.
    PageId rounded_down(PageNumber step) const {
        PageId first = *this;
        first.rest_ -= number() % step;
        return first;
    }
    /// The number must not overflow.
    PageId later_by(PageNumber pages) const {
        PageId later = *this;
        later.rest_ += pages;
        return later;
    }
    SpaceId db() const { return static_cast<SpaceId>(rest_ >> 32); }
    SlotId slot() const { return static_cast<SlotId>(rest_ >> 48); }
    friend bool operator==(const PageId&, const PageId&) = default;

    struct Hash {  // for maps that mix the bits themselves
        size_t operator()(const PageId& id) const {
            return id.collection_ * 0x9e3779b97f4a7c15ULL + id.rest_;
        }
    };

  private:
    uint64_t collection_;
    uint64_t rest_;
};

/// Builds the key and value of one record. Keeps its memory for the next. One thread at a time.
class DeltaWriter {
  public:
    void begin(uint64_t collection);
    /// `bytes`: the page with the ranges applied.
    void add(PageNumber page, DeltaLink link, std::span<const PageSplice> ranges, std::string_view bytes);
    /// Builds the whole delta of a key.
    void write_of_key(std::string_view key, DeltaLink link, std::span<const PageSplice> ranges,
                      std::string_view bytes);
    /// Gives back the memory of a large record.
    void trim();

    std::string_view key() const { return key_; }
    std::string_view value() const { return value_; }

  private:
    void append_ranges(DeltaLink link, std::span<const PageSplice> ranges, std::string_view bytes);

    std::string key_, value_;
};

/// The names of the pages in a record's key. Accepts any bytes, and ends where they are malformed.
class DeltaPages {
  public:
    explicit DeltaPages(std::string_view key);
    std::optional<PageName> next();

  private:
    uint64_t collection_ = 0;
    std::string_view rest_;
};

/// The names of the pages that a delta changes, or else its key.
std::vector<std::string> names_in_delta(SpaceId db, std::string_view key);

/// Reads a record's value: next_page() once per page of the key, each followed by next_range() for as many of
/// its ranges as the caller wants. Accepts any bytes. The views point into the value.
class DeltaReader {
  public:
    struct Range {
        uint64_t offset = 0;  // in the page with the ranges before applied. The caller checks the bounds
        uint64_t removed = 0;
        std::string_view added;
    };

    explicit DeltaReader(std::string_view value) : rest_(value) {}

    /// Nothing once the value has proved malformed.
    std::optional<DeltaLink> next_page();
    /// Nothing after the page's last range, or when the value is malformed.
    std::optional<Range> next_range();
    bool is_malformed() const { return is_malformed_; }

  private:
    std::string_view rest_;
    uint64_t ranges_left_ = 0;
    uint64_t position_ = 0;  // in the page: the end of the last range
    bool is_malformed_ = false;
};

}  // namespace torc
